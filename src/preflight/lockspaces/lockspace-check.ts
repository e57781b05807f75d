/**
 * Checks whether this host can use GFS2 file systems and lvmlockd volume groups. No check takes a lock, because that
 * could block indefinitely.
 */

import { countJournals, readSuperblock, whyNotOurs } from '#src/agents/mapped/gfs2.ts';
import { installCommand } from '#src/conditions/packages.ts';
import { type AskPorts, askAsRoot } from '#src/preflight/ask-host.ts';
import { inspectPaths } from '#src/preflight/paths.ts';
import type { Requirement, UnmetRequirement } from '#src/preflight/requirements.ts';
import { isEnabled, type UnitProperties } from '#src/preflight/unit-states.ts';
import { askDistribution, runAsRoot } from '../ask-outcome.ts';
import { isActive, systemctl, unitStates } from '../other-units.ts';
import type { Gfs2Use } from './use.ts';

/** Maximum number of file systems to check, because each one requires its own processes. */
const MAX_FILE_SYSTEMS = 20;

interface UsedGfs2 {
  readonly wanted: Requirement;
  readonly use: Gfs2Use;
  readonly cluster: string;
}

/** Longest name of a file system in a lock table. */
const LONGEST_NAME = 30;

type States = ReadonlyMap<string, UnitProperties>;

/** Daemons that would compete with Picket for control of DLM, in the order in which they must be stopped. */
const LEADERS = ['dlm', 'corosync'];
const LVMLOCKD = 'lvmlockd.service';

const LOCK_UNITS: readonly string[] = [...LEADERS.map(unitOf), LVMLOCKD];

/** Checks the required lockspaces. volume-groups.ts checks the volume groups themselves. Never rejects. */
export async function lockspaceFindings(
  ports: AskPorts,
  wanted: readonly Extract<Requirement, { kind: 'lockspace' }>[],
): Promise<readonly UnmetRequirement[]> {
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
    ...mounted.slice(0, MAX_FILE_SYSTEMS).map((one) => checkGfs2(ports, one)),
  ]);
  return [
    ...(states === undefined ? [] : leaderFindings(first, states)),
    ...(states === undefined || group === undefined ? [] : await lvmlockdFindings(ports, group, states)),
    ...(setting === undefined || group === undefined ? [] : settingFindings(group, setting)),
    ...ofFileSystems.flat(),
  ];
}

async function missingTools(
  ports: AskPorts,
  [first]: readonly UsedGfs2[],
): Promise<readonly UnmetRequirement[]> {
  if (first === undefined) return [];
  const seen = await inspectPaths(ports, ['tunegfs2']);
  if (seen.get('tunegfs2')?.is !== 'missing') return [];
  return [
    {
      wanted: first.wanted,
      message: 'gfs2-utils is not installed on this host',
      hint: installCommand(await askDistribution(ports), 'gfs2-utils'),
    },
  ];
}

async function checkGfs2(ports: AskPorts, used: UsedGfs2): Promise<readonly UnmetRequirement[]> {
  const { device } = used.use;
  const output = await runAsRoot(ports, 'tunegfs2', ['-l', device]);
  if (output === undefined) return [];
  if (output.code !== 0) return emptyFindings(used, output.stderr);
  // gfs2_edit opens the device for writing, which must not happen on a DRBD Secondary. This line is not reached on a
  // Secondary, because tunegfs2 fails there.
  const journals = await askAsRoot(ports, 'gfs2_edit', ['-p', 'journals', device]);
  return [...tableFindings(used, output.stdout), ...journalFindings(used, journals ?? '')];
}

// The following checks use the output of gfs2-utils to determine whether this cluster's nodes can mount a device.

/** Checks the output of `tunegfs2 -l`. */
function tableFindings({ wanted, use, cluster }: UsedGfs2, output: string): readonly UnmetRequirement[] {
  const { name, device, options } = use;
  const resource = { type: 'gfs2', name, attributes: { device, options } };
  const message = whyNotOurs({ resource, clusterName: cluster }, readSuperblock(output));
  return message === undefined ? [] : [{ wanted, severity: 'error', message }];
}

/** Checks the output of `gfs2_edit -p journals`. GFS2 always has a journal, so a count of 0 means a failed read. */
function journalFindings({ wanted, use }: UsedGfs2, output: string): readonly UnmetRequirement[] {
  const { device, mountpoint, nodes } = use;
  const count = countJournals(output);
  if (count === 0 || count >= nodes) return [];
  const journals = `${count} journal${count === 1 ? '' : 's'}`;
  return [
    {
      wanted,
      message: `the GFS2 file system on ${device} has ${journals}, but ${nodes} nodes may mount it and each needs its own`,
      hint: `gfs2_jadd -j ${nodes - count} ${mountpoint}, on a node that has it mounted`,
    },
  ];
}

/** Checks the error output of tunegfs2. A missing or unreadable device is not reported here. */
function emptyFindings({ wanted, use, cluster }: UsedGfs2, stderr: string): readonly UnmetRequirement[] {
  if (!stderr.includes('does not contain a GFS')) return [];
  const { name, device, nodes } = use;
  const table = `${cluster}:${name.replaceAll(/[^A-Za-z0-9_-]/g, '-').slice(0, LONGEST_NAME)}`;
  return [
    {
      wanted,
      message: `${device} does not contain a GFS2 file system`,
      hint: `mkfs.gfs2 -p lock_dlm -t ${table} -j ${nodes} ${device}, which destroys all data on the device`,
    },
  ];
}

// The following checks detect other daemons that control DLM, and verify that LVM uses it.

function leaderFindings(wanted: Requirement, states: States): readonly UnmetRequirement[] {
  const found = LEADERS.filter((name) => {
    const state = states.get(unitOf(name));
    return isActive(state) || isEnabled(state);
  });
  if (found.length === 0) return [];
  const why = found.includes('dlm')
    ? "dlm_controld controls the kernel's lock manager, so Picket cannot control it"
    : 'software that uses Corosync may also try to control the lock manager';
  return [
    {
      wanted,
      message: `this host starts ${found.map(unitOf).join(' and ')}: ${why}`,
      ...systemctl(['disable', ...found], ', then reboot each node'),
    },
  ];
}

/** The resource starts lvmlockd itself, so the unit only has to be startable. */
async function lvmlockdFindings(
  ports: AskPorts,
  wanted: Requirement,
  states: States,
): Promise<readonly UnmetRequirement[]> {
  const state = states.get(LVMLOCKD);
  const load = state?.['LoadState'];
  if (load === 'not-found')
    return [
      {
        wanted,
        message: 'lvmlockd is not installed on this host',
        hint: installCommand(await askDistribution(ports), 'lvm2-lockd'),
      },
    ];
  if (load !== 'masked') return [];
  return [{ wanted, message: `${LVMLOCKD} is masked on this host`, ...systemctl(['unmask', 'lvmlockd']) }];
}

/** Checks the output of `lvmconfig --type full global/use_lvmlockd`. */
function settingFindings(wanted: Requirement, output: string): readonly UnmetRequirement[] {
  if (!/^\s*use_lvmlockd=0/m.test(output)) return [];
  return [
    {
      wanted,
      message: 'LVM on this host does not use lvmlockd (use_lvmlockd is 0)',
      hint: "echo 'global/use_lvmlockd = 1' >> /etc/lvm/lvmlocal.conf",
    },
  ];
}

function unitOf(name: string): string {
  return `${name}.service`;
}
