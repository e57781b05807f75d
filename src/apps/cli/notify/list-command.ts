/** `picket notify list`. */
import type { ControlClient } from '#src/api/client.ts';
import { formatDuration } from '#src/base/duration.ts';
import { shownDestination } from '#src/config/alert-targets.ts';
import { targetsOf } from '#src/config/alerts.ts';
import type { AlertTarget, ClusterConfig, PingTarget } from '#src/config/model.ts';
import { currentConfig } from '../setup/change.ts';
import { CliError } from '../shared/run.ts';
import { headings, type OutputOptions, print, printJson, tableText } from '../shared/terminal.ts';

export const NO_TARGETS = 'no alerts are configured. To add a target, run: picket notify add';

export async function notifyListCommand(client: ControlClient, { json }: OutputOptions): Promise<number> {
  const targets = targetsOf((await currentConfig(client)).config);
  if (json === true) return printJson({ targets: targets.map(fieldsOf) });
  const rows = targets.map((one) => [one.name, one.kind, shownDestination(one), schedule(one)]);
  print(
    rows.length === 0 ? NO_TARGETS : tableText([headings('Name', 'Kind', 'Destination', 'Sends'), ...rows]),
  );
  return 0;
}

/** Throws CliError if there is no target with this name. */
export function requireTarget(config: ClusterConfig, name: string): void {
  const names = targetsOf(config).map((target) => target.name);
  if (names.length === 0) throw new CliError(NO_TARGETS);
  if (!names.includes(name)) throw new CliError(`unknown target ${name}. Choose from: ${names.join(' ')}`);
}

function schedule(target: AlertTarget | PingTarget): string {
  if (target.kind === 'ping') return `a ping every ${formatDuration(target.interval)}`;
  const reminders = target.remind === 0 ? 'no reminders' : `reminders every ${formatDuration(target.remind)}`;
  return `${target.severity === 'critical' ? 'critical' : 'all'} alerts, ${reminders}`;
}

function fieldsOf(target: AlertTarget | PingTarget): object {
  const settings =
    target.kind === 'ping'
      ? { interval: target.interval }
      : { severity: target.severity, remind: target.remind };
  return { name: target.name, kind: target.kind, destination: shownDestination(target), ...settings };
}
