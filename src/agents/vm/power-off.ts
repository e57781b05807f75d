/**
 * Decides whether a guest with `on_shutdown="stay"` has powered itself off. libvirt's reason `shutdown` is not enough,
 * because QEMU reports a shutdown after a SIGTERM too. Only the lifecycle event shows that the guest initiated it.
 * After a failed disable, the initiator is irrelevant.
 */
import { readTree, textAt } from '#src/base/xml/tree.ts';
import type { MonitorResult } from '#src/config/agent.ts';
import { callSystemctl } from '../systemctl.ts';
import { kindOf } from './domain-state.ts';
import type { Guest } from './guest.ts';
import { guestSettings } from './settings.ts';

/** `hasEvent` returns whether libvirt has reported a shutdown by the guest since its last start. */
type PowerOffJudge = (guest: Guest, result: MonitorResult, hasEvent: () => boolean) => Promise<MonitorResult>;

export function createPowerOffJudge(): PowerOffJudge {
  /** The live `<on_reboot>` of each guest. It differs from the stored one during an installation, for example. */
  const liveActions = new Map<string, string | undefined>();
  return async (guest, result, hasEvent) => {
    const { periodic, resource, awaitsShutdown = false } = guest.operation;
    const staysOff = guestSettings(resource.attributes).staysOff && !('on_shutdown' in guest.driver.lacks);
    if (!staysOff && !awaitsShutdown) return result;
    if (staysOff && result.status === 'running') liveActions.set(guest.name, await rebootAction(guest));
    if (periodic !== true || result.status !== 'not-running') return result;
    const seen = await guest.observe();
    if (seen.kind !== 'known' || kindOf(seen.domain) !== 'off' || seen.domain.reason !== 'shutdown')
      return result;
    const doubt = awaitsShutdown ? undefined : await findDoubt(guest, hasEvent, liveActions.get(guest.name));
    return doubt === undefined
      ? { ...result, poweredOff: true }
      : { ...result, reason: `on_shutdown="stay" does not apply, because ${doubt}` };
  };
}

async function rebootAction(guest: Guest): Promise<string | undefined> {
  const dumped = await guest.call(['dumpxml', guest.name]);
  const root = dumped.kind === 'done' ? readTree(dumped.stdout) : undefined;
  return root && textAt(root, 'on_reboot');
}

async function findDoubt(
  guest: Guest,
  hasEvent: () => boolean,
  liveAction: string | undefined,
): Promise<string | undefined> {
  const action = await rebootAction(guest);
  if (!hasEvent()) return 'QEMU was terminated, or picketd did not see the guest shut down';
  if (action === undefined) return "the guest's definition cannot be read";
  if (action === 'destroy' || liveAction === 'destroy')
    return 'a reboot also powers this guest off (<on_reboot>)';
  // During the shutdown of a host, libvirt-guests or a script may press the power buttons of its guests.
  const system = await callSystemctl({ ...guest.operation, timeout: guest.left() / 2 }, [
    'is-system-running',
  ]);
  if (system.kind === 'not-started') return undefined;
  if (system.kind !== 'exited') return 'systemd does not report whether the host is shutting down';
  return system.stdout.trim() === 'stopping' ? 'the host is shutting down' : undefined;
}
