/** Takes a unit out of systemd's hands on all nodes, so that Picket alone starts it. */

import { PATH_LINE } from '#src/apps/setup/look.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { HostError, type Millis, type Shell } from '#src/host/ports.ts';
import type { OpenShell } from './hosts.ts';

/** A unit on a node, as systemd there has it. */
export interface UnitThere {
  readonly node: string;
  readonly shell: Shell;
  /** Units that systemd starts at boot, or that run. */
  readonly busy: readonly string[];
}

export interface UnitSurvey {
  readonly there: readonly UnitThere[];
  /** Nodes that were not reached, with the reason. */
  readonly unknown: readonly (readonly [node: string, why: string])[];
}

const WITHIN: Millis = 30_000;
const STOP_WITHIN: Millis = 120_000;

/** What systemd starts the unit with, besides itself: Debian's postgresql.service starts all its clusters. */
function unitsOf(unit: string): readonly string[] {
  return /^postgresql@/.test(unit) ? ['postgresql.service', `${unit}.service`] : [`${unit}.service`];
}

export async function surveyUnit(
  unit: string,
  { nodes }: Pick<ClusterConfig, 'nodes'>,
  hostname: string,
  open: OpenShell,
): Promise<UnitSurvey> {
  const there: UnitThere[] = [];
  const unknown: (readonly [string, string])[] = [];
  const names = unitsOf(unit);
  const properties = '--property=Id,ActiveState,UnitFileState';
  const lines = names.map(
    (name) => `${commandLine({ command: ['systemctl', 'show', properties, '--', name] })}; echo`,
  );
  for (const { name: node, addresses } of nodes) {
    const shell = open(isSameHost(node, hostname) ? undefined : addresses[0]?.ip);
    try {
      const { stdout } = await shell.run(`${PATH_LINE}${lines.join('\n')}`, WITHIN);
      const told = stdout.trim().split(/\n\n+/);
      const busy = names.filter((_, index) =>
        /^(?:ActiveState=(?:active|activating|reloading)|UnitFileState=enabled)$/m.test(told[index] ?? ''),
      );
      there.push({ node, shell, busy });
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      unknown.push([node, error.message]);
    }
  }
  return { there, unknown };
}

/** Stops the units there, and keeps systemd from starting them. Resolves with the reason when that failed. */
export async function takeOver({ node, shell, busy }: UnitThere): Promise<string | undefined> {
  const line = `${PATH_LINE}${commandLine({ command: ['systemctl', 'disable', '--now', ...busy] })} 2>&1`;
  const { code, stdout } = await shell.run(line, STOP_WITHIN);
  return code === 0 ? undefined : `${node}: ${stdout.trim().split('\n').at(-1) ?? ''}`;
}
