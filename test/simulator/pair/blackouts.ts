/** The faults of the reference pair after which a host boots without its peer, and what a client may see after each. */
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import type { Millis } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import { Violation } from '#test/simulator/rules/invariants.ts';
import { NODES } from './config.ts';
import type { Pair } from './pair.ts';
import type { Trial } from './trial.ts';

const MINUTE: Millis = 60_000;
const OFF_MS: Millis = 30_000;
const FAST_BOOT_MS: Millis = MINUTE;
const SLOW_BOOT_MS: Millis = 5 * MINUTE;
/** The time for `initdead`, a power-on and the start of the guests. */
const RETURN_MS: Millis = 45_000;
/** How long Picket allows for a boot. */
const ALLOWANCE_MS: Millis = 6 * MINUTE;
/** The longest time that the simulated operator takes to type a command. */
const OPERATOR_MS: Millis = 50_000;
const NEVER: Millis = 24 * 60 * MINUTE;
const SHUTDOWN_MS: Millis = 2 * MINUTE;

/** What happens when the power returns. The trial's host is always the first to boot. */
interface Return {
  readonly name: string;
  readonly needs?: Trial['needs'];
  /** The peer's firmware leaves it off. */
  readonly staysOff?: true;
  /** The time from the return of the power until the BMCs or the witness respond. */
  readonly bmcs?: Millis;
  readonly witness?: Millis;
  /** The time until all guests run. */
  readonly takes: Millis;
}

const AFTER_POWER_ON: Millis = FAST_BOOT_MS + SLOW_BOOT_MS + RETURN_MS;
const WITH_WITNESS = { witness: true } as const;

const RETURNS: readonly Return[] = [
  { name: 'one host boots slowly', takes: SLOW_BOOT_MS + RETURN_MS },
  { name: 'one host stays off', staysOff: true, takes: AFTER_POWER_ON },
  { name: 'the BMCs are late', bmcs: 3 * MINUTE, takes: SLOW_BOOT_MS + RETURN_MS },
  // A device that has just recovered must read off for 30 s before that is believed.
  {
    name: 'the BMCs are late, and one host stays off',
    staysOff: true,
    bmcs: 3 * MINUTE,
    takes: AFTER_POWER_ON + 3 * MINUTE,
  },
  { name: 'the witness is late', needs: WITH_WITNESS, witness: 4 * MINUTE, takes: SLOW_BOOT_MS + RETURN_MS },
  {
    name: 'the witness is late, and one host stays off',
    needs: WITH_WITNESS,
    staysOff: true,
    witness: 6 * MINUTE,
    takes: AFTER_POWER_ON,
  },
  {
    name: 'the witness does not return, and one host stays off',
    needs: WITH_WITNESS,
    staysOff: true,
    witness: NEVER,
    takes: AFTER_POWER_ON,
  },
];

function areAllRunning({ world }: Pair): boolean {
  return world.config.services.every(({ id }) => world.where(id).length === 1);
}

function blackOut({ world }: Pair): void {
  for (const node of NODES) world.apply({ kind: 'power-off', node });
}

async function shutDown({ world, until }: Pair, node: number): Promise<void> {
  world.apply({ kind: 'shutdown', node, poweroff: true, within: SHUTDOWN_MS });
  await until('both hosts to power off', () => world.hosts.every(({ powered }) => !powered), 2 * SHUTDOWN_MS);
}

async function restorePower(
  pair: Pair,
  node: number,
  { staysOff, bmcs = 0, witness = 0, takes }: Return,
): Promise<void> {
  const { world, lan } = pair;
  const delays = [
    ['bmc1', bmcs],
    ['bmc2', bmcs],
    ['witness', witness],
  ] as const;
  for (const [port] of delays) lan.set(port, 'down');
  await pair.run(OFF_MS);
  pair.setBootTime(node, FAST_BOOT_MS);
  pair.setBootTime(3 - node, SLOW_BOOT_MS);
  for (const id of staysOff ? [node] : NODES) world.apply({ kind: 'power-on', node: id });
  const began = world.now;
  for (const [port, delay] of delays.filter(([, ms]) => ms < NEVER).toSorted((a, b) => a[1] - b[1])) {
    await pair.run(began + delay - world.now);
    lan.set(port, 'forwarding');
  }
  await pair.until('all guests to start', () => areAllRunning(pair), began + takes - world.now);
}

function afterPowerLoss(cause: string, cut: Trial['inject'], how: Return): Trial {
  const limit = { gap: OFF_MS + how.takes + RETURN_MS, boots: true } as const;
  return {
    name: `${cause}: ${how.name}`,
    ...(how.needs && { needs: how.needs }),
    async inject(pair, node) {
      await cut(pair, node);
      await restorePower(pair, node, how);
    },
    undo: ({ lan }) => lan.set('witness', 'forwarding'),
    own: limit,
    others: limit,
    off: 'both',
  };
}

/** The peer hangs in its first boot, and its second boot succeeds. */
async function hangInBoot(pair: Pair, node: number): Promise<void> {
  blackOut(pair);
  await pair.run(OFF_MS);
  pair.setBootTime(node, FAST_BOOT_MS);
  pair.setBootTime(3 - node, NEVER);
  pair.world.powerOnAll();
  pair.setBootTime(3 - node, FAST_BOOT_MS);
  await pair.run(FAST_BOOT_MS + ALLOWANCE_MS - 5_000);
  if (pair.world.host(3 - node).losses > 1)
    throw new Violation('L4', pair.world.now, 'a host was reset too early');
}

const AFTER_HANG = {
  gap: OFF_MS + 2 * FAST_BOOT_MS + ALLOWANCE_MS + 2 * RETURN_MS + OPERATOR_MS,
  boots: true,
} as const;

/** Runs one command that status offers, and waits for the guests. Status must not offer one that needs a second step. */
async function runOneCommand(pair: Pair, node: number, expected: string, within: Millis): Promise<void> {
  const { world } = pair;
  const status = world.host(node).daemon?.status();
  const isAlert = status?.conditions?.some(({ kind, severity }) => kind === 'state' && severity === 'error');
  const offered = (status === undefined ? [] : proposedSteps(status)).map(commandLine);
  const commands = offered.filter((line) => /^picket (confirm-down|fence|drbd)/.test(line));
  if (
    isAlert !== true ||
    !commands.includes(expected) ||
    commands.some((line) => line.startsWith('picket confirm-down'))
  )
    throw new Violation(
      'L4',
      world.now,
      `expected an alert and "${expected}", but status offers: ${commands.join(', ')}`,
    );
  world.apply({ kind: 'follow-advice', node, command: expected });
  await pair.until(
    `all guests to start after "${expected}"`,
    () => areAllRunning(pair),
    OPERATOR_MS + within,
  );
}

function pullCords({ world }: Pair, node: number): void {
  world.apply({ kind: 'device', node, mode: 'shares-power' });
  world.apply({ kind: 'power-off', node });
}

async function reboot(pair: Pair, node: number): Promise<void> {
  pair.setBootTime(node, FAST_BOOT_MS);
  pair.world.apply({ kind: 'reset', node });
  await pair.run(FAST_BOOT_MS + RETURN_MS);
}

async function takeOver(pair: Pair, node: number): Promise<void> {
  const { world } = pair;
  await pair.until(
    'the takeover',
    () => world.config.services.every(({ id }) => world.where(id)[0] === node),
    RETURN_MS,
  );
  await pair.run(OFF_MS);
}

function repairPeer(pair: Pair, node: number): void {
  pair.setBootTime(3 - node, FAST_BOOT_MS);
  pair.world.apply({ kind: 'power-on', node: 3 - node });
}

const ALONE = { witness: false, watchdog: 'bmc' } as const;
const AFTER_COMMAND = { gap: OFF_MS + FAST_BOOT_MS + 2 * RETURN_MS + OPERATOR_MS, boots: 2 } as const;
const ONE_COMMAND = { needs: ALONE, undo: repairPeer, own: AFTER_COMMAND, others: AFTER_COMMAND } as const;

export const BLACKOUTS: readonly Trial[] = [
  ...RETURNS.map((how) => afterPowerLoss('a blackout', blackOut, how)),
  ...RETURNS.map((how) => afterPowerLoss('a UPS shutdown', shutDown, how)),
  {
    name: 'a blackout: one host hangs in its boot, and is reset',
    needs: WITH_WITNESS,
    async inject(pair, node) {
      await hangInBoot(pair, node);
      // After a fence by timeout, the time for the boot begins again with the next power reading.
      await pair.until('all guests to start', () => areAllRunning(pair), FAST_BOOT_MS + 2 * RETURN_MS);
    },
    own: AFTER_HANG,
    others: AFTER_HANG,
    off: { own: 1, others: 2 },
  },
  {
    name: 'a blackout without a witness: one host hangs in its boot, and an operator resets it',
    needs: ALONE,
    async inject(pair, node) {
      await hangInBoot(pair, node);
      await pair.run(OFF_MS);
      await runOneCommand(pair, node, `picket fence node${3 - node}`, FAST_BOOT_MS + RETURN_MS);
    },
    own: AFTER_HANG,
    others: AFTER_HANG,
    off: { own: 1, others: 2 },
  },
  {
    name: 'without a witness, all power cords of a host are pulled, and its peer reboots',
    async inject(pair, node) {
      pullCords(pair, 3 - node);
      await pair.run(OFF_MS);
      await reboot(pair, node);
      await runOneCommand(pair, node, `picket drbd use-data --all node${node} --confirm-down`, RETURN_MS);
    },
    ...ONE_COMMAND,
    off: 'both',
  },
  {
    name: 'without a witness, the sole survivor reboots after its peer was confirmed down',
    async inject(pair, node) {
      pullCords(pair, 3 - node);
      await pair.run(OFF_MS);
      pair.world.apply({ kind: 'confirm-down', node, target: 3 - node });
      await takeOver(pair, node);
      await reboot(pair, node);
      await runOneCommand(pair, node, `picket drbd use-data --all node${node} --confirm-down`, RETURN_MS);
    },
    ...ONE_COMMAND,
    off: 'both',
  },
  {
    name: 'without a witness, the sole survivor reboots, and its peer has power but cannot boot',
    async inject(pair, node) {
      pair.setBootTime(3 - node, NEVER);
      pair.world.apply({ kind: 'reset', node: 3 - node });
      await takeOver(pair, node);
      await reboot(pair, node);
      await runOneCommand(pair, node, `picket drbd use-data --all node${node}`, RETURN_MS);
    },
    ...ONE_COMMAND,
    off: { own: 1, others: 3 },
  },
];
