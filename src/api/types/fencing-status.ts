/** The fencing part of the status document: whether each node can be fenced, past fences, and the last failover. */
import {
  duration,
  flag,
  type Infer,
  integer,
  list,
  nullable,
  object,
  oneOf,
  onlyTrue,
  optional,
  text,
  time,
} from './schema.ts';

/** The most recent proof that fencing a node works. */
export type FencingProof = Infer<typeof FencingProof>;
export const FencingProof = object({
  at: time(),
  by: oneOf(['test', 'fence'], '`picket fence --test` from all members, or an actual fence'),
  ms: nullable(duration('The slowest path of a test, or the time that a fence spent in agents')),
});

export type NodeFencing = Infer<typeof NodeFencing>;
export const NodeFencing = object({
  armed: oneOf(
    ['yes', 'partly', 'no', 'unknown'],
    'Whether all other members, or only some, reached the devices of a method at their last check',
  ),
  why: text('Obstacles and the nodes that report them; can accompany `yes` if another method works'),
  alone: optional(onlyTrue('The only obstacle is that no other node is in the view')),
  proven: nullable(FencingProof),
  powerLoss: optional(
    object({
      survives: oneOf(
        ['yes', 'no', 'unknown'],
        'Whether a working method can fence the node after it has lost all power; `unknown` with a custom agent',
      ),
      method: optional(text('The first such method')),
    }),
  ),
});

export type FailureKind = Infer<typeof FailureKind>;
const FailureKind = oneOf(
  ['power-off', 'kernel-crash', 'daemon-hang', 'links-down', 'power-loss'],
  'The BMC keeps running after `power-off`, but not after `power-loss`',
);

export type ExpectedFailover = Infer<typeof ExpectedFailover>;
export const ExpectedFailover = object({
  node: text('The node that fails'),
  bmcWatchdog: oneOf(['yes', 'no', 'unreadable'], 'Whether it feeds a BMC timer that its peers can read'),
  bmcResets: optional(flag('That BMC timer is its `<watchdog>`, so a BMC that hangs resets the node')),
  assumedFence: optional(duration('The assumed time of a power-off, until a fence has measured it')),
  failures: list(
    object({
      kind: FailureKind,
      time: nullable(
        object(
          {
            detect: duration('From the failure until the node is declared dead'),
            wait: duration('Fence delays and watchdog timeouts'),
            fence: duration('From the power-off command to the proof'),
            total: duration(),
          },
          'Null if an operator must fence the node, or confirm that it is down',
        ),
      ),
    }),
  ),
});

/** A change that would shorten a failover, with the times of the slowest node. */
export type Speedup = Infer<typeof Speedup>;
export const Speedup = object({
  change: oneOf(['fast-failover', 'keepalive', 'built-in-agent', 'bmc-watchdog']),
  failure: FailureKind,
  nodes: list(text()),
  from: duration(),
  to: duration('The time with this change and those that it depends on'),
  outdated: optional(list(text(), 'The nodes that must be upgraded before this change')),
});

export type WatchdogStatus = Infer<typeof WatchdogStatus>;
export const WatchdogStatus = object({
  armed: flag('The device resets the node unless it is fed'),
  timeout: nullable(duration('Timeout while the watchdog is armed')),
  fed: nullable(time('Last feed; only known for the queried node')),
  why: text('Why the watchdog is not armed or not fed; otherwise empty'),
  tested: optional(
    oneOf(['never', 'passed', 'failed'], 'Whether it reset the host in the last completed drill'),
  ),
});

export type FenceStatus = Infer<typeof FenceStatus>;
export const FenceStatus = object({
  id: text(),
  node: text(),
  state: oneOf(['waiting', 'running', 'fenced', 'retrying', 'called-off']),
  by: text(),
  method: text(),
  device: optional(text('The last device that received a power command; empty if none is known')),
  why: optional(text('Why the node was considered lost')),
  early: optional(text('The evidence on which fast failover declared the node dead before the deadtime')),
  asked: optional(flag('An operator requested the fence')),
  agentMs: optional(nullable(duration('Time that the successful attempt spent in fence agents'))),
  began: time(),
  ended: nullable(time()),
  attempts: integer(),
  lastError: text('Error of the last attempt, without secrets'),
  evidence: text('Proof that the node is off, such as "status read off twice"'),
  retryAt: optional(nullable(time('Next planned attempt'))),
});

/** The loss of a node. The four durations follow each other without gaps, and each is null while it is unknown. */
export type FailoverStatus = Infer<typeof FailoverStatus>;
export const FailoverStatus = object({
  id: text('The same id as in the events and in `fences`'),
  node: text('The node that was lost'),
  at: time('Last heartbeat, or the loss itself if `notice` is null'),
  asked: flag('An operator requested the fence'),
  hostAnswered: optional(flag('The host still responded to ping')),
  hostSilent: optional(flag('The host was pinged and did not respond')),
  mute: optional(flag('The fence device was also unreachable for some time')),
  foundOff: optional(flag('The power was off before any fence device received a command')),
  confirmed: optional(flag('An operator, not a fence device, confirmed that the node was off')),
  rejoined: optional(time('When the node returned from this failure; absent with `rejoinedAgain`')),
  rejoinedAgain: optional(
    flag('The node has rebooted and rejoined again since it returned from this failure'),
  ),
  back: optional(time('When the node returned, if it rebooted before any fence succeeded')),
  why: optional(text('Why the node was lost, if not only because of missing heartbeats')),
  deaf: optional(flag('The node kept sending heartbeats but did not receive any')),
  notice: nullable(duration('From the last heartbeat to the detection of the loss')),
  delay: nullable(
    duration(
      'From then to the first fence command; 0 after retries or without a device, unless quorum was missing for a long time',
    ),
  ),
  fence: nullable(duration('From then to the proof that the node is off')),
  start: nullable(duration('From the proof until the last service started')),
  services: list(object({ service: text(), node: text() }), 'Recovered services and their new nodes'),
});
