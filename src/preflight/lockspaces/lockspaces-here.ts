/**
 * Looks whether this host can use what several nodes use under locks: GFS2, and volume groups of lvmlockd. Nothing here asks for a lock,
 * which might never come.
 */

import { countJournals, readSuperblock, whyNotOurs } from '#src/agents/mapped/gfs2.ts';
import { type AskPorts, askAsRoot, tellAsRoot } from '#src/preflight/ask-host.ts';
import { lookAtPaths } from '#src/preflight/paths-here.ts';
import {
  isActive,
  isEnabled,
  systemctl,
  type UnitProperties,
  unitStates,
} from '#src/preflight/unit-states.ts';
import type { Finding, Wanted } from '#src/preflight/wanted.ts';
import type { Gfs2Use } from './use.ts';

/** Most file systems that are looked at: each costs programs of its own. */
const MOST = 20;

interface UsedGfs2 {
  readonly wanted: Wanted;
  readonly use: Gfs2Use;
  readonly cluster: string;
}

/** Longest name of a file system in a lock table. */
const LONGEST_NAME = 30;

type States = ReadonlyMap<string, UnitProperties>;

/** In the order in which they are stopped. */
const LEADERS = ['dlm', 'corosync'];
const LVMLOCKD = 'lvmlockd.service';

/** Names of the units that matter. */
const LOCK_UNITS: readonly string[] = [...LEADERS.map(unitOf), LVMLOCKD];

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

// Whether the nodes of this cluster can mount a GFS2, by what the tools of gfs2-utils say of its device.

/** `told`: by `tunegfs2 -l`. */
function tableFindings({ wanted, use, cluster }: UsedGfs2, told: string): readonly Finding[] {
  const { name, device, options } = use;
  const resource = { type: 'gfs2', name, attributes: { device, options } };
  const message = whyNotOurs({ resource, clusterName: cluster }, readSuperblock(told));
  return message === undefined ? [] : [{ wanted, severity: 'error', message }];
}

/** `told`: by `gfs2_edit -p journals`. Each GFS2 has a journal: without any it was not read. */
function journalFindings({ wanted, use }: UsedGfs2, told: string): readonly Finding[] {
  const { device, mountpoint, nodes } = use;
  const count = countJournals(told);
  if (count === 0 || count >= nodes) return [];
  const journals = `${count} journal${count === 1 ? '' : 's'}`;
  return [
    {
      wanted,
      message: `the GFS2 on ${device} has ${journals}, but ${nodes} nodes may mount it, each with its own`,
      hint: `gfs2_jadd -j ${nodes - count} ${mountpoint}, on a node that has it mounted`,
    },
  ];
}

/** `words`: of a tunegfs2 that failed. Nothing is said of a device that is not there, or can't be read. */
function emptyFindings({ wanted, use, cluster }: UsedGfs2, words: string): readonly Finding[] {
  if (!words.includes('does not contain a GFS')) return [];
  const { name, device, nodes } = use;
  const table = `${cluster}:${name.replaceAll(/[^A-Za-z0-9_-]/g, '-').slice(0, LONGEST_NAME)}`;
  return [
    {
      wanted,
      message: `there is no GFS2 on ${device}`,
      hint: `mkfs.gfs2 -p lock_dlm -t ${table} -j ${nodes} ${device}, which destroys what is there`,
    },
  ];
}

// Who leads the kernel's lock manager beside Picket, and whether LVM asks it for locks.

function leaderFindings(wanted: Wanted, states: States): readonly Finding[] {
  const found = LEADERS.filter((name) => {
    const state = states.get(unitOf(name));
    return isActive(state) || isEnabled(state);
  });
  if (found.length === 0) return [];
  const why = found.includes('dlm')
    ? "the kernel's lock manager is left to dlm_controld, and Picket can't lead it"
    : 'what stands on it may lead the lock manager, too';
  return [
    {
      wanted,
      message: `this host starts ${found.map(unitOf).join(' and ')}: ${why}`,
      ...systemctl(['disable', ...found], ', then a reboot of each node'),
    },
  ];
}

/** The resource starts lvmlockd itself, if it can be started. */
function lvmlockdFindings(wanted: Wanted, states: States): readonly Finding[] {
  const state = states.get(LVMLOCKD);
  const load = state?.['LoadState'];
  if (load === 'not-found')
    return [{ wanted, message: 'this host has no lvmlockd', hint: 'apt-get install lvm2-lockd' }];
  if (load !== 'masked') return [];
  return [{ wanted, message: `${LVMLOCKD} is masked on this host`, ...systemctl(['unmask', 'lvmlockd']) }];
}

/** `told`: by `lvmconfig --type full global/use_lvmlockd`. */
function settingFindings(wanted: Wanted, told: string): readonly Finding[] {
  if (!/^\s*use_lvmlockd=0/m.test(told)) return [];
  return [
    {
      wanted,
      message: 'LVM of this host does not ask lvmlockd for locks (use_lvmlockd is 0)',
      hint: "echo 'global/use_lvmlockd = 1' >> /etc/lvm/lvmlocal.conf",
    },
  ];
}

function unitOf(name: string): string {
  return `${name}.service`;
}
