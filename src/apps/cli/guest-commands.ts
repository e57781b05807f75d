/** `picket guest list|add` and `picket doctor`: guests of all nodes, and what keeps them from running where. */
import type { Command } from 'commander';
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { GuestAddResult, GuestsResult } from '#src/api/types/guest-commands.ts';
import { oneLine } from '#src/config/harmless.ts';
import type { Finding, GuestReport } from '#src/preflight/guests/guest-types.ts';
import { type Cell, columns, type Palette } from '#src/views/columns.ts';
import { question } from './node-commands.ts';
import { CliError } from './run.ts';
import { type End, subcommand } from './subcommand.ts';
import { palette, print, printError, width } from './terminal.ts';
import { user } from './user.ts';

export interface GuestAddOptions {
  readonly json?: boolean;
  readonly domain?: string;
  readonly diskDrbd?: readonly string[];
  readonly set?: readonly string[];
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly yes?: boolean;
}

export function declareGuest(program: Command, end: End): void {
  const guest = program.command('guest').description('guests of libvirt on all nodes');

  subcommand(
    guest,
    'list',
    'all guests: managed or not, where they run, which nodes could',
    'guest list',
  ).action((options: { readonly json?: boolean }, command: Command) =>
    end(command, (client) => list(client, options)),
  );
  subcommand(
    guest,
    'add <name>',
    'look after a guest that libvirt knows: checks all nodes, shows the change, asks',
    'guest add web0 --domain prefer_n01',
  )
    .option('--domain <name>', 'its failover domain')
    .option('--disk-drbd <resource...>', 'DRBD resources that hold its disks')
    .option('--set <name=value...>', 'other attributes of its <vm>, such as migrate_transport=tls')
    .option('--dry-run', 'change nothing')
    .option('--force', 'also when something speaks against it on a node')
    .option('-y, --yes', "don't ask")
    .action((name: string, options: GuestAddOptions, command: Command) =>
      end(command, (client) => guestAddCommand(client, name, options)),
    );
  guest
    .command('may-start <name>', { hidden: true })
    .description('for the hook of libvirt: exit code 0 when the guest may start on this node now')
    .option('--coming', 'as a copy that a live migration brings')
    .action((name: string, { coming }: { readonly coming?: boolean }, command: Command) =>
      end(command, (client) => mayStart(client, name, coming === true)),
    );
  subcommand(
    program,
    'doctor [guest...]',
    'what is wrong, on all nodes, and the command that helps; of guests: what keeps them from running',
    'doctor',
  ).action(async (names: readonly string[], options: { readonly json?: boolean }, command: Command) => {
    const { doctorCommand } = await import('./doctor/command.ts');
    await end(command, (client) =>
      names.length === 0 ? doctorCommand(client, options) : doctor(client, names, options),
    );
  });
}

/** Exit code 3 when no daemon answers: the hook may ask again. */
async function mayStart(client: ControlClient, name: string, coming: boolean): Promise<number> {
  const { allowed, message } = await client.guests.mayStart(name, coming).catch((error: unknown) => {
    const isAway = error instanceof ControlError && (error.kind === 'no-daemon' || error.kind === 'gone');
    throw isAway ? new CliError(error.message, 3) : error;
  });
  if (!allowed) printError(oneLine(message));
  return allowed ? 0 : 1;
}

async function list(client: ControlClient, { json }: { readonly json?: boolean }): Promise<number> {
  const found = await client.guests.look([]);
  if (json === true) print(JSON.stringify(found));
  else {
    for (const { node, problem } of found.nodes)
      if (problem !== '') printError(oneLine(`${node}: ${problem}`));
    print(columns(guestRows(found.guests, palette()), width(), 0).join('\n'));
  }
  return found.nodes.every(({ problem }) => problem === '') ? 0 : 1;
}

/** Exit code 0 when nothing stands against these guests on any node. */
async function doctor(
  client: ControlClient,
  names: readonly string[],
  { json }: { readonly json?: boolean },
): Promise<number> {
  const found = await client.guests.look(names);
  const { guests } = found;
  const isWell =
    found.nodes.every(({ problem }) => problem === '') &&
    guests.every(({ findings, nodes }) =>
      [...findings, ...nodes.flatMap((node) => node.findings)].every(({ severity }) => severity !== 'error'),
    );
  if (json === true) print(JSON.stringify({ ok: isWell, nodes: found.nodes, guests }));
  else for (const line of doctorLines(found.nodes, guests, palette())) print(line);
  return isWell ? 0 : 1;
}

/** `picket guest add`: exit code 0 when the guest is managed. */
export async function guestAddCommand(
  client: ControlClient,
  name: string,
  options: GuestAddOptions,
): Promise<number> {
  const { json, domain, diskDrbd = [], dryRun = false, force = false, yes = false } = options;
  const { node } = await client.status();
  const who = `${user()} on ${node}`;
  const attributes = Object.fromEntries((options.set ?? []).map(pair));
  const wanted = { name, drbd: diskDrbd, attributes, force, who, ...(domain !== undefined && { domain }) };
  const plan = await client.guests.add({ ...wanted, dryRun: true });
  // Reasons against the guest are printed once, below.
  if (json !== true && plan.ok) show(plan);
  const goesOn = plan.ok && !dryRun && (await confirmed(yes));
  const result = goesOn ? await client.guests.add({ ...wanted, dryRun: false, expect: plan.digest }) : plan;
  if (json === true) {
    print(JSON.stringify(result));
    return result.ok ? 0 : 1;
  }
  if (!result.ok) {
    for (const problem of result.problems) printError(oneLine(problem));
    throw new CliError(result.message);
  }
  if (!goesOn && !dryRun) throw new CliError('nothing was done');
  print(result.message);
  return 0;
}

function pair(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new CliError(`--set takes NAME=VALUE, not ${text}`, 2);
  return [text.slice(0, at), text.slice(at + 1)];
}

function show({ report, diff }: GuestAddResult): void {
  if (report !== null) {
    const running = report.on.find(({ state }) => state !== 'off');
    print(`${report.name} ${running === undefined ? 'does not run' : `runs on ${running.node}`}`);
    for (const line of findingLines(report, palette())) print(line);
  }
  if (diff.length > 0) print(['cluster.xml:', ...diff].map(oneLine).join('\n'));
}

async function confirmed(yes: boolean): Promise<boolean> {
  if (yes) return true;
  if (!process.stdin.isTTY)
    throw new CliError('there is no terminal to ask at; --yes goes on without asking', 2);
  return /^y(?:es)?$/i.test((await question('Put this in force? [y/N] ')).trim());
}

// Guests and what was found about them as text.

function guestRows(guests: readonly GuestReport[], look: Palette): readonly (readonly Cell[])[] {
  const head = ['Guest', 'Service', 'Runs on', 'Known on', 'Could run on'].map((text) => ({
    text,
    paint: look.dim,
  }));
  const rows = guests.map((guest): readonly Cell[] => {
    const up = guest.on.filter(({ state }) => state !== 'off');
    const runs = up.map(({ node, state }) => (state === 'running' ? node : `${node} (${state})`));
    return [
      { text: guest.name },
      { text: guest.service ?? '-' },
      { text: runs.join(', ') || '-', ...(up.length > 1 && { paint: look.bad }) },
      { text: guest.on.map(({ node }) => node).join(', ') || '-' },
      {
        text:
          guest.nodes
            .filter(({ starts }) => starts)
            .map(({ node }) => node)
            .join(', ') || 'none',
      },
    ];
  });
  return [head, ...rows];
}

function findingLines(guest: GuestReport, look: Palette): readonly string[] {
  return [
    ...guest.findings.flatMap((one) => lines(one, look)),
    ...guest.nodes.flatMap(({ node, starts, migrates, findings }) => [
      `  ${node}: ${verdict(starts, migrates, look)}`,
      ...findings.flatMap((one) => lines(one, look).map((line) => `  ${line}`)),
    ]),
  ];
}

function verdict(starts: boolean, migrates: boolean, look: Palette): string {
  if (!starts) return look.bad("can't run there");
  return migrates ? look.good('can run and migrate there') : look.careful('can run there, not migrate');
}

function lines({ severity, text, fix }: Finding, look: Palette): readonly string[] {
  const word = severity === 'error' ? look.bad('error') : look.careful('warning');
  return [`  ${word}: ${oneLine(text)}`, ...(fix === '' ? [] : [`    ${look.dim(oneLine(fix))}`])];
}

function doctorLines(
  nodes: GuestsResult['nodes'],
  guests: readonly GuestReport[],
  look: Palette,
): readonly string[] {
  const none = guests.length === 0 ? ['no guest is managed: picket guest add NAME'] : [];
  return [
    ...nodes.flatMap(({ node, problem, findings }) => [
      ...(problem === '' ? [] : [`${node}: ${look.bad(oneLine(problem))}`]),
      ...(findings.length === 0 ? [] : [`${node}:`, ...findings.flatMap((one) => lines(one, look))]),
    ]),
    ...none,
    ...guests.flatMap((guest) => [
      `${look.heading(guest.name)} (${guest.service ?? 'not managed'})`,
      ...findingLines(guest, look),
    ]),
  ];
}
