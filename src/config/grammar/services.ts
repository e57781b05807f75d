/** The grammar of `<rm>`: failover domains, services, guests, and the attributes common to all resources. */

import { DAY, SECOND } from '#src/base/duration.ts';
import {
  choice,
  either,
  element,
  FACTOR,
  FLAG,
  ignoring,
  integer,
  LABEL,
  may,
  must,
  NAME,
  PATH,
  rgTime,
  stands,
  TEXT,
  time,
} from './rules.ts';

const OWN = 'Picket handles this automatically';
const TEN_YEARS = 3650 * DAY;

export const READ_AS = ['rgmanager', 'picket'] as const;
export const RECOVERIES = ['restart', 'relocate', 'disable', 'restart-disable'] as const;
export const NETWORK_LOSSES = ['warn', 'migrate', 'ignore'] as const;
export const STOP_FAILURES = ['block', 'fence'] as const;
export const DEPEND_MODES = ['hard', 'soft'] as const;
export const HIGHEST_EXCLUSIVE = 1_000_000;
const FAILBACK = either(FLAG, choice('live'));

export const FAILOVERDOMAINNODE = element({
  name: must(TEXT),
  priority: may(integer(0, 100)),
});

export const FAILOVERDOMAIN = element(
  {
    name: must(LABEL),
    ordered: may(FLAG),
    restricted: may(FLAG),
    nofailback: may(FLAG),
    auto_failback: may(FAILBACK),
  },
  { children: { failoverdomainnode: stands('any', FAILOVERDOMAINNODE) } },
);

export const FAILOVERDOMAINS = element({}, { children: { failoverdomain: stands('any', FAILOVERDOMAIN) } });

export const HEALTH = element({
  name: must(NAME),
  carrier: may(TEXT),
  ping: may(TEXT),
  script: may(PATH),
  interval: may(time(SECOND, DAY)),
  timeout: may(time(SECOND, DAY)),
});

/** Attributes that services and guests have in common. */
const COMMON = {
  name: must(NAME),
  domain: may(TEXT),
  nodes: may(TEXT),
  autostart: may(FLAG),
  recovery: may(choice(...RECOVERIES)),
  on_stop_failure: may(choice(...STOP_FAILURES)),
  max_restarts: may(integer(0, 1_000_000)),
  restart_expire_time: may(rgTime(0, TEN_YEARS)),
  priority: may(integer(0, 10_000)),
  auto_failback: may(FAILBACK),
  failback_delay: may(time(0, DAY)),
  exclusive: may(either(FLAG, integer(0, HIGHEST_EXCLUSIVE))),
  depend: may(TEXT),
  depend_mode: may(choice(...DEPEND_MODES)),
  keep_apart: may(TEXT),
  keep_together: may(NAME),
  yields_to: may(TEXT),
  needs: may(TEXT),
  weight: may(integer(0, 1_000_000)),
  ...ignoring({ hardrecovery: 'to fence the node after a failed stop, set on_stop_failure="fence"' }),
};

/** Service attributes on a guest inside a service. They have no effect there, but rgmanager's tools wrote them. */
export const GUEST_INSIDE = ignoring(
  Object.fromEntries(
    Object.keys(COMMON)
      .filter((name) => name !== 'name')
      .map((name) => [name, 'it has no effect on a guest inside a service; set it on the <service>']),
  ),
);

const INSIDE = 'set it on a resource inside the service';

export const SERVICE = element(
  {
    ...COMMON,
    instances: may(choice('1', 'all')),
    ...ignoring({
      nfslock:
        'NFS client locks move with an <nfsserver> resource, which keeps its state on the shared file system',
      nfs_client_cache: 'the export list is read again for each check',
      __independent_subtree: INSIDE,
      __max_restarts: `${INSIDE}, or use max_restarts`,
      __restart_expire_time: `${INSIDE}, or use restart_expire_time`,
      __max_failures: INSIDE,
      __failure_expire_time: INSIDE,
    }),
    __enforce_timeouts: may(FLAG),
  },
  { holds: 'resources' },
);

export const CALLED_ACTIONS = [
  ...(['start', 'stop', 'monitor', 'status', 'migrate', 'promote', 'demote', 'recover', 'reload'] as const),
];
/** Other actions of rgmanager's agents. Picket never calls them. */
export const UNCALLED_ACTIONS = [
  ...(['reconfig', 'restart', 'kill', 'notify', 'validate-all', 'verify-all', 'meta-data'] as const),
];

export const ACTION = element({
  name: must(choice(...CALLED_ACTIONS, ...UNCALLED_ACTIONS)),
  depth: may(either(choice('*'), integer(0, 1000))),
  interval: may(rgTime()),
  timeout: may(rgTime()),
});

export const INDEPENDENT_VALUES = ['non-critical'] as const;

/** Attributes that any resource may have, where it is used or where it is defined. */
export const META_ATTRIBUTES = {
  __independent_subtree: may(either(FLAG, integer(0, 2), choice(...INDEPENDENT_VALUES))),
  __max_restarts: may(integer(0, 1_000_000)),
  __restart_expire_time: may(rgTime(0, TEN_YEARS)),
  __max_failures: may(integer(0, 1_000_000)),
  __failure_expire_time: may(rgTime(0, TEN_YEARS)),
  __enforce_timeouts: may(FLAG),
};

const ALONE = 'a standalone guest is not part of a service';

/** The guest's own attributes come from its agent. */
export const VM = element(
  {
    ...COMMON,
    ...META_ATTRIBUTES,
    ...ignoring({
      nfslock: 'it applies only to file systems',
      nfs_client_cache: 'it applies only to NFS',
      __independent_subtree: ALONE,
      __max_restarts: `${ALONE}; use max_restarts`,
      __restart_expire_time: `${ALONE}; use restart_expire_time`,
    }),
  },
  { holds: 'resources' },
);

const LOG = 'set PICKET_LOG in the environment of picketd; logs go to the journal';

export const RM = element(
  {
    auto_failback: may(FAILBACK),
    failback_delay: may(time(0, DAY)),
    status_poll_interval: may(rgTime(0, DAY)),
    max_parallel: may(integer(1, 1000)),
    overcommit: may(either(FACTOR, choice('unlimited'))),
    on_network_loss: may(choice(...NETWORK_LOSSES)),
    network_probes: may(FLAG),
    skip_network_probes: may(TEXT),
    trial_interval: may(either(time(60 * SECOND, DAY), choice('never'))),
    verify_interval: may(either(time(60 * SECOND, 365 * DAY), choice('never'))),
    read_as: may(choice(...READ_AS)),
    disabled: may(FLAG),
    ...ignoring({
      log_level: LOG,
      log_facility: LOG,
      status_child_max: 'use max_parallel to limit concurrent operations',
      statusmax: OWN,
      transition_throttling: OWN,
      central_processing: 'the coordinator always makes all decisions',
    }),
  },
  {
    children: {
      failoverdomains: stands('any', FAILOVERDOMAINS),
      resources: stands('any', element({}, { holds: 'definitions' })),
      'resource-defaults': stands('any', element({}, { holds: 'defaults' })),
      health: stands('any', HEALTH),
      service: stands('any', SERVICE),
      vm: stands('any', VM),
    },
    ignored: {
      events: 'the coordinator uses fixed rules and does not run event scripts',
      pvevm: 'it defines a Proxmox VE guest; use <vm> once the guest is defined in libvirt',
    },
  },
);
