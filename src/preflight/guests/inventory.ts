/** Implements `guests-here`, which lists the guests in the local libvirt and their states. */
import type { HostGuest, HostGuests } from '#src/api/types/guest-checks.ts';
import type { Files } from '#src/base/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { type Virsh, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';

/** Maximum number of guests to report. */
const MAX_GUESTS = 500;
const BATCH_SIZE = 4;

/** The guests, or the problem with libvirt. Never rejects. */
export async function guestsHere(
  ports: VirshPorts & { readonly files: Pick<Files, 'read'> },
): Promise<HostGuests> {
  const virsh = virshAt(ports, await hostUri(ports.files));
  const listed = await Promise.all(
    ['--all', '--state-running', '--state-paused', '--state-shutoff', '--autostart', '--transient'].map(
      (which) => names(virsh, which),
    ),
  );
  const problem = listed.find((answer): answer is string => typeof answer === 'string');
  if (problem !== undefined) return { problem, guests: [] };
  const [all = [], running = [], paused = [], off = [], autostart = [], transient = []] =
    listed as readonly (readonly string[])[];
  const guests: HostGuest[] = [];
  for (let at = 0; at < Math.min(all.length, MAX_GUESTS); at += BATCH_SIZE) {
    const some = all.slice(at, at + BATCH_SIZE).map(async (name): Promise<readonly HostGuest[]> => {
      const isTransient = transient.includes(name);
      const dumped = await virsh(['dumpxml', ...(isTransient ? [] : ['--inactive']), '--domain', name]);
      // The guest has disappeared since it was listed.
      if (dumped.kind !== 'done') return [];
      const state = stateOf(name, { running, paused, off });
      const uuid = parseDomain(dumped.stdout)?.uuid ?? '';
      const about = { name, uuid, state, autostart: autostart.includes(name), transient: isTransient };
      return [{ ...about, definition: dumped.stdout, runningCpu: await runningCpu(virsh, name, state) }];
    });
    guests.push(...(await Promise.all(some)).flat());
  }
  return { problem: '', guests };
}

/** Returns the CPU definition of a running guest, or an empty string if it is unavailable. */
async function runningCpu(virsh: Virsh, name: string, state: HostGuest['state']): Promise<string> {
  if (state === 'off') return '';
  const dumped = await virsh(['dumpxml', '--migratable', '--domain', name]);
  return dumped.kind === 'done' ? (parseDomain(dumped.stdout)?.cpu.xml ?? '') : '';
}

function stateOf(
  name: string,
  { running, paused, off }: Readonly<Record<'running' | 'paused' | 'off', readonly string[]>>,
): HostGuest['state'] {
  if (running.includes(name)) return 'running';
  if (paused.includes(name)) return 'paused';
  return off.includes(name) ? 'off' : 'other';
}

async function names(virsh: Virsh, which: string): Promise<readonly string[] | string> {
  const all = which === '--autostart' || which === '--transient' ? ['--all'] : [];
  const answer = await virsh(['list', '--name', ...all, which]);
  if (answer.kind !== 'done') return answer.message;
  return guestNames(answer.stdout);
}
