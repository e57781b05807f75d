/**
 * Runs the test daemons with the scheduling of packaging/picket.service: they have priority when the CPUs are busy, but their
 * children do not. Without root, they run with normal priority.
 */
import { spawnSync } from 'node:child_process';

const REAL_TIME = ['chrt', '--reset-on-fork', '--rr', '10'] as const;

/** A prefix for the command; empty if the kernel refuses the priority. */
export const AS_UNIT: readonly string[] =
  spawnSync(REAL_TIME[0], [...REAL_TIME.slice(1), 'true']).status === 0 ? REAL_TIME : [];
