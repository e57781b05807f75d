/** The grammar of `<heartbeat>`, `<cman>` and `<witness>`: heartbeats and quorum. */

import { HOUR, SECOND } from '#src/base/duration.ts';
import {
  choice,
  element,
  FLAG,
  ignoring,
  integer,
  may,
  must,
  NAME,
  PATH,
  stands,
  TEXT,
  time,
} from './rules.ts';

const OWN = 'Picket handles this automatically';
const NO_DISK = 'quorum disks are not supported; use a <witness> on a third host as a tiebreaker';
const TO_EACH = 'heartbeats are sent to each node by unicast';
const UNICAST = { multicast: TO_EACH };
const TIMINGS = 'configure timings in <heartbeat>';
/** IANA's port for `ha-cluster`, which Heartbeat uses. */
export const DEFAULT_PORT = 694;
export const DEFAULT_AUTH = '/etc/picket/authkey';

export const LINK_ROLES = ['replication'] as const;

export const LINK = element(
  {
    name: must(NAME),
    role: may(choice(...LINK_ROLES)),
    addresses: may(TEXT),
    ...ignoring(UNICAST),
  },
  { ignored: UNICAST },
);

export const PING = element({
  address: must(TEXT),
});

export const HEARTBEAT = element(
  {
    keepalive: may(time(20, 60 * SECOND)),
    warntime: may(time(20, HOUR)),
    deadtime: may(time(100, HOUR)),
    initdead: may(time(100, 24 * HOUR)),
    restart_hold: may(time(0, HOUR)),
    fast_death: may(FLAG),
    fast_failover: may(FLAG),
    udpport: may(integer(1, 65_535)),
    auth: may(PATH),
    addresses: may(TEXT),
    ...ignoring(UNICAST),
  },
  { children: { link: stands('any', LINK), ping: stands('any', PING) }, ignored: UNICAST },
);

export const NO_QUORUM_POLICIES = ['stop', 'freeze', 'self-fence'] as const;

export const CMAN = element(
  {
    two_node: may(FLAG),
    expected_votes: may(integer(1, 100_000)),
    wait_for_all: may(FLAG),
    no_quorum_grace: may(time(0, HOUR)),
    no_quorum_policy: may(choice(...NO_QUORUM_POLICIES)),
    startup_fencing: may(FLAG),
    ...ignoring({
      port: 'set udpport on <heartbeat> instead',
      keyfile: 'set auth on <heartbeat> instead',
      quorum_dev_poll: NO_DISK,
      nodename: 'the node is identified by its host name or on the command line',
      transport: TO_EACH,
      shutdown_timeout: OWN,
      ccsd_poll: OWN,
      cluster_id: OWN,
      hash_cluster_id: OWN,
      broadcast: OWN,
      upgrading: OWN,
      disallowed: OWN,
      debug_mask: OWN,
      disable_openais: OWN,
      deadnode_timeout: 'set deadtime on <heartbeat> instead',
      hello_timer: 'set keepalive on <heartbeat> instead',
      joinwait_timeout: TIMINGS,
      joinconf_timeout: TIMINGS,
      newcluster_timeout: TIMINGS,
      transition_timeout: TIMINGS,
      transition_restarts: TIMINGS,
      max_retries: TIMINGS,
      max_nodes: OWN,
      sm_debug_size: OWN,
    }),
  },
  { ignored: { multicast: TO_EACH, altmulticast: TO_EACH } },
);

export const WITNESS = element({
  address: must(TEXT),
  port: may(integer(1, 65_535)),
  votes: may(integer(1, 255)),
  optional: may(FLAG),
});
