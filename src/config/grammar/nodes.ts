/** The grammar of `<clusternodes>`, `<fencedevices>` and `<fence_daemon>`: the nodes, and how each is fenced. */

import { HOUR, SECOND } from '#src/base/duration.ts';
import {
  choice,
  type ElementRule,
  either,
  element,
  FLAG,
  ignoring,
  integer,
  LABEL,
  may,
  must,
  NAME,
  stands,
  TEXT,
  time,
  type ValueRule,
} from './rules.ts';

export const FENCE_ACTIONS = ['reboot', 'off', 'on'] as const;
/** Aliases for these actions, used by storage and network agents and by old power agents. */
export const OLD_FENCE_ACTIONS: Readonly<Record<string, string>> = {
  disable: 'off',
  enable: 'on',
  cycle: 'reboot',
  reset: 'reboot',
};
const ACTION: ValueRule = {
  kind: 'choice',
  choices: FENCE_ACTIONS,
  formerly: Object.keys(OLD_FENCE_ACTIONS),
};

export const ADDRESS = element({
  link: may(TEXT),
  ip: must(TEXT),
  port: may(integer(1, 65_535)),
});

export const ALTNAME = element({
  name: must(TEXT),
  ...ignoring({
    port: 'set udpport on <heartbeat> instead',
    mcast: 'heartbeats are sent to each node by unicast',
    ttl: 'heartbeats are sent to each node by unicast',
  }),
});

function deviceSettings(action: ValueRule): ElementRule['attributes'] {
  return { action: may(action), option: may(action), timeout: may(time(SECOND, HOUR)) };
}

export const DEVICE = element({ name: must(LABEL), ...deviceSettings(ACTION) }, { open: true });

const UNFENCE_ACTION: ValueRule = { kind: 'choice', choices: ['on'], formerly: ['enable'] };

/** A device in `<unfence>`. It differs from a device in `<method>` only in its action. */
export const UNFENCE_DEVICE = element(
  { name: must(LABEL), ...deviceSettings(UNFENCE_ACTION) },
  { open: true },
);

export const METHOD = element({ name: must(LABEL) }, { children: { device: stands('any', DEVICE) } });

export const FENCE = element({}, { children: { method: stands('any', METHOD) } });

export const UNFENCE = element({}, { children: { device: stands('any', UNFENCE_DEVICE) } });

export const CLUSTERNODE = element(
  {
    name: must(NAME),
    nodeid: must(integer(1, 255)),
    votes: may(integer(0, 255)),
    address: may(TEXT),
    ignore_hardware: may(TEXT),
    ...ignoring({ weight: 'it applied only to the lock manager' }),
  },
  {
    children: {
      address: stands('any', ADDRESS),
      altname: stands('any', ALTNAME),
      fence: stands('any', FENCE),
      unfence: stands('any', UNFENCE),
    },
    ignored: {
      multicast: 'heartbeats are sent to each node by unicast',
    },
  },
);

export const CLUSTERNODES = element({}, { children: { clusternode: stands('some', CLUSTERNODE) } });

export const FENCEDEVICE = element(
  { name: must(LABEL), agent: must(TEXT), ...deviceSettings(ACTION) },
  { open: true },
);

export const FENCEDEVICES = element({}, { children: { fencedevice: stands('any', FENCEDEVICE) } });

export const FENCE_DAEMON = element({
  post_fail_delay: may(either(choice('-1'), time(0, HOUR))),
  post_join_delay: may(either(choice('-1'), time(0, HOUR))),
  fence_delay: may(either(choice('auto'), time(0, 600 * SECOND))),
  fence_check_interval: may(time(10 * SECOND, 24 * HOUR)),
  fence_loop_limit: may(integer(0, 50)),
  allow_none: may(FLAG),
  clean_start: may(FLAG),
  ...ignoring({
    override_path: 'use picket confirm-down NODE',
    override_time: 'use picket confirm-down NODE',
    skip_undefined: 'set allow_none="yes" to run without fencing',
  }),
});
