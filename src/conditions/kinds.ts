/** The enumerated values that conditions share with schemas and ledger records. */

/** Ordered by impact: a problem in one area can cause problems in the areas after it. */
export const AREAS = [
  'daemon',
  'key file',
  'fencing',
  'disk',
  'storage',
  'services',
  'links',
  'quorum',
  'cluster.xml',
  'guests',
  'clocks',
  'hardware',
] as const;

export const COPY_FAULTS = ['diskless', 'disconnected', 'resyncing', 'hung', 'slow'] as const;
