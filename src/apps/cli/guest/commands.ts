/** `picket guest list|add` and `picket doctor GUEST`: the guests on all nodes, and where they can run. */
import type { ControlClient } from '#src/api/client.ts';
import type { GuestReport, GuestsResult } from '#src/api/types/guest-results.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { Palette } from '#src/views/columns.ts';
import { CliError } from '../shared/run.ts';
import { type CliCommand, IF_NEEDED, subcommand, withClient } from '../shared/subcommand.ts';
import {
  headings,
  type OutputOptions,
  palette,
  print,
  printError,
  printJson,
  tableText,
} from '../shared/terminal.ts';
import { guestAddCommand } from './add.ts';
import { findingLines, linesOf, usableNodes } from './findings.ts';

export function declareGuest(program: CliCommand): CliCommand {
  const guest = program
    .command('guest')
    .description('manage guests: create, import, edit, console, snapshot, backup and restore')
    .example('guest add web0');

  subcommand(guest, 'list', 'list all guests, whether they are managed, and where they run or can run')
    .example('guest list')
    .run(list);
  subcommand(guest, 'add [name...]', 'add existing libvirt guests to the cluster, after checking all nodes')
    .example('guest add web0 --domain prefer_n01')
    .option('--all', 'add every running guest that is not managed yet')
    .option('--domain <name>', 'failover domain of the guest')
    .option('--disk-drbd <resource...>', "DRBD resources that hold the guest's disks")
    .option('--alive <check>', 'liveness check: agent, tcp:ADDRESS:PORT or ping:ADDRESS')
    .option('--set <name=value...>', 'set other <vm> attributes, such as migrate_transport=tls')
    .option('--dry-run', 'show the change without applying it')
    .option(...IF_NEEDED)
    .option('--force', 'ignore failed checks')
    .option('-y, --yes', 'do not ask for confirmation')
    .handle(async (names, options, command) => {
      const [name, second] = names;
      if (options.all === true && name !== undefined)
        command.error('error: --all cannot be combined with names');
      if (options.all !== true && name === undefined)
        command.error("error: missing required argument 'name'");
      if (name !== undefined && second === undefined)
        return withClient(command, (client) => guestAddCommand(client, name, options));
      const { addSeveralGuests } = await import('./add-several.ts');
      return withClient(command, (client) => addSeveralGuests(client, names, options));
    });
  subcommand(guest, 'show <name>', 'print the libvirt XML that the cluster has stored for a guest')
    .example('guest show web0')
    .runLazily(async () => (await import('./edit.ts')).guestShowCommand);
  subcommand(guest, 'edit <name>', 'edit the libvirt XML of a guest, from any node')
    .example('guest edit web0')
    .option(
      '--file <file>',
      'read the new definition from a file (- for standard input) instead of an editor',
    )
    .option('--expect <digest>', 'refuse the file unless the stored definition still has this SHA-256 digest')
    .option('--skip-validate', "do not validate the XML against libvirt's schema")
    .option('--force', 'store the definition even if a node cannot start the guest with it')
    .confirmable()
    .runLazily(async () => (await import('./edit.ts')).guestEditCommand);
  subcommand(
    guest,
    'accept-devices <name> <node>',
    'allow a guest to use the disks and devices that differ on a node',
  )
    .example('guest accept-devices web0 n02')
    .option(
      '--interchangeable',
      'also allow a return to the previous devices, as for a swap disk on each host',
    )
    .confirmable('show the differences without accepting them')
    .runLazily(async () => (await import('./accept-devices.ts')).acceptDevicesCommand);
  guest
    .command('console <name>')
    .description("open a guest's serial console from any node; Ctrl+] closes it")
    .option('--graphical', 'print the virt-viewer command for a workstation instead')
    .option('--force', 'disconnect another session that uses the console')
    .example('guest console web0')
    .runLazily(async () => (await import('./console.ts')).guestConsoleCommand);
  subcommand(
    guest,
    'end-schedule <target>',
    'stop expecting scheduled backups to a target, after you have disabled your own timer',
  )
    .example('guest end-schedule /mnt/backup')
    .run(endSchedule);
  guest
    .command('may-start <name>', { hidden: true })
    .description('exit with 0 if the guest may start on this node now (used by the libvirt hook)')
    .option('--coming', 'the guest is arriving by live migration')
    .option('--wait', 'retry while picketd does not respond')
    .runLazily(async () => (await import('../hook-commands.ts')).mayStart);
  guest
    .command('claim-disks <name> <list>', { hidden: true })
    .description("exit with 0 if the guest's disks have no other user (used by the libvirt hook)")
    .runLazily(async () => (await import('../hook-commands.ts')).claimDisks);
  subcommand(program, 'doctor [guest...]', 'check all nodes or specific guests, and suggest fixes')
    .example('doctor')
    .run(async (client, names, options) => {
      if (names.length > 0) return doctor(client, names, options);
      return (await import('../doctor/command.ts')).doctorCommand(client, options);
    });
  return guest;
}

async function endSchedule(client: ControlClient, target: string, { json }: OutputOptions): Promise<number> {
  const result = await client.backups.endSchedule(target);
  if (json === true) print(JSON.stringify(result, null, 2));
  else if (result.code === 'SUCCESS') print(oneLine(result.message));
  else throw new CliError(result.message);
  return result.code === 'SUCCESS' ? 0 : 1;
}

async function list(client: ControlClient, { json }: OutputOptions): Promise<number> {
  // Only the JSON shows whether a guest can migrate.
  const found = await client.guests.look([], json === true);
  const failed = found.nodes.filter(({ problem }) => problem !== '');
  if (json === true) return printJson(found, failed.length === 0);
  for (const { node, problem } of failed) printError(oneLine(`${node}: ${problem}`));
  print(guestTable(found.guests));
  return failed.length === 0 ? 0 : 1;
}

/** Returns exit code 0 if the guests have no errors on any node. */
async function doctor(
  client: ControlClient,
  names: readonly string[],
  { json }: OutputOptions,
): Promise<number> {
  const found = await client.guests.look(names);
  const { guests } = found;
  const isHealthy = guests.every(({ findings, nodes }) =>
    [...findings, ...nodes.flatMap((node) => node.findings)].every(({ severity }) => severity !== 'error'),
  );
  if (json === true) printJson({ ok: isHealthy, nodes: found.nodes, guests });
  else for (const line of doctorLines(found.nodes, guests, palette())) print(line);
  return isHealthy ? 0 : 1;
}

function guestTable(guests: readonly GuestReport[]): string {
  const rows = guests.map((guest) => {
    const up = guest.on.filter(({ state }) => state !== 'off');
    const runs = up.map(({ node, state }) => (state === 'running' ? node : `${node} (${state})`));
    return [
      guest.name,
      guest.service ?? '-',
      { text: runs.join(', ') || '-', ...(up.length > 1 && { paint: palette().bad }) },
      guest.on.map(({ node }) => node).join(', ') || '-',
      usableNodes(guest),
    ];
  });
  return tableText([headings('Guest', 'Service', 'Running on', 'Defined on', 'Can run on'), ...rows]);
}

function doctorLines(
  nodes: GuestsResult['nodes'],
  guests: readonly GuestReport[],
  colors: Palette,
): readonly string[] {
  const none = guests.length === 0 ? ['no guests are managed. To add one, run: picket guest add NAME'] : [];
  return [
    ...nodes.flatMap(({ node, problem, findings }) => [
      ...(problem === '' ? [] : [`${node}: ${colors.bad(oneLine(problem))}`]),
      ...(findings.length === 0 ? [] : [`${node}:`, ...findings.flatMap((one) => linesOf(one, colors))]),
    ]),
    ...none,
    ...guests.flatMap((guest) => [
      `${colors.heading(guest.name)} (${guest.service ?? 'not managed'})`,
      ...findingLines(guest, colors),
    ]),
  ];
}
