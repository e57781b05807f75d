/**
 * Changes an existing cluster.xml: shows the diff, asks for confirmation, and pushes the new version. If picketd is
 * down, the file is copied to the hosts instead.
 */

import type { Problem } from '#src/admin/setup/answers.ts';
import { CLUSTER_FILE, good } from '#src/admin/setup/cluster-files.ts';
import { reachHost, routeTo, withShells } from '#src/admin/setup/hosts.ts';
import { type Placed, placeFiles } from '#src/admin/setup/place-files.ts';
import type { ControlClient } from '#src/api/client.ts';
import { isControlError } from '#src/api/client-error.ts';
import { type Asker, agrees } from '#src/apps/cli/shared/ask.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { EditedText } from '#src/base/xml/edit.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { createFiles } from '#src/host/files.ts';
import { changeConfig } from '../config/commands.ts';
import { readConfig } from '../shared/given-file.ts';
import { readHostname } from '../shared/hostname.ts';
import { CliError, canceled, noTerminal } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { createSetupPorts, type SetupPorts } from './ports.ts';

export interface Standing {
  /** The active version with its secrets masked, or the file's content if picketd is not running. */
  readonly text: string;
  readonly config: ClusterConfig;
  /** Undefined if picketd is not running on this host. */
  readonly client: ControlClient | undefined;
}

/** Returns the current configuration, or throws CliError if there is none. */
export async function currentConfig(client: ControlClient): Promise<Standing> {
  try {
    const { text } = await client.config.show();
    return { text, config: good(text), client };
  } catch (error) {
    if (!isControlError(error, 'no-daemon')) throw error;
    const files = createFiles();
    if ((await files.stat(CLUSTER_FILE)) === undefined)
      throw new CliError('no cluster is configured yet. To create one, run: picket init');
    const text = await readConfig(files, CLUSTER_FILE);
    return { text, config: good(text), client: undefined };
  }
}

/**
 * Shows the change and asks for confirmation. Returns false for a dry run, whose JSON output includes `details`. Throws
 * CliError if the user declines.
 */
export async function isAgreed(
  { diff }: Pick<EditedText, 'diff'>,
  options: ChangeOptions,
  { asker }: Pick<SetupPorts, 'asker'>,
  details: object = {},
  effects: readonly string[] = [],
): Promise<boolean> {
  const { json, dryRun } = options;
  if (json !== true) print(['cluster.xml:', ...diff.map(oneLine), ...effects].join('\n'));
  if (dryRun === true) {
    if (json === true) printJson({ ok: true, changed: false, diff, ...details });
    return false;
  }
  await confirmChange(options, asker);
  return true;
}

/** Throws CliError if the edit has failed, or if its result is invalid. */
export function validEdit(edited: EditedText | Problem): EditedText {
  if ('problem' in edited) throw new CliError(`cannot edit cluster.xml: ${edited.problem}`);
  good(edited.text);
  return edited;
}

/** Shows the change, asks for confirmation, and applies it. Returns the exit code. */
export function confirmAndApply(
  standing: Standing,
  edited: EditedText,
  why: string,
  options: ChangeOptions,
): Promise<number> {
  return withShells(createSetupPorts(options.json !== true), async (ports) =>
    (await isAgreed(edited, options, ports)) ? applyConfigText(standing, edited, why, options, ports) : 0,
  );
}

/** Throws CliError unless the user agrees or has specified --yes. */
export async function confirmChange({ yes }: ChangeOptions, asker: Asker | undefined): Promise<void> {
  if (yes === true) return;
  if (asker === undefined) throw noTerminal();
  if (!(await agrees(asker, 'Apply this change', false))) throw canceled();
}

/** Returns exit code 0 once the text is active or, if picketd is not running, copied to all hosts. */
export async function applyConfigText(
  standing: Standing,
  { text }: Pick<EditedText, 'text'>,
  why: string,
  { json }: ChangeOptions,
  ports: SetupPorts,
): Promise<number> {
  const { client } = standing;
  if (client !== undefined)
    return changeConfig(client, { message: why, json: json === true }, async (author) => {
      const result = await client.config.push({ text, name: 'cluster.xml', ...author });
      return { ...result, changed: result.ok };
    });
  const hosts = await replaceFiles(standing, text, ports);
  const succeeded = Object.values(hosts).every((how) => how === 'written' || how === 'same');
  if (json === true)
    return printJson({ ok: succeeded, changed: Object.values(hosts).includes('written'), hosts }, succeeded);
  for (const [node, how] of Object.entries(hosts))
    (succeeded ? print : printError)(`${node}: ${CLUSTER_FILE} ${describeResult(how)}`);
  print('Picket is not running on this host. The new file takes effect when Picket starts on all hosts.');
  return succeeded ? 0 : 1;
}

/** Returns the result for each node's file, or the reason why the node was unreachable. */
async function replaceFiles(
  { config, text: instead }: Standing,
  text: string,
  { open }: SetupPorts,
): Promise<Readonly<Record<string, Placed | string>>> {
  const hostname = await readHostname(createFiles());
  const found: Record<string, Placed | string> = {};
  for (const node of config.nodes) {
    const { name } = node;
    const isHere = isSameHost(name, hostname);
    const host = isHere ? { shell: open() } : await reachHost(open, routeTo(node));
    if ('why' in host) found[name] = host.why;
    else {
      const placed = await placeFiles(host.shell, [{ path: CLUSTER_FILE, text, mode: '600', instead }]);
      found[name] = placed.get(CLUSTER_FILE) ?? 'left';
    }
  }
  return found;
}

function describeResult(how: string): string {
  if (how === 'written' || how === 'same') return 'is up to date';
  if (how === 'other') return "differs from this host's file and was not changed";
  return `was not updated because the SSH login as root failed (${how}). Copy it with: scp -p ${CLUSTER_FILE} HOST:${CLUSTER_FILE}`;
}
