/** The grammar of `<heartbeat>`, `<cman>` and `<witness>`: heartbeats and quorum. */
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
const SECOND = 1000;
const HOUR = 3600 * SECOND;
const NO_DISK = 'quorum disks are not supported; use a <witness> on a third host as a tiebreaker';
const UNICAST = { multicast: 'heartbeats are sent to each node by unicast' };
const TO_EACH = 'heartbeats are sent to each node by unicast';
const TIMINGS = 'configure timings in <heartbeat>';
/** IANA's port for `ha-cluster`, which Heartbeat uses. */
export const DEFAULT_PORT = 694;
export const DEFAULT_AUTH = '/etc/picket/authkey';

const ADDRESSES =
  'as `NODE=IP` pairs separated by spaces or commas. Equivalent to an `<address>` in each `<clusternode>`.';

export const LINK_ROLES = ['replication'] as const;

export const LINK = element(
  {
    name: must(NAME, 'The name that `<address>` uses to refer to this link.'),
    role: may(
      choice(...LINK_ROLES),
      'New DRBD resources replicate over the link with this role, and migrations prefer it. Only one link can have it. To move existing resources too, use `picket drbd set-link`.',
    ),
    addresses: may(TEXT, `The node addresses on this link, ${ADDRESSES}`),
    ...ignoring(UNICAST),
  },
  { ignored: UNICAST },
);

export const PING = element({
  address: must(TEXT, 'An IP address outside the cluster that both nodes of a two-node cluster can reach.'),
});

export const HEARTBEAT = element(
  {
    keepalive: may(
      time(20, 60 * SECOND),
      'The interval between heartbeats on each link.',
      '500ms, or 1s if deadtime exceeds 10s',
    ),
    warntime: may(
      time(20, HOUR),
      'The time without a heartbeat after which a node is late. The other nodes prepare for a takeover, but take no action yet.',
      'a third of deadtime, but at least twice keepalive',
    ),
    deadtime: may(
      time(100, HOUR),
      'The time without a heartbeat on any link after which a node is declared dead.',
      '10s',
    ),
    initdead: may(
      time(100, 24 * HOUR),
      'How long a node waits for the other nodes at startup.',
      'twice deadtime',
    ),
    restart_hold: may(
      time(0, HOUR),
      'How long to wait for a node whose daemon is restarting (`systemctl restart picket`) before declaring it dead. With `0`, the normal deadtime applies. Keep this below the `<watchdog>` timeout plus lease.',
      '30s, or three quarters of the `<watchdog>` timeout plus lease if that sum is 30s or less',
    ),
    fast_death: may(
      FLAG,
      'Declare a node dead after warntime instead of deadtime if its kernel reports that the heartbeat port is closed.',
      'no',
    ),
    fast_failover: may(
      FLAG,
      'Fence a silent node before deadtime if its host does not respond and its BMC reports that the power is off or that the BMC timer is no longer fed.',
      'yes, unless deadtime exceeds 10s',
    ),
    udpport: may(
      integer(1, 65_535),
      'The UDP port for heartbeats, and the TCP port for sessions. Watchdog leases also use the next UDP port.',
      String(DEFAULT_PORT),
    ),
    auth: may(PATH, 'The path of the key file.', DEFAULT_AUTH),
    addresses: may(TEXT, `The node addresses if no \`<link>\` is defined, ${ADDRESSES}`),
    ...ignoring(UNICAST),
  },
  { children: { link: stands('any', LINK), ping: stands('any', PING) }, ignored: UNICAST },
);

export const NO_QUORUM_POLICIES = ['stop', 'freeze', 'self-fence'] as const;

export const CMAN = element(
  {
    two_node: may(
      FLAG,
      'Allow either node of a two-node cluster to continue alone after its peer is confirmed off. Further nodes must have no vote.',
      'yes if there are exactly two nodes with one vote each',
    ),
    expected_votes: may(
      integer(1, 100_000),
      'Quorum requires more than half of this number. A value below the sum of all votes is rejected, because two partitions could then run the same services. With `two_node`, the value `1` that cman requires is accepted and has no effect.',
      "sum of the nodes' votes",
    ),
    wait_for_all: may(
      FLAG,
      'Wait for both nodes when a two-node cluster starts. `no` is not supported yet and causes a warning. To end the wait, run `picket confirm-down NODE`.',
      'same as `two_node`',
    ),
    no_quorum_grace: may(
      time(0, HOUR),
      'How long a node leaves its services unchanged after it has lost both quorum and contact with a majority of the hosts.',
      'deadtime',
    ),
    no_quorum_policy: may(
      choice(...NO_QUORUM_POLICIES),
      'What happens after `no_quorum_grace`. `stop` stops the services, `freeze` leaves them running, and `self-fence` lets the `<watchdog>` reset the node.',
      '`stop`, or `freeze` with two nodes',
    ),
    startup_fencing: may(
      FLAG,
      'When a cluster starts and has quorum, fence the nodes that do not join within initdead.',
      'yes',
    ),
    ...ignoring({
      port: 'set udpport on <heartbeat> instead',
      keyfile: 'set auth on <heartbeat> instead',
      quorum_dev_poll: NO_DISK,
      nodename: 'the node is identified by its host name or on the command line',
      transport: 'heartbeats are sent to each node by unicast',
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
  address: must(
    TEXT,
    'The IP address of the host that runs `picket-witness`. It must not be a cluster node.',
  ),
  port: may(integer(1, 65_535), 'The UDP port of the witness.', String(DEFAULT_PORT)),
  votes: may(integer(1, 255), "The witness's votes. Must be less than the sum of the nodes' votes.", '1'),
  optional: may(
    FLAG,
    'Two nodes use the two-node rule while the witness is unreachable, and a sole survivor keeps running without it. Has no effect unless two nodes and the witness have one vote each, and any further node has none.',
    'yes with two voting nodes',
  ),
});
