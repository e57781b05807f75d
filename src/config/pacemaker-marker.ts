/** The file that an import writes next to cluster.xml. */
export const REPLACES_PACEMAKER = {
  name: 'replaces-pacemaker',
  text: 'While this file exists, picketd and Pacemaker cannot run on this host at the same time.\n',
} as const;
