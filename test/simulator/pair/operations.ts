/** The routine operations on the reference pair. Each must complete, and the client must not notice it. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { NODES } from './config.ts';
import { MAX_BOOT_MS, type Pair } from './pair.ts';
import { type Trial, UNAFFECTED } from './trial.ts';

/** The time for an operation, apart from the boots of the hosts. */
const OPERATION_MS: Millis = 120_000;
const OFF_MS: Millis = 30_000;
const UNNOTICED = { own: UNAFFECTED, others: UNAFFECTED } as const;

function statusOf({ world }: Pair, node: number): StatusDocument | undefined {
  return world.host(node).daemon?.status();
}

function hasRebooted({ world }: Pair, node: number): boolean {
  return world.host(node).losses > 0 && world.host(node).hasDaemon;
}

async function completes(pair: Pair, action: Action, boots: number, isDone: () => boolean): Promise<void> {
  pair.world.apply(action);
  await pair.until(`${action.kind} to complete`, isDone, OPERATION_MS + boots * (MAX_BOOT_MS + OPERATION_MS));
}

/** Both daemons are restarted afterward, so they must have stored the change. */
async function changes(pair: Pair, action: Action, command: string): Promise<void> {
  const { world } = pair;
  await completes(pair, action, 0, () => world.events.some(({ text }) => text.startsWith(`${command} done`)));
  for (const node of NODES) {
    world.apply({ kind: 'restart-daemon', node });
    await pair.run(10_000);
  }
}

function restricts(
  on: 'lock' | 'maintenance-on',
  off: 'unlock' | 'maintenance-off',
  field: 'locked' | 'maintenance',
): Trial {
  const isSet = (pair: Pair, node: number): boolean => Boolean(statusOf(pair, node)?.[field]);
  return {
    name: on,
    inject: (pair, node) => completes(pair, { kind: 'restrict', node, verb: on }, 0, () => isSet(pair, node)),
    undo: (pair, node) =>
      completes(pair, { kind: 'restrict', node: 3 - node, verb: off }, 0, () => !isSet(pair, node)),
    ...UNNOTICED,
  };
}

async function shutDownAndStart(pair: Pair, node: number): Promise<void> {
  const { world } = pair;
  const areOff = (): boolean => world.hosts.every(({ powered }) => !powered);
  await completes(pair, { kind: 'shutdown', node, poweroff: true }, 0, areOff);
  await pair.run(OFF_MS);
  world.powerOnAll();
  await pair.until('both hosts to boot', () => NODES.every((id) => hasRebooted(pair, id)), 2 * MAX_BOOT_MS);
}

const RESTARTED = { gap: OFF_MS + MAX_BOOT_MS + 30_000, boots: true } as const;

export const OPERATIONS: readonly Trial[] = [
  {
    name: 'standby',
    inject: ({ world }, target) => world.apply({ kind: 'standby', node: 3 - target, on: true, target }),
    undo: ({ world }, target) => world.apply({ kind: 'standby', node: target, on: false, target }),
    own: { ...UNAFFECTED, moves: true },
    others: UNAFFECTED,
  },
  restricts('lock', 'unlock', 'locked'),
  restricts('maintenance-on', 'maintenance-off', 'maintenance'),
  {
    name: 'reboot',
    inject: (pair, target) =>
      completes(pair, { kind: 'reboot', node: 3 - target, target }, 1, () => hasRebooted(pair, target)),
    ...UNNOTICED,
    off: 'own',
  },
  {
    name: 'reboot --all',
    inject: (pair, node) =>
      completes(
        pair,
        { kind: 'reboot-all', node },
        2,
        () => statusOf(pair, node)?.rollingReboot?.state === 'done',
      ),
    ...UNNOTICED,
    off: 'both',
  },
  {
    name: 'drill',
    inject: (pair, target) =>
      completes(
        pair,
        { kind: 'drill', node: 3 - target, target },
        1,
        () => statusOf(pair, target)?.nodes[target - 1]?.drill?.failed === null,
      ),
    // A drill cuts the power, so DRBD suspends I/O as in a real failure.
    own: { gap: 5_000 },
    others: { gap: 5_000 },
    off: 'own',
  },
  {
    name: 'shutdown',
    inject: shutDownAndStart,
    own: RESTARTED,
    others: RESTARTED,
    off: 'both',
  },
  {
    name: 'config edit',
    inject: (pair, node) => changes(pair, { kind: 'config-edit', node }, 'config edit'),
    ...UNNOTICED,
  },
  {
    name: 'key rotate',
    // The CLI installs the new key on a witness, which the simulator does not model.
    needs: { witness: false, watchdog: 'bmc' },
    inject: (pair, node) => changes(pair, { kind: 'key-rotate', node }, 'key rotate'),
    ...UNNOTICED,
  },
];
