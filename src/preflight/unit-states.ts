/** Queries the state of systemd units on this host. */
import type { UnitFacts } from '#src/api/types/host-facts.ts';
import type { Clock, Files, Millis } from '#src/base/ports.ts';
import { type AskPorts, ask } from './ask-host.ts';

export type UnitProperties = Readonly<Record<string, string>>;

const UNIT = 'picket.service';

export function isEnabled(state: UnitProperties | undefined): boolean {
  return /^enabled/.test(state?.['UnitFileState'] ?? '');
}

/** Parses `name=value` lines. A property that is repeated, such as ExecStart, gets one line for each value. */
export function propertiesOf(paragraph = ''): UnitProperties {
  const afterName = (line: string): string => line.slice(line.indexOf('=') + 1).trim();
  const byName = Map.groupBy(paragraph.split('\n'), (line) => line.replace(/=.*/, ''));
  return Object.fromEntries([...byName].map(([name, lines]) => [name, lines.map(afterName).join('\n')]));
}

/** Returns the state of picketd's own unit, if it is installed. */
export async function ownUnit(
  ports: AskPorts & { readonly clock: Pick<Clock, 'wall'>; readonly files: Pick<Files, 'read'> },
): Promise<UnitFacts | undefined> {
  const { clock, files } = ports;
  const properties = 'LoadState,ActiveState,UnitFileState,NRestarts,StateChangeTimestampMonotonic';
  const output = propertiesOf(await ask(ports, 'systemctl', ['show', `--property=${properties}`, UNIT]));
  if (output['LoadState'] !== 'loaded') return undefined;
  const uptime = await files.read('/proc/uptime').catch(() => undefined);
  const upFor: Millis = Number.parseFloat(new TextDecoder().decode(uptime)) * 1_000;
  const changed: Millis = Number(output['StateChangeTimestampMonotonic']) / 1_000;
  const since = Math.round(clock.wall() - upFor + changed);
  return {
    state: output['ActiveState'] ?? '',
    atBoot: isEnabled(output),
    restarts: Number(output['NRestarts'] ?? 0) || 0,
    since: changed > 0 && Number.isFinite(since) ? since : null,
  };
}
