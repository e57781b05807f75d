/** The guests that every contender starts. Their consoles show when they run, so no time comes from a manager. */
import { readFileSync, statSync } from 'node:fs';
import { type GuestOptions, readConsole } from '#test/lab/guest/guest.ts';
import { createLab, type Lab, type LabOptions } from '#test/lab/lab.ts';
import { type Guest, installLibvirt, type LibvirtHosts } from '#test/lab/libvirt.ts';
import { lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import type { IdleCost } from '../lib/idle-node.ts';
import { progress } from '../lib/stats.ts';

export interface Plan {
  readonly names: readonly string[];
  /** The length of the idle measurement. */
  readonly seconds: number;
  readonly isIdleOnly: boolean;
}

/** Times since the power-off, or since the first `virsh start`. */
export interface Times {
  readonly fencedMs: number;
  readonly firstMs: number;
  readonly lastMs: number;
  /** The time of the guest that is configured last, but has a priority. */
  readonly importantMs: number;
}

export interface Result extends Partial<Times> {
  readonly idle?: Readonly<Record<'owner' | 'standby', IdleCost>>;
}

/** An idle guest prints one line when its boot sector has read the disk, and nothing after that. */
export const GUEST: GuestOptions = { idle: true };
const POLL_MS = 250;

/** Calls `measure` with new hosts that have not booted yet. */
export async function withGuests(
  { names }: Plan,
  hardware: LabOptions,
  measure: (lab: Lab, libvirt: LibvirtHosts, guests: readonly Guest[]) => Promise<Result>,
): Promise<Result> {
  const lab = await createLab(hardware);
  try {
    const libvirt = await installLibvirt(lab);
    const guests: Guest[] = [];
    for (const name of names) guests.push(await libvirt.addGuest(name, GUEST));
    return await measure(lab, libvirt, guests);
  } finally {
    await lab.destroy();
  }
}

/** Resolves with the time of each guest's last boot, in ms since 1970, when all have booted after `since`. */
export function bootTimes(lab: Lab, names: readonly string[], since = 0): Promise<readonly number[]> {
  const check = (): readonly number[] | undefined => {
    const files = names.map((name) => statSync(consoleOf(lab, name)));
    const isAll = files.every(({ size, mtimeMs }) => size > 0 && mtimeMs > since);
    return isAll ? files.map(({ mtimeMs }) => mtimeMs) : undefined;
  };
  return until('the boot of all guests', check, 120_000, () => lastOutput(lab, 2_000), POLL_MS);
}

export function timesOf(boots: readonly number[], since: number, fenced = since): Times {
  const ms = (at = Number.NaN): number => Math.round(at - since);
  return {
    fencedMs: ms(fenced),
    firstMs: ms(Math.min(...boots)),
    lastMs: ms(Math.max(...boots)),
    importantMs: ms(boots.at(-1)),
  };
}

/** Powers off the host of all guests. `confirmed` returns the time at which the manager confirmed the fence. */
export async function takeover(
  lab: Lab,
  names: readonly string[],
  owner: string,
  confirmed: () => Promise<number>,
): Promise<Times> {
  const bootsOf = (name: string): number =>
    readConsole(readFileSync(consoleOf(lab, name), 'utf8')).filter(({ word }) => word === 'UP').length;
  const expected = names.map((name) => bootsOf(name) + 1);
  await lab.setBootDelay(owner, 'never');
  const off = await lab.powerOff(owner);
  progress(`${owner} is off`);
  const times = timesOf(await bootTimes(lab, names, off), off, await confirmed());
  if (times.firstMs < times.fencedMs) throw new Error('STARTED BEFORE THE FENCE');
  await until(
    'exactly one more boot of each guest',
    () => names.every((name, index) => bootsOf(name) === expected[index]) || undefined,
  );
  progress(`all guests run: ${JSON.stringify(times)}`);
  return times;
}

function consoleOf(lab: Lab, name: string): string {
  return `${lab.shared}/${name}.console`;
}
