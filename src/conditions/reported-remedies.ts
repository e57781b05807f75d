/** The remedies that only the reporter or a command suggests. The core does not load them. */
import { type Advice, advise, alternatives } from './advise.ts';
import { picket, startDaemon } from './picket.ts';
import type { FenceDevices } from './remedies.ts';
import { whenRepaired } from './step.ts';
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

/** The remedy for a fence device that does not respond while its node is silent too. */
export function restoreBmcPower(node: string): Advice {
  return advise`if ${node} has lost all power, restore it, because a BMC does not respond without power`;
}

/** Continues without a host that still runs its services, but cannot join. */
export function takeOver(node: string): Ending {
  return {
    ...advise`to reset ${node} and restart its services on another node, run: ${picket('fence', node)} (if ${node} cannot be fenced, disconnect it from power as a last resort, and then follow the advice in the status)`,
    manual: true,
  };
}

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

/** Joins the ways in which a wait can end into one text. `lead` precedes an event, but not an instruction. */
export function endingText(ends: readonly Ending[], lead = 'this ends when'): string {
  return `${ends[0]?.manual ? '' : `${lead} `}${alternatives(ends).text}`;
}

export function cancelReturns(node: string): Advice {
  return advise`to leave the guests where they are, run: ${picket('online', node, '--stay')}`;
}
