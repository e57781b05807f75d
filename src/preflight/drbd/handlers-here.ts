/** Looks whether Picket's programs are there that DRBD calls on this host. */
import type { AskPorts } from '../ask-host.ts';
import { firstProgram } from '../command-line.ts';
import { lookAtPaths } from '../paths-here.ts';
import { type Complaint, warning } from './complaint.ts';
import { valuesOf } from './definitions.ts';
import { HANDLERS } from './fencing-check.ts';
import type { UsedDefinition } from './resources-check.ts';

/** Never rejects. */
export async function handlerComplaints(
  ports: AskPorts,
  used: readonly UsedDefinition[],
): Promise<readonly Complaint[]> {
  const programs = used
    .flatMap(({ definition }) => HANDLERS.flatMap((handler) => valuesOf(definition, handler, '')))
    .flatMap((command) => firstProgram(command) ?? [])
    .filter((program) => program.includes('picket-drbd-'));
  const seen = await lookAtPaths(ports, programs);
  return [...seen].flatMap(([program, { is, elsewhere }]) => {
    const name = program.slice(program.lastIndexOf('/') + 1);
    const link = `ln -s /usr/lib/picket/bin/${name} ${program}`;
    if (is === 'missing')
      return [
        warning(
          `this host has no ${program}, which DRBD calls`,
          elsewhere === undefined ? link : `it is ${elsewhere}`,
        ),
      ];
    return is === 'file'
      ? [warning(`${program}, which DRBD calls, may not be executed`, `chmod +x ${program}`)]
      : [];
  });
}
