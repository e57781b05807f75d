/** `picket standby|reboot|drill|online|lock|unlock|maintenance`: directives for a whole node or the whole cluster. */
import type { ControlClient } from '#src/api/client.ts';
import type { RestrictCommand } from '#src/api/types/commands.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { report } from '../services/command.ts';
import { nodeAsNamed } from '../shared/given-node.ts';
import { withProgress } from '../shared/progress.ts';
import { type CliCommand, subcommand } from '../shared/subcommand.ts';
import type { OutputOptions } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';

interface StandbyOptions extends OutputOptions {
  readonly wait?: boolean;
  readonly stop?: boolean;
  readonly dryRun?: boolean;
}

const STAY = 'do not migrate the guests back';

export function declareRestrict(program: CliCommand): void {
  subcommand(program, 'standby <node>', 'move all services off a node and keep them off')
    .example('standby node2 --wait')
    .option('-w, --wait', 'wait for the services to start elsewhere, and fail if one does not')
    .option('--stop', 'stop services that no other node can run or start')
    .option('--dry-run', 'show what would happen, and change nothing')
    .option('-q, --quiet', 'do not show progress')
    .run(standby);

  subcommand(program, 'reboot [node]', 'move all services off a node, reboot it, and wait for it to rejoin')
    .example('reboot node2')
    .option('--all', 'reboot all nodes, one at a time, and stop at the first problem')
    .option('--cancel', 'cancel --all after the current node, or dismiss its failure')
    .option('--dry-run', 'show what would happen, and change nothing')
    .option('-y, --yes', 'do not ask for confirmation with --all')
    .option('--no-wait', 'return immediately while the reboot continues')
    .option('--stop', 'stop services that no other node can run or start (otherwise they prevent the reboot)')
    .option('--force', 'continue even if a running guest has the only copy of a deleted image')
    .option('--stay', STAY)
    .option(
      '--timeout <time>',
      'time limit, such as 45min; for each step with --all (default: 30min plus migrations)',
    )
    .option('-q, --quiet', 'do not show progress')
    .runLazily(async () => (await import('./planned-reboots.ts')).anyReboot);

  subcommand(program, 'drill <node>', 'test fencing: drain a node, then power it off and on')
    .example('drill node2 --dry-run')
    .option('--watchdog', 'test that the hardware watchdog resets the node, instead of powering it off')
    .confirmable('check the fence devices and show what would happen')
    .option('--allow-restart', 'restart services that cannot migrate live on another node')
    .option('--stay', STAY)
    .option('--no-wait', 'return immediately while the drill continues')
    .option('--timeout <time>', 'time limit for each step, such as 45min (default: 30min plus migrations)')
    .option('-q, --quiet', 'do not show progress')
    .runLazily(async () => (await import('./planned-reboots.ts')).drillCommand);

  subcommand(program, 'online <node>', 'end standby, or admit a node that was fenced too often')
    .example('online node2')
    .alias('unstandby')
    .option('--stay', STAY)
    .run(async (client, wanted, options) => {
      const node = await nodeAsNamed(client, wanted);
      return sendDirective(client, { verb: 'online', node, ...(options.stay && { stay: true }) }, options);
    });

  for (const [verb, summary] of [
    ['lock', 'prevent services from starting until unlock'],
    ['unlock', 'end the lock and start the waiting services'],
  ] as const) {
    subcommand(program, verb, summary)
      .example(verb)
      .run((client, options) => sendDirective(client, { verb }, options));
  }

  subcommand(program, 'maintenance', 'stop (on) or resume (off) managing all services')
    .example('maintenance on')
    .choiceArgument('<state>', ['on', 'off'])
    .run((client, state, options) => sendDirective(client, { verb: `maintenance-${state}` }, options));
}

async function sendDirective(
  client: ControlClient,
  command: RestrictCommand,
  { json }: OutputOptions,
): Promise<number> {
  const subject = command.node ?? 'cluster';
  return report(await client.restrict({ ...command, who: user() }), subject, command.verb, json === true);
}

async function standby(
  client: ControlClient,
  wanted: string,
  { json, quiet, wait = false, stop = false, dryRun }: StandbyOptions,
): Promise<number> {
  const node = await nodeAsNamed(client, wanted);
  if (dryRun === true) {
    const { reportMovePlan } = await import('../services/move-plans.ts');
    return reportMovePlan(await client.plans.standby({ node, stop }), json === true);
  }
  const request = (): ReturnType<ControlClient['restrict']> =>
    client.restrict({ verb: 'standby', node, who: user(), wait, stop });
  const concerns = (event: ClusterEvent): boolean => event.service !== undefined || event.node === node;
  const result = await withProgress(client, concerns, request, { isSilent: json || quiet || !wait });
  return report(result, node, 'standby', json === true);
}
