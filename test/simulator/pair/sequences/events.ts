/** The faults and operations of which a sequence consists. Any of them can occur in any state. */
import type { Millis } from '#src/base/ports.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { DiskSpeed } from '#test/simulator/data-disks.ts';
import type { DiskMode } from '#test/simulator/disk.ts';
import { isManaged } from '#test/simulator/rules/pair-history.ts';
import type { WorkingResets } from '#test/simulator/watchdog.ts';
import { pullCords, repairDataDisk, setCable, setDataDisk } from '../faults.ts';
import type { Pair } from '../pair.ts';
import { PORTS, type Port } from '../switch.ts';

export interface Site extends Pair {
  /** The events that have not been undone, such as `cable` and `lan:1`. */
  readonly active: Set<string>;
}

export interface PairEvent {
  /** The relative frequency in random sequences. */
  readonly weight: number;
  /** Whether the event has no node as its subject. */
  readonly isGlobal?: true;
  begin(site: Site, node: number): void;
  undo?(site: Site, node: number): void;
}

/** This is shorter than on a server, to save CPU time, but longer than a fence by timeout. */
export const BOOT_MS: Millis = 40_000;
const FOREVER: Millis = 36_000_000;

function rewire({ world, lan, active }: Site): void {
  const faultOf = (port: Port): string => port.replace('host', 'lan').replace(/\d/, ':$&');
  for (const port of world.hosts.length > 2 ? ([...PORTS, 'host3', 'bmc3'] as const) : PORTS) {
    const isUp = !active.has('switch') && !active.has(faultOf(port));
    if (isUp !== lan.forwards(port)) lan.set(port, isUp ? 'forwarding' : 'down');
  }
}
const UNPLUGS = { begin: rewire, undo: rewire } as const;

function powerOn({ world, active }: Site, node: number): void {
  if (!active.has(`cords:${node}`)) world.apply({ kind: 'power-on', node });
}

function applies(action: (node: number) => Action): PairEvent['begin'] {
  return ({ world }, node) => world.apply(action(node));
}

/** The operator uses another host if its daemon responds. */
function commands(action: (node: number, target: number) => Action): PairEvent['begin'] {
  return ({ world }, target) =>
    world.apply(
      action(world.hosts.find((host) => host.id !== target && isManaged(host))?.id ?? target, target),
    );
}

function onAll(act: PairEvent['begin']): PairEvent['begin'] {
  return (site) => {
    for (const { id } of site.world.hosts) act(site, id);
  };
}

function systemDisk(weight: number, mode: DiskMode): PairEvent {
  return {
    weight,
    begin: applies((node) => ({ kind: 'disk', node, mode })),
    undo: applies((node) => ({ kind: 'disk', node, mode: 'ok' })),
  };
}

function dataDisk(weight: number, speed: DiskSpeed): PairEvent {
  return { weight, begin: ({ world }, node) => world.drbd.disks.setSpeed(node, speed), undo: repairDataDisk };
}

function witnessDisk(weight: number, writes: Millis | 'read-only'): PairEvent {
  return {
    weight,
    isGlobal: true,
    begin: ({ world }) => world.witness.setDisk(writes),
    undo: ({ world }) => world.witness.setDisk(0),
  };
}

function resetsBy(weight: number, by: WorkingResets): PairEvent {
  return {
    weight,
    isGlobal: true,
    begin: onAll(applies((node) => ({ kind: 'watchdog-resets', node, by }))),
  };
}

function guestOn({ drbd, where }: Site['world'], node: number): string | undefined {
  return drbd.devices.flatMap(({ services }) => services).find((id) => where(id).includes(node));
}

const killDaemon = applies((node) => ({ kind: 'kill-daemon', node, restart: false }));
const startDaemon = applies((node) => ({ kind: 'start-daemon', node }));
const reset = applies((node) => ({ kind: 'reset', node }));

export const EVENTS = {
  crash: { weight: 5, begin: applies((node) => ({ kind: 'pause', node, ms: FOREVER })) },
  reset: { weight: 2, begin: reset },
  blackout: { weight: 2, isGlobal: true, begin: onAll(reset) },
  cords: { weight: 6, begin: pullCords, undo: powerOn },
  /** The host powers off and cannot boot, but its BMC works. */
  mainboard: {
    weight: 3,
    begin({ world, setBootTime }, node) {
      setBootTime(node, FOREVER);
      world.host(node).powerOff('fence');
    },
    undo(site, node) {
      site.setBootTime(node, BOOT_MS);
      site.world.host(node).powerOff('fence');
      powerOn(site, node);
    },
  },
  'guest-crash': {
    weight: 2,
    begin({ world }, node) {
      const service = guestOn(world, node);
      if (service !== undefined)
        world.apply({ kind: 'crash', service, resource: service.replace(/^\w+:/, '') });
    },
  },
  cable: {
    weight: 6,
    isGlobal: true,
    begin: (site) => setCable(site, 'no-carrier'),
    undo: (site) => setCable(site, 'up'),
  },
  lan: { weight: 4, ...UNPLUGS },
  bmc: { weight: 3, ...UNPLUGS },
  switch: { weight: 4, isGlobal: true, ...UNPLUGS },
  'data-disk': {
    weight: 3,
    begin: (site, node) => setDataDisk(site, node, true),
    undo: (site, node) => setDataDisk(site, node, false),
  },
  'data-hangs': dataDisk(2, 'hangs'),
  'data-crawls': dataDisk(1, 'crawls'),
  'disk-read-only': systemDisk(2, 'read-only'),
  'disk-full': systemDisk(1, 'full'),
  'disk-slow': systemDisk(1, 'slow'),

  witness: { weight: 5, isGlobal: true, ...UNPLUGS },
  'witness-read-only': witnessDisk(2, 'read-only'),
  'witness-slow': witnessDisk(2, 2_000),
  'witness-very-slow': witnessDisk(1, 8_000),
  daemon: { weight: 5, begin: killDaemon, undo: startDaemon },
  daemons: { weight: 3, isGlobal: true, begin: onAll(killDaemon), undo: onAll(startDaemon) },
  'daemon-hangs': {
    weight: 3,
    begin: applies((node) => ({ kind: 'stop-daemon', node, ms: FOREVER })),
    undo({ world }, node) {
      if (!world.host(node).paused) world.host(node).wake();
    },
  },
  'daemon-crash': { weight: 2, begin: applies((node) => ({ kind: 'kill-daemon', node, restart: true })) },
  feeder: {
    weight: 2,
    begin({ world }, node) {
      world.host(node).killFeeder();
      world.history.lostFeeder(node);
    },
  },
  'dead-watchdogs': resetsBy(2, 'software'),
  /** Even the reset in software fails. */
  'no-resets': resetsBy(1, 'nothing'),

  restart: { weight: 2, begin: applies((node) => ({ kind: 'restart-daemon', node })) },
  leave: { weight: 5, begin: applies((node) => ({ kind: 'leave', node })), undo: startDaemon },
  standby: {
    weight: 3,
    begin: commands((node, target) => ({ kind: 'standby', node, on: true, target })),
    undo: commands((node, target) => ({ kind: 'standby', node, on: false, target })),
  },
  /** Migrates one guest away from the node. */
  migrate: {
    weight: 4,
    begin({ world }, node) {
      const service = guestOn(world, node);
      if (service !== undefined)
        world.apply({ kind: 'operator', node, verb: 'migrate', service, target: 3 - node });
    },
  },
  reboot: { weight: 3, begin: commands((node, target) => ({ kind: 'reboot', node, target })) },
  'reboot-all': { weight: 2, isGlobal: true, begin: commands((node) => ({ kind: 'reboot-all', node })) },
  /** Migrations and resyncs take long enough for other events to interrupt them. */
  load: {
    weight: 0,
    isGlobal: true,
    begin: onAll(({ world }, node) => {
      world.drbd.setResyncTime(30_000);
      for (const { id: service } of world.config.services)
        world.apply({ kind: 'behave', service, node, operation: 'migrate', manner: 'slow' });
    }),
  },
} as const satisfies Readonly<Record<string, PairEvent>>;

export type EventName = keyof typeof EVENTS;
