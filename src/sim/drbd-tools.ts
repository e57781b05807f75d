/** Simulates `drbdadm` and `drbdsetup` with the messages and exit codes of DRBD 8.4. */
import type { DrbdWorld } from './drbd.ts';
import { type Device, type Side, sideOf } from './drbd-device.ts';
import type { Program, Run } from './processes.ts';
import type { Dice } from './random.ts';

/** Exit code of a change that the kernel refuses. */
const REFUSED = 17;
const DMESG_MS = 10;
const CONFIGURED = '    disk {\n        fencing resource-and-stonith;\n    }\n';

/** The host's programs, by name. `hosts` names the hosts in DRBD's configuration. */
export function drbdPrograms(
  world: DrbdWorld,
  node: number,
  dice: Dice,
  hosts: readonly string[],
): ReadonlyMap<string, Program> {
  const find = (name: string | undefined): Device | undefined =>
    world.devices.find((device) => device.name === name);
  return new Map([
    ['dmesg', (run) => run.after(DMESG_MS, () => run.exit(0, kernelLog(world, node)))],
    [
      'drbdsetup',
      (run) => {
        const [command, minor] = run.command.args;
        const device = command === 'outdate' ? world.devices[Number(minor)] : undefined;
        const execute = (): void => (device ? change(world, node, device, run) : setup(world, node, run));
        run.after(device ? dice.between(10, 60) : dice.between(3, 15), () =>
          world.whenUnlocked(node, execute),
        );
      },
    ],
    [
      'drbdadm',
      (run) => {
        const device = find(run.command.args.at(-1));
        if (run.command.args[0] === 'sh-minor' && device !== undefined) {
          run.exit(0, `${world.devices.indexOf(device)}\n`);
          return;
        }
        if (run.command.args[0] === 'dump-xml') {
          run.after(dice.between(10, 60), () =>
            run.exit(0, hosts.map((name) => `<host name="${name}">`).join('\n')),
          );
          return;
        }
        run.after(dice.between(10, 60), () => {
          if (device === undefined || !sideOf(device, node).isDefined)
            run.exit(1, '', 'not defined in your config (for this host).');
          else world.whenUnlocked(node, () => change(world, node, device, run));
        });
      },
    ],
  ]);
}

function change(world: DrbdWorld, node: number, device: Device, run: Run): void {
  const { args } = run.command;
  world.change(
    { device, node, command: args[0] },
    () => drbdadm(world, node, device, args),
    (refusal) => run.exit(refusal?.code ?? 0, '', refusal?.message),
  );
}

function kernelLog(world: DrbdWorld, node: number): string {
  return world.devices
    .flatMap((device, minor) =>
      sideOf(device, node).log.map((change) => `drbd ${device.name}/0 drbd${minor}: ${change}`),
    )
    .join('\n');
}

function setup(world: DrbdWorld, node: number, run: Run): void {
  const [command] = run.command.args;
  if (command === 'show') run.exit(0, CONFIGURED);
  else if (command === 'down') down(world, node, run);
  else run.exit(0, world.devices.flatMap((device) => statusText(world, device, node)).join('\n'));
}

function down(world: DrbdWorld, node: number, run: Run): void {
  const device = world.devices.find(({ name }) => name === run.command.args[1]);
  const isUp = device !== undefined && sideOf(device, node).up;
  const isHeld = isUp && world.isUsed(device, node);
  if (isUp && !isHeld) world.down(device, node);
  run.exit(isHeld ? REFUSED : 0, '', isHeld ? HELD.message : '');
  world.changed();
}

interface Refusal {
  readonly code: number;
  readonly message: string;
}

/** Executes a command and resolves with the error from the tools or the kernel, if any. */
export async function drbdadm(
  world: DrbdWorld,
  node: number,
  device: Device,
  [command, option]: readonly string[],
): Promise<Refusal | undefined> {
  const mine = sideOf(device, node);
  const peer = sideOf(device, 3 - node);
  /** A connected peer adopts the option. */
  const allow = (allowed: boolean): Refusal | undefined => {
    const bothPrimary = device.connected && mine.role === 'Primary' && peer.role === 'Primary';
    if (bothPrimary && !allowed && mine.twoPrimaries) return { code: 10, message: BOTH };
    mine.twoPrimaries = allowed;
    if (device.connected) peer.twoPrimaries = allowed;
    return undefined;
  };
  switch (command) {
    case 'adjust':
      mine.up = true;
      mine.standAlone = false;
      return allow(device.shared);
    case 'disconnect':
      world.disconnect(device, node, option === '--force');
      return undefined;
    case 'connect':
      if (!mine.standAlone)
        return { code: 10, message: 'Failure: (102) Local address(port) already in use.' };
      if (option === '--discard-my-data' && mine.role === 'Primary')
        return { code: 10, message: 'Failure: (123) --discard-my-data not allowed when primary.' };
      mine.standAlone = false;
      mine.discardMine = option === '--discard-my-data';
      return undefined;
    case 'net-options':
      return allow(option === '--allow-two-primaries=yes');
    case 'primary':
      // For an Outdated copy, the kernel skips the handler and records the peer as Outdated (drbd_set_role).
      if (option === '--force' && mine.up && diskOf(mine) === 'Outdated' && !device.connected) {
        mine.disk = 'UpToDate';
        mine.peerOutdated = true;
      }
      return promote(world, node, device);
    case 'secondary':
      if (world.isUsed(device, node)) return HELD;
      mine.role = 'Secondary';
      return undefined;
    case 'outdate':
      if (mine.cannotOutdate) return { code: 20, message: 'drbdsetup: Permission denied' };
      // The kernel reports success for a connected copy, but leaves it UpToDate.
      if (device.connected) return undefined;
      if (mine.role === 'Primary') return refused('(-2) Need access to UpToDate data');
      if (mine.disk !== 'Inconsistent' && !mine.missing) mine.disk = 'Outdated';
      return undefined;
    case 'detach':
      return world.detachDisk(device, node) ? undefined : refused('(-2) Need access to UpToDate data');
    case 'resume-io':
      if (mine.frozen && world.accept(device, node, 'outdated')) world.continueAlone(device, mine);
      return undefined;
    default:
      return { code: 1, message: 'unknown command' };
  }
}

async function promote(world: DrbdWorld, node: number, device: Device): Promise<Refusal | undefined> {
  const mine = sideOf(device, node);
  const peer = sideOf(device, 3 - node);
  if (mine.role === 'Primary') return undefined;
  const wasConnected = device.connected;
  const isAlone = !wasConnected || !(await world.ping(device));
  if (
    !mine.up ||
    mine.missing ||
    mine.disk === 'Inconsistent' ||
    mine.disk === 'Outdated' ||
    (!isAlone && mine.disk !== 'UpToDate')
  )
    return refused('(-2) Need access to UpToDate data');
  if (!isAlone && peer.role === 'Primary' && !(mine.twoPrimaries && peer.twoPrimaries))
    return refused('(-1) Multiple primaries not allowed by config');
  // A peer whose copy is already outdated does not matter.
  if (isAlone && !mine.peerOutdated) {
    const isOff = await world.ask(device, node);
    if (isOff) {
      mine.peerOutdated = true;
      mine.disk = 'UpToDate';
    }
    // If this attempt itself detected the lost connection, it fails regardless of the handler's result.
    if (!isOff || wasConnected) return refused('(-7) Refusing to be Primary while peer is not outdated');
  }
  mine.role = 'Primary';
  if (isAlone) world.continueAlone(device, mine);
  return undefined;
}

function refused(message: string): Refusal {
  return { code: REFUSED, message: `0: State change failed: ${message}` };
}

const HELD = refused('(-12) Device is held open by someone');
const BOTH =
  'r0: Failure: (164) Can not clear allow_two_primaries while\nthere a both nodes primary in the cluster';

export function diskOf({ dead, missing, disk }: Side): string {
  return dead || missing ? 'Diskless' : disk;
}

function statusText(world: DrbdWorld, device: Device, node: number): readonly string[] {
  const mine = sideOf(device, node);
  const peer = sideOf(device, 3 - node);
  if (!mine.up) return [];
  const head = `${device.name} role:${mine.role} suspended:${mine.frozen ? 'fencing' : 'no'}\n  volume:0 minor:${world.devices.indexOf(device)} disk:${diskOf(mine)}\n`;
  const withPeer = (connection: string, role: string, volume: string): readonly string[] => [
    `${head}  peer connection:${connection} role:${role}\n    volume:0 replication:${volume}\n`,
  ];
  const off = `Off peer-disk:${mine.peerOutdated ? 'Outdated' : 'DUnknown'}`;
  if (mine.standAlone) return [head];
  if (device.handshaking) return withPeer('Connected', 'Unknown', off);
  if (!device.connected) return withPeer(mine.closing ? 'NetworkFailure' : 'Connecting', 'Unknown', off);
  const direction = mine.disk === 'Inconsistent' ? 'SyncTarget' : 'SyncSource';
  const steady = device.verifying ? `Verify${mine.role === 'Primary' ? 'T' : 'S'}` : 'Established';
  const progress = device.resync === undefined ? '' : ` done:${device.resync.toFixed(2)}`;
  const state = device.resync === undefined ? steady : direction;
  return withPeer('Connected', peer.role, `${state} peer-disk:${diskOf(peer)}${progress}`);
}
