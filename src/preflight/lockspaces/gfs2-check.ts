/** Whether the nodes of this cluster can mount a GFS2, by what the tools of gfs2-utils say of its device. Pure. */
import { countJournals, readSuperblock, whyNotOurs } from '#src/agents/mapped/gfs2.ts';
import type { Finding, Wanted } from '../wanted.ts';
import type { Gfs2Use } from './use.ts';

export interface UsedGfs2 {
  readonly wanted: Wanted;
  readonly use: Gfs2Use;
  /** Name of the cluster. */
  readonly cluster: string;
}

/** Longest name of a file system in a lock table. */
const LONGEST_NAME = 30;

/** `told`: by `tunegfs2 -l`. */
export function tableFindings({ wanted, use, cluster }: UsedGfs2, told: string): readonly Finding[] {
  const { name, device, options } = use;
  const resource = { type: 'gfs2', name, attributes: { device, options } };
  const message = whyNotOurs({ resource, clusterName: cluster }, readSuperblock(told));
  return message === undefined ? [] : [{ wanted, severity: 'error', message }];
}

/** `told`: by `gfs2_edit -p journals`. Each GFS2 has a journal: without any it was not read. */
export function journalFindings({ wanted, use }: UsedGfs2, told: string): readonly Finding[] {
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
export function emptyFindings({ wanted, use, cluster }: UsedGfs2, words: string): readonly Finding[] {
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
