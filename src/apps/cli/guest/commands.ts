/** `picket guest list|add` and `picket doctor GUEST`: the guests on all nodes, and where they can run. */
import type { Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';
import type { GuestReport } from '#src/api/types/guest-checks.ts';
import type { GuestsResult } from '#src/api/types/guest-results.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { type Cell, columns, type Palette } from '#src/views/columns.ts';
import { CliError } from '../shared/run.ts';
import { type End, IF_NEEDED, subcommand } from '../shared/subcommand.ts';
import { palette, print, printError, width } from '../shared/terminal.ts';
import { type GuestAddOptions, guestAddCommand } from './add.ts';
import { findingLines, linesOf, usableNodes } from './findings.ts';

export function declareGuest(program: Command, end: End): void {
  const guest = program
    .command('guest')
    .description('manage guests: create, import, edit, console, snapshot, backup and restore')
    .addHelpText('after', '\nExample:\n  picket guest add web0');

  subcommand(
    guest,
    'list',
    'list all guests, whether they are managed, and where they run or can run',
    'guest list',
  ).action((options: { readonly json?: boolean }, command: Command) =>
    end(command, (client) => list(client, options)),
  );
  subcommand(
    guest,
    'add [name...]',
    'add existing libvirt guests to the cluster, after checking all nodes',
    'guest add web0 --domain prefer_n01',
  )
    .option('--all', 'add every running guest that is not managed yet')
    .option('--domain <name>', 'failover domain of the guest')
    .option('--disk-drbd <resource...>', "DRBD resources that hold the guest's disks")
    .option('--alive <check>', 'liveness check: agent, tcp:ADDRESS:PORT or ping:ADDRESS')
    .option('--set <name=value...>', 'set other <vm> attributes, such as migrate_transport=tls')
    .option('--dry-run', 'show the change without applying it')
    .option(...IF_NEEDED)
    .option('--force', 'ignore failed checks')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (names: readonly string[], options: GuestAddOptions, command: Command) => {
      const [name, second] = names;
      if (options.all === true && name !== undefined)
        command.error('error: --all cannot be combined with names');
      if (options.all !== true && name === undefined)
        command.error("error: missing required argument 'name'");
      if (name !== undefined && second === undefined)
        return end(command, (client) => guestAddCommand(client, name, options));
      const { addSeveralGuests } = await import('./add-several.ts');
      await end(command, (client) => addSeveralGuests(client, names, options));
    });
  subcommand(
    guest,
    'show <name>',
    'print the libvirt XML that the cluster has stored for a guest',
    'guest show web0',
  ).action(async (name: string, _options: unknown, command: Command) => {
    const { guestShowCommand } = await import('./edit.ts');
    await end(command, (client) => guestShowCommand(client, name, command.opts()));
  });
  subcommand(guest, 'edit <name>', 'edit the libvirt XML of a guest, from any node', 'guest edit web0')
    .option(
      '--file <file>',
      'read the new definition from a file (- for standard input) instead of an editor',
    )
    .option('--expect <digest>', 'refuse the file unless the stored definition still has this SHA-256 digest')
    .option('--skip-validate', "do not validate the XML against libvirt's schema")
    .option('--force', 'store the definition even if a node cannot start the guest with it')
    .option('--dry-run', 'show the change without applying it')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (name: string, _options: unknown, command: Command) => {
      const { guestEditCommand } = await import('./edit.ts');
      await end(command, (client) => guestEditCommand(client, name, command.opts()));
    });
  subcommand(
    guest,
    'accept-devices <name> <node>',
    'allow a guest to use the disks and devices that differ on a node',
    'guest accept-devices web0 n02',
  )
    .option(
      '--interchangeable',
      'also allow a return to the previous devices, as for a swap disk on each host',
    )
    .option('--dry-run', 'show the differences without accepting them')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (name: string, node: string, _options: unknown, command: Command) => {
      const { acceptDevicesCommand } = await import('./accept-devices.ts');
      await end(command, (client) => acceptDevicesCommand(client, name, node, command.opts()));
    });
  guest
    .command('console <name>')
    .description("open a guest's serial console from any node; Ctrl+] closes it")
    .option('--graphical', 'print the virt-viewer command for a workstation instead')
    .option('--force', 'disconnect another session that uses the console')
    .addHelpText('after', '\nExample:\n  picket guest console web0')
    .action(async (name: string, _options: unknown, command: Command) => {
      const { guestConsoleCommand } = await import('./console.ts');
      await end(command, (client) => guestConsoleCommand(client, name, command.opts()));
    });
  subcommand(
    guest,
    'end-schedule <target>',
    'stop expecting scheduled backups to a target, after you have disabled your own timer',
    'guest end-schedule /mnt/backup',
  ).action((target: string, options: { readonly json?: boolean }, command: Command) =>
    end(command, async (client) => {
      const result = await client.backups.endSchedule(target);
      if (options.json === true) print(JSON.stringify(result, null, 2));
      else if (result.code === 'SUCCESS') print(oneLine(result.message));
      else throw new CliError(result.message);
      return result.code === 'SUCCESS' ? 0 : 1;
    }),
  );
  guest
    .command('may-start <name>', { hidden: true })
    .description('exit with 0 if the guest may start on this node now (used by the libvirt hook)')
    .option('--coming', 'the guest is arriving by live migration')
    .option('--wait', 'retry while picketd does not respond')
    .action(
      (name: string, options: { readonly coming?: boolean; readonly wait?: boolean }, command: Command) =>
        end(command, async (client) => (await import('../hook-commands.ts')).mayStart(client, name, options)),
    );
  guest
    .command('claim-disks <name> <list>', { hidden: true })
    .description("exit with 0 if the guest's disks have no other user (used by the libvirt hook)")
    .action((name: string, list: string, _: object, command: Command) =>
      end(command, async (client) => (await import('../hook-commands.ts')).claimDisks(client, name, list)),
    );
  subcommand(
    program,
    'doctor [guest...]',
    'check all nodes or specific guests, and suggest fixes',
    'doctor',
  ).action(async (names: readonly string[], options: { readonly json?: boolean }, command: Command) => {
    const { doctorCommand } = await import('../doctor/command.ts');
    await end(command, (client) =>
      names.length === 0 ? doctorCommand(client, options) : doctor(client, names, options),
    );
  });
}

async function list(client: ControlClient, { json }: { readonly json?: boolean }): Promise<number> {
  // Only the JSON shows whether a guest can migrate.
  const found = await client.guests.look([], json === true);
  if (json === true) print(JSON.stringify(found));
  else {
    for (const { node, problem } of found.nodes)
      if (problem !== '') printError(oneLine(`${node}: ${problem}`));
    print(columns(guestRows(found.guests, palette()), width(), 0).join('\n'));
  }
  return found.nodes.every(({ problem }) => problem === '') ? 0 : 1;
}

/** Returns exit code 0 if the guests have no errors on any node. */
async function doctor(
  client: ControlClient,
  names: readonly string[],
  { json }: { readonly json?: boolean },
): Promise<number> {
  const found = await client.guests.look(names);
  const { guests } = found;
  const isHealthy = guests.every(({ findings, nodes }) =>
    [...findings, ...nodes.flatMap((node) => node.findings)].every(({ severity }) => severity !== 'error'),
  );
  if (json === true) print(JSON.stringify({ ok: isHealthy, nodes: found.nodes, guests }));
  else for (const line of doctorLines(found.nodes, guests, palette())) print(line);
  return isHealthy ? 0 : 1;
}

function guestRows(guests: readonly GuestReport[], colors: Palette): readonly (readonly Cell[])[] {
  const head = ['Guest', 'Service', 'Running on', 'Defined on', 'Can run on'].map((text) => ({
    text,
    paint: colors.dim,
  }));
  const rows = guests.map((guest): readonly Cell[] => {
    const up = guest.on.filter(({ state }) => state !== 'off');
    const runs = up.map(({ node, state }) => (state === 'running' ? node : `${node} (${state})`));
    return [
      { text: guest.name },
      { text: guest.service ?? '-' },
      { text: runs.join(', ') || '-', ...(up.length > 1 && { paint: colors.bad }) },
      { text: guest.on.map(({ node }) => node).join(', ') || '-' },
      { text: usableNodes(guest) },
    ];
  });
  return [head, ...rows];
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
