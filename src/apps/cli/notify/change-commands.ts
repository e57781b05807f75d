/** `picket notify add` and `picket notify remove`. */

import type { Problem } from '#src/admin/setup/answers.ts';
import { CLUSTER_FILE, good } from '#src/admin/setup/cluster-files.ts';
import { addAlert, removeAlert, updateAlert } from '#src/admin/setup/edit-alerts.ts';
import { withoutSecrets } from '#src/admin/setup/fencing-summary.ts';
import { withShells } from '#src/admin/setup/hosts.ts';
import type { ControlClient } from '#src/api/client.ts';
import { sameJson } from '#src/base/json.ts';
import { MASK } from '#src/base/secrets/secret-parts.ts';
import type { EditedText } from '#src/base/xml/edit.ts';
import { targetsOf, unusedName } from '#src/config/alerts.ts';
import { createFiles } from '#src/host/files.ts';
import {
  applyConfigText,
  confirmAndApply,
  currentConfig,
  isAgreed,
  type Standing,
  validEdit,
} from '../setup/change.ts';
import { createSetupPorts } from '../setup/ports.ts';
import { readConfig } from '../shared/given-file.ts';
import { unchanged } from '../shared/if-needed.ts';
import { CliError } from '../shared/run.ts';
import type { ChangeOptions } from '../shared/subcommand.ts';
import { print, printError, printJson } from '../shared/terminal.ts';
import { user } from '../shared/user.ts';
import { gatherTarget, type TargetOptions } from './gather-target.ts';
import { requireTarget } from './list-command.ts';
import { hasPassed, resultLines } from './test-command.ts';

/** Returns exit code 0 if the target was added and every node could send its test. */
export async function notifyAddCommand(
  client: ControlClient,
  kind: string | undefined,
  destinations: readonly string[],
  options: TargetOptions & ChangeOptions,
): Promise<number> {
  const standing = await currentConfig(client);
  const taken = new Set(targetsOf(standing.config).map(({ name }) => name));
  return withShells(createSetupPorts(options.json !== true), async (ports) => {
    const attributes = await gatherTarget({ kind, destinations }, options, taken, ports);
    const { name, edited, verb } = await planTarget(standing, attributes, options.name);
    if (edited === undefined) return testAgain(standing, name, options);
    if (!(await isAgreed(edited, options, ports))) return 0;
    const why = `alert ${name} was ${verb}`;
    if (options.json === true && standing.client !== undefined) return addWithJson(client, edited, name, why);
    const code = await applyConfigText(standing, edited, why, options, ports);
    if (code !== 0 || options.json === true) return code;
    if (standing.client === undefined) {
      print(`Then run: picket notify test ${name}`);
      return 0;
    }
    const { nodes } = await client.notifyTest({ name });
    print(resultLines(nodes).join('\n'));
    if (hasPassed(nodes)) return 0;
    print(`The target stays in cluster.xml. After you have fixed the cause, run: picket notify test ${name}`);
    return 1;
  });
}

/** The test may have failed the first time, so it is repeated, unless the command is only to do what is needed. */
async function testAgain({ client }: Standing, name: string, options: ChangeOptions): Promise<number> {
  const message = `The target ${name} is already in cluster.xml`;
  if (client === undefined || options.ifNeeded === true || options.dryRun === true)
    return unchanged(message, options);
  const { nodes } = await client.notifyTest({ name });
  const ok = hasPassed(nodes);
  const change = { ok: true, code: 'SUCCESS', message, problems: [] };
  if (options.json === true) return printJson({ ok, changed: false, name, change, nodes }, ok);
  print([message, ...resultLines(nodes)].join('\n'));
  return ok ? 0 : 1;
}

/** A target with the same destination is updated, because a second one would send every alert twice. */
async function planTarget(
  standing: Standing,
  { name, ...attributes }: Awaited<ReturnType<typeof gatherTarget>>,
  givenName: string | undefined,
): Promise<{ readonly name: string; readonly verb: string; readonly edited?: EditedText }> {
  const full = await textWithSecrets(standing);
  const present = targetsOf(good(full));
  const targetIn = (edited: EditedText | Problem, wanted: string) =>
    targetsOf(good(checked(edited).text)).find((one) => one.name === wanted);
  const draft = unusedName('new', new Set(present.map((one) => one.name)));
  const { kind, target } = targetIn(addAlert(full, { ...attributes, name: draft }), draft) ?? {};
  const same = present.find(
    (one) => one.kind === kind && one.target === target && (givenName ?? one.name) === one.name,
  );
  if (same === undefined) {
    if (present.some((one) => one.name === name))
      throw new CliError(
        `a target named ${name} already exists with another destination. Choose another --name`,
        2,
      );
    return { name, verb: 'added', edited: checked(addAlert(standing.text, { name, ...attributes })) };
  }
  const update = (text: string) => updateAlert(text, standing.config, same.name, attributes);
  const isSame = sameJson(targetIn(update(full), same.name), same);
  return { name: same.name, verb: 'changed', ...(!isSame && { edited: checked(update(standing.text)) }) };
}

/** The daemon masks the paths of URLs, and only root can read its file. */
async function textWithSecrets({ client, text }: Standing): Promise<string> {
  if (client === undefined || !text.includes(MASK)) return text;
  const { stored = CLUSTER_FILE } = await client.config.show();
  return readConfig(createFiles(), stored).catch(() => {
    printError('Warning: only root can detect whether a URL is already a target');
    return text;
  });
}

/** Prints the results of the change and of the test as one document. */
async function addWithJson(
  client: ControlClient,
  { text }: EditedText,
  name: string,
  why: string,
): Promise<number> {
  const who = `${user()} on ${(await client.status()).node}`;
  const change = await client.config.push({ text, name: 'cluster.xml', who, why });
  const { nodes } = change.ok ? await client.notifyTest({ name }) : { nodes: [] };
  const ok = change.ok && hasPassed(nodes);
  return printJson({ ok, changed: change.ok, name, change, nodes }, ok);
}

export async function notifyRemoveCommand(
  client: ControlClient,
  name: string,
  options: ChangeOptions,
): Promise<number> {
  const standing = await currentConfig(client);
  if (options.ifNeeded === true && !targetsOf(standing.config).some((one) => one.name === name))
    return unchanged(`There is no target ${name}`, options);
  requireTarget(standing.config, name);
  const edited = checked(removeAlert(standing.text, standing.config, name));
  return confirmAndApply(standing, edited, `alert ${name} was removed`, options);
}

/** Validates the new text, and masks the secrets in its diff. */
function checked(edited: EditedText | Problem): EditedText {
  const { text, diff } = validEdit(edited);
  return { text, diff: diff.map(withoutSecrets) };
}
