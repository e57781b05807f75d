/** Which guests libvirt of this host knows, and in what state: `guests-here`. Asks, and changes nothing. */
import type { Files } from '#src/host/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { type Virsh, type VirshPorts, virshAt } from '#src/libvirt/virsh.ts';
import { guardedConsoles } from './console-passwords.ts';
import type { HostGuest, HostGuests } from './guest-types.ts';

/** Most guests that are reported. */
const MOST_GUESTS = 500;
const AT_A_TIME = 4;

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
  for (let at = 0; at < Math.min(all.length, MOST_GUESTS); at += AT_A_TIME) {
    const some = all.slice(at, at + AT_A_TIME).map(async (name): Promise<readonly HostGuest[]> => {
      const isTransient = transient.includes(name);
      const dumped = await virsh(['dumpxml', ...(isTransient ? [] : ['--inactive']), '--domain', name]);
      // The guest is gone since it was listed.
      if (dumped.kind !== 'done') return [];
      const state = stateOf(name, { running, paused, off });
      const uuid = parseDomain(dumped.stdout)?.uuid ?? '';
      const about = { name, uuid, state, autostart: autostart.includes(name), transient: isTransient };
      const guarded = await guardedHere(virsh, name, dumped.stdout);
      return [
        { ...about, guarded, definition: dumped.stdout, runningCpu: await runningCpu(virsh, name, state) },
      ];
    });
    guests.push(...(await Promise.all(some)).flat());
  }
  return { problem: '', guests };
}

/** Consoles of the guest that have a password. The passwords themselves go nowhere. */
async function guardedHere(virsh: Virsh, name: string, definition: string): Promise<readonly string[]> {
  if (!definition.includes('<graphics')) return [];
  const dumped = await virsh(['dumpxml', '--inactive', '--security-info', '--domain', name]);
  return dumped.kind === 'done' ? guardedConsoles(dumped.stdout) : [];
}

/** The CPU of a guest as it runs; empty when it does not, or that can't be told. */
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
  if (answer.kind !== 'done') return answer.words;
  return answer.stdout.split('\n').filter((line) => line !== '');
}
