/** Whether LVM of this host knows the wanted volume groups, active or not, and whether they have the locks that they need. */
import { suggestion } from '#src/config/suggest.ts';
import { type AskPorts, askAsRoot } from './ask-host.ts';
import { lockFindings, readGroups } from './lockspaces/group-check.ts';
import type { Finding, Wanted } from './wanted.ts';

/** Without --nolocking it would wait for locks of shared groups. */
const LOOK = ['--nolocking', '--readonly', '--foreign', '--shared', '--noheadings'];

/** Foreign and shared groups count as present: this host may activate them. Never rejects. */
export async function groupFindings(ports: AskPorts, all: readonly Wanted[]): Promise<readonly Finding[]> {
  const wanted = all.flatMap((one) => (one.kind === 'group' ? [{ one, name: one.name }] : []));
  const args = [...LOOK, '-o', 'vg_name,vg_lock_type,vg_lock_args'];
  const told = wanted.length === 0 ? undefined : await askAsRoot(ports, 'vgs', args);
  if (told === undefined) return [];
  const here = readGroups(told);
  const known = here.map(({ name }) => name);
  const missing = wanted
    .filter(({ name }) => !known.includes(name))
    .map(({ one, name }) => ({
      wanted: one,
      message: `this host sees no volume group "${name}"`,
      hint: suggestion(name, known) ?? 'vgs does not show it',
    }));
  const locked = all.flatMap((one) => {
    const group = one.kind === 'lockspace' ? here.find(({ name }) => name === one.locks.group) : undefined;
    return one.kind !== 'lockspace' || group === undefined ? [] : lockFindings(one, group, one.locks.cluster);
  });
  return [...missing, ...locked];
}
