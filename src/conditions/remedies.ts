/** Remedies that several conditions and commands share. */

import { type Advice, advise, alternatives } from './advise.ts';
import { picket, startDaemon } from './picket.ts';
import { run, type Step, whenRepaired } from './step.ts';
import type { Ending } from './types.ts';

/** Advice on bringing an offline node back. `boots` means that it was fenced or is rebooting, and should rejoin. */
export function rejoinAdvice(
  node: string,
  boots: boolean,
  powerOn?: 'pending' | 'manual' | 'unplugged',
): Advice {
  if (powerOn === 'unplugged') return advise`keep it disconnected from power until the witness works again`;
  if (powerOn === 'pending') return advise`Picket is powering it on`;
  if (powerOn === 'manual') return advise`to bring it back, power it on with its BMC or power button`;
  const start = startDaemon(node);
  // A host without power, a failed picketd and a broken network cannot be distinguished from this node.
  const status = { ...picket('status'), on: node };
  return boots
    ? advise`it rejoins automatically after it boots. If it does not, check its power and network links, and run on ${node}: ${status}`
    : advise`to bring it back, run on ${node}: ${start} (if that fails, ${status} on ${node} shows why)`;
}

/** A way to end a wait that requires an operator to run commands. */
export function toRun(commands: Step | Advice): Ending {
  return { ...advise`run: ${commands}`, manual: true };
}

/** Follows an instruction that changes cluster.xml. */
export const APPLY_CHANGE = 'using picket config edit';

/** The remedy for a mistake in cluster.xml, such as a wrong address or path. */
export function correctFile(about: 'the fence device' | 'the service'): Ending {
  const step = whenRepaired(`you know the correct settings for ${about}`, picket('config', 'edit'));
  return {
    ...advise`if the settings for ${about} in cluster.xml are wrong, correct them with: ${step}`,
    manual: true,
  };
}

/** Replaces `correctFile` on a node without a view, where `picket config edit` would wait for one. */
export function correctFileAndRestart(configFile = '/etc/picket/cluster.xml'): Advice {
  const what = 'cluster.xml is corrected and its config_version is increased';
  return advise`if the settings for the fence device in ${configFile} are wrong, correct them, increase config_version, and run: ${whenRepaired(what, picket('restart-daemon'))}`;
}

/** The remedy for a lost node whose fence device does not respond either. */
export function restorePower(node: string): Ending {
  return {
    ...advise`restore the power or the network of ${node}; its services are recovered once its fence device responds`,
    manual: true,
  };
}

/** The remedy for a fence device that does not respond while its node is silent too. */
export function restoreBmcPower(node: string): Advice {
  return advise`if ${node} has lost all power, restore it, because a BMC does not respond without power`;
}

export const REPAIR_WITNESS_DISK = advise`repair or replace the disk of the witness host, or free space on it`;

export const START_WITNESS: Ending = {
  ...advise`start picket-witness on the witness host, and verify that the firewalls allow its UDP port`,
  manual: true,
};

export const LOST_WITH_WITNESS = 'see "A host and the witness are both lost" in docs/runbooks.md';

/** Two witnesses could each give their vote to a different node, so the old one must stay off. */
export const REPLACE_WITNESS: Ending = {
  ...advise`if the witness host is permanently lost, verify that it is off and cannot start again, then start a new witness at the same address (see "Start the witness manually" in docs/witness.md)`,
  manual: true,
};

/** The remedy for a node that has power but sends no heartbeats. */
export function resetHung(node: string): Ending {
  const step = whenRepaired(`you have verified that ${node} is hung`, picket('fence', node));
  return { ...advise`if ${node} is hung, reset it and continue without it: ${step}`, manual: true };
}

/** Continues without a host that still runs its services, but cannot join. */
export function takeOver(node: string): Ending {
  return {
    ...advise`to reset ${node} and restart its services on another node, run: ${picket('fence', node)} (if ${node} cannot be fenced, disconnect it from power as a last resort, and then follow the advice in the status)`,
    manual: true,
  };
}

/** The part of a node's fence methods that shows where their passwords are. */
export type FenceDevices = readonly {
  readonly devices: readonly { readonly attributes: Readonly<Record<string, string>> }[];
}[];

/** The remedy for a wrong password that a `password_script` provides; empty if all passwords are in cluster.xml. */
export function correctPassword(fence: FenceDevices): readonly Ending[] {
  const scripts = fence.flatMap(({ devices }) =>
    devices.flatMap(({ attributes }) => attributes['password_script'] ?? attributes['passwd_script'] ?? []),
  );
  if (scripts.length === 0) return [];
  // Any other command is not quoted, because it may contain the password itself.
  const files = scripts.flatMap((script) => /^\s*(?:\S*\/)?cat\s+(\/\S+)\s*$/.exec(script)?.[1] ?? []);
  const remedy =
    files.length < scripts.length
      ? 'correct the password_script of the fence device'
      : `correct it in ${[...new Set(files)].join(' or ')} on every node (no restart is needed)`;
  return [{ ...advise`if the password is wrong, ${remedy}`, manual: true }];
}

export function freeSpaceAdvice(node: string): Advice {
  return advise`free up disk space on ${node} (large service logs are a common cause), or repair and remount the file system if it is read-only. Check the space with: ${run(node, 'df', '-h', '/var/lib/picket')}`;
}

/** Lists the files of at least `large` MiB on the file system at `mount`. */
export function largeFiles({ mount, large }: { readonly mount: string; readonly large: number }): Step {
  return { command: ['du', '-xah', `--threshold=${large}M`, mount] };
}

/** Joins the ways in which a wait can end into one text. `lead` precedes an event, but not an instruction. */
export function endingText(ends: readonly Ending[], lead = 'this ends when'): string {
  return `${ends[0]?.manual ? '' : `${lead} `}${alternatives(ends).text}`;
}

export function cancelReturns(node: string): Advice {
  return advise`to leave the guests where they are, run: ${picket('online', node, '--stay')}`;
}

export function restoreStorage(node: string): Advice {
  return advise`restore the access of ${node} to the storage, starting with its kernel log: ${run(node, 'journalctl', '-k', '-n', '50')}`;
}

export function awaitLease(failed: string | undefined): readonly Advice[] {
  if (failed === undefined) return [];
  return [
    advise`wait up to 5 minutes after the fence of ${failed}, because a file server blocks the files of a failed client until its lease expires`,
  ];
}
