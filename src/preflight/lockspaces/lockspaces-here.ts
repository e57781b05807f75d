/**
 * Looks whether this host can use what several nodes use under locks: GFS2, and volume groups of lvmlockd. Nothing here asks for a lock,
 * which might never come.
 */
import { type AskPorts, askAsRoot, tellAsRoot } from '../ask-host.ts';
import { lookAtPaths } from '../paths-here.ts';
import { unitStates } from '../unit-states.ts';
import type { Finding, Wanted } from '../wanted.ts';
import { emptyFindings, journalFindings, tableFindings, type UsedGfs2 } from './gfs2-check.ts';
import { LOCK_UNITS, leaderFindings, lvmlockdFindings, settingFindings } from './lock-managers-check.ts';

/** Most file systems that are looked at: each costs programs of its own. */
const MOST = 20;

/** Findings about the wanted lockspaces; groups-here.ts has those about the volume groups themselves. Never rejects. */
export async function lockspaceFindings(
  ports: AskPorts,
  all: readonly Wanted[],
): Promise<readonly Finding[]> {
  const wanted = all.flatMap((one) => (one.kind === 'lockspace' ? [one] : []));
  const [first] = wanted;
  if (first === undefined) return [];
  const mounted = wanted.flatMap((one) => {
    const { gfs2, cluster } = one.locks;
    return gfs2 === undefined ? [] : [{ wanted: one, use: gfs2, cluster }];
  });
  const group = wanted.find(({ locks }) => locks.group !== undefined);
  const [states, setting, ...ofFileSystems] = await Promise.all([
    unitStates(ports, LOCK_UNITS),
    group && askAsRoot(ports, 'lvmconfig', ['--type', 'full', 'global/use_lvmlockd']),
    missingTools(ports, mounted),
    ...mounted.slice(0, MOST).map((one) => lookAtGfs2(ports, one)),
  ]);
  return [
    ...(states === undefined ? [] : leaderFindings(first, states)),
    ...(states === undefined || group === undefined ? [] : lvmlockdFindings(group, states)),
    ...(setting === undefined || group === undefined ? [] : settingFindings(group, setting)),
    ...ofFileSystems.flat(),
  ];
}

async function missingTools(ports: AskPorts, [first]: readonly UsedGfs2[]): Promise<readonly Finding[]> {
  if (first === undefined) return [];
  const seen = await lookAtPaths(ports, ['tunegfs2']);
  if (seen.get('tunegfs2')?.is !== 'missing') return [];
  return [
    { wanted: first.wanted, message: 'this host has no gfs2-utils', hint: 'apt-get install gfs2-utils' },
  ];
}

async function lookAtGfs2(ports: AskPorts, used: UsedGfs2): Promise<readonly Finding[]> {
  const { device } = used.use;
  const told = await tellAsRoot(ports, 'tunegfs2', ['-l', device]);
  if (told === undefined) return [];
  if (told.code !== 0) return emptyFindings(used, told.stderr);
  // gfs2_edit opens the device for writing, which no Secondary of DRBD should see: tunegfs2 could not read one.
  const journals = await askAsRoot(ports, 'gfs2_edit', ['-p', 'journals', device]);
  return [...tableFindings(used, told.stdout), ...journalFindings(used, journals ?? '')];
}
