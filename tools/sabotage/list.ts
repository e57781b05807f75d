/** Every sabotage, in the order in which they are tried. */
import { ADVICE } from './advice.ts';
import { AGREEMENT } from './agreement.ts';
import { DISKS } from './disks.ts';
import { EVIDENCE } from './evidence.ts';
import { FENCING } from './fencing.ts';
import { HARM } from './harm.ts';
import { HEARING } from './hearing.ts';
import { LOCKS } from './locks.ts';
import { MIGRATIONS } from './migrations.ts';
import { OPERATORS } from './operators.ts';
import { ORDERS } from './orders.ts';
import { READINESS } from './readiness.ts';
import { REPORTS } from './reports.ts';
import type { Sabotage } from './sabotage.ts';
import { SEQUENCES } from './sequences.ts';
import { STATUS } from './status.ts';
import { STRAYS } from './strays.ts';
import { WAITING } from './waiting.ts';
import { WATCHDOGS } from './watchdogs.ts';
import { WITNESS } from './witness.ts';

export const SABOTAGES: readonly Sabotage[] = [
  ...FENCING,
  ...AGREEMENT,
  ...HEARING,
  ...ORDERS,
  ...REPORTS,
  ...STRAYS,
  ...MIGRATIONS,
  ...DISKS,
  ...LOCKS,
  ...OPERATORS,
  ...ADVICE,
  ...WAITING,
  ...WATCHDOGS,
  ...WITNESS,
  ...EVIDENCE,
  ...HARM,
  ...READINESS,
  ...STATUS,
  ...SEQUENCES,
];

/** Throws if no sabotage has this name. */
export function findSabotage(name: string): Sabotage {
  const found = SABOTAGES.find((sabotage) => sabotage.name === name);
  if (found === undefined) throw new Error(`unknown sabotage "${name}"`);
  return found;
}
