/** `picket service add`: adds a common kind of service as described in docs/agents.md, after checking the hosts. */

import { holdersOn, type OpenShell, withShells } from '#src/admin/setup/hosts.ts';
import { failureOf, PATH_LINE } from '#src/admin/setup/inventory.ts';
import { offersOf } from '#src/admin/setup/offers.ts';
import { type ServiceParts, serviceLines } from '#src/admin/setup/service.ts';
import { agents } from '#src/agents/registry.ts';
import type { ControlClient } from '#src/api/client.ts';
import type { ConfigPreview } from '#src/api/types/config-results.ts';
import { problemsHere } from '#src/apps/cli/config/check-host.ts';
import { guestAddCommand } from '#src/apps/cli/guest/add.ts';
import { previewLines } from '#src/apps/cli/rolling/preview-text.ts';
import { refusalText, runSteps } from '#src/apps/cli/rolling/steps.ts';
import { askFor } from '#src/apps/cli/shared/ask.ts';
import { readHostname } from '#src/apps/cli/shared/hostname.ts';
import { CliError } from '#src/apps/cli/shared/run.ts';
import { print } from '#src/apps/cli/shared/terminal.ts';
import { user } from '#src/apps/cli/shared/user.ts';
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import { commandLine } from '#src/conditions/step.ts';
import { addToRm } from '#src/config/edit/add-guest.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { isSameHost } from '#src/config/node-names.ts';
import { formatProblem } from '#src/config/reading/report.ts';
import { differingAttributes } from '#src/config/services/guest-settings.ts';
import { createFiles } from '#src/host/files.ts';
import { missingLimit } from '#src/preflight/drbd/copy-nodes.ts';
import { requireSame, unchanged } from '../shared/if-needed.ts';
import { applyConfigText, currentConfig, isAgreed, type Standing, validEdit } from './change.ts';
import { createSetupPorts, type SetupPorts } from './ports.ts';
import { gatherParts, readKind, type ServiceOptions, serviceName } from './service-options.ts';

const PING_WITHIN = 10_000;

interface UnitThere {
  readonly node: string;
  readonly shell: Shell;
  /** Units that are enabled or running. */
  readonly busy: readonly string[];
}

interface UnitSurvey {
  readonly there: readonly UnitThere[];
  readonly unknown: readonly (readonly [node: string, why: string])[];
}

const WITHIN: Millis = 30_000;
const STOP_WITHIN: Millis = 120_000;

/** Returns exit code 0 once the service is in the active cluster.xml on all nodes. */
export function serviceAddCommand(
  client: ControlClient,
  given: { readonly kind: string | undefined; readonly name: string | undefined },
  options: ServiceOptions,
  ports: SetupPorts = createSetupPorts(options.json !== true),
): Promise<number> {
  return withShells(ports, (all) => add(client, given, options, all));
}

async function add(
  client: ControlClient,
  given: { readonly kind: string | undefined; readonly name: string | undefined },
  options: ServiceOptions,
  ports: SetupPorts,
): Promise<number> {
  const { asker, open } = ports;
  const standing = await currentConfig(client);
  const kind = await readKind(given.kind, asker);
  const name = given.name ?? (asker && (await askFor(asker, 'Service name', undefined, (text) => text)));
  if (name === undefined) throw new CliError('a service name is required: picket service add KIND NAME', 2);
  if (kind === 'guest') {
    const { drbd, ...others } = options;
    return guestAddCommand(client, name, { ...others, ...(drbd !== undefined && { diskDrbd: [drbd] }) });
  }
  const shell = open();
  const found = await gatherParts(kind, serviceName(name), options, await offersOf(shell), asker);
  const parts = await withDevice(found, shell);
  const present = find(readTree(standing.text), 'rm', 'service').find(
    ({ attributes }) => attributes['name'] === name,
  );
  if (present !== undefined && options.ifNeeded === true) {
    requireSame(
      `service ${name}`,
      differingParts(present, readTree(serviceLines(name, parts, options.domain).join(''))),
    );
    return unchanged(`service:${name} is already in cluster.xml`, options);
  }
  if (parts.address !== undefined) await refuseAddress(parts.address, shell);
  const { config } = standing;
  const { domain } = options;
  const holders = parts.drbd === undefined ? [] : await holdersOn(shell, config);
  const nodes = missingLimit(config, { domain }, [parts.drbd ?? ''], holders);
  const edited = validEdit(addToRm(standing.text, serviceLines(name, parts, domain, nodes)));
  const output = options.json === true ? (): void => {} : print;
  if (kind.name === 'database' && parts.fileSystem === undefined)
    output(
      `Without --device, each node has its own data. Data that ${name} writes does not move with the service.`,
    );
  const survey = parts.unit === undefined ? undefined : await surveyUnit(parts.unit, config, open);
  const preview = await previewOf(standing, edited.text, name, options);
  if (survey !== undefined && parts.unit !== undefined)
    for (const line of surveyLines(survey, parts.unit)) output(line);
  for (const line of previewLines(preview)) output(line);
  if (!(await isAgreed(edited, options, ports, { preview }))) return 0;
  for (const there of survey?.there ?? []) {
    const why = there.busy.length === 0 ? undefined : await takeOver(there);
    if (why !== undefined) throw new CliError(`the change was not applied: ${oneLine(why)}`);
  }
  return applyConfigText(standing, edited, `service ${name} was added`, options, ports);
}

/** Resources and attributes that an operator has added are no difference. */
function differingParts(present: XmlNode, wanted: XmlNode | undefined): readonly string[] {
  const all = (node: XmlNode): readonly XmlNode[] => [node, ...node.children.flatMap(all)];
  return (wanted === undefined ? [] : all(wanted)).flatMap(({ name, attributes }) => {
    const candidates = all(present)
      .filter((one) => one.name === name)
      .map((one) => differingAttributes(one.attributes, attributes));
    return candidates.toSorted((a, b) => a.length - b.length)[0] ?? `it has no <${name}>`;
  });
}

/** Gets the device of a DRBD resource from drbdadm. */
async function withDevice(parts: ServiceParts, shell: Shell): Promise<ServiceParts> {
  const { drbd, fileSystem } = parts;
  if (drbd === undefined || fileSystem === undefined || fileSystem.device !== '') return parts;
  serviceName(drbd);
  const { stdout } = await shell.run(`${PATH_LINE}drbdadm sh-dev '${drbd}' 2>/dev/null`, PING_WITHIN);
  const [device = ''] = stdout.trim().split('\n');
  if (device === '') throw new CliError(`drbdadm cannot find the resource ${drbd} on this host`);
  return { ...parts, fileSystem: { ...fileSystem, device } };
}

/** Rejects an address that is not on a local network or is already in use by another host. */
async function refuseAddress(address: string, shell: Shell): Promise<void> {
  const ip = address.replace(/\/.*/, '');
  const route = await shell.run(`${PATH_LINE}ip route get ${ip} 2>&1`, PING_WITHIN);
  if (/ via |unreachable/.test(route.stdout))
    throw new CliError(`cannot use ${ip}: this host has no interface on that network`);
  const { code } = await shell.run(`${PATH_LINE}ping -c 1 -W 1 ${ip} >/dev/null 2>&1`, PING_WITHIN);
  if (code === 0) throw new CliError(`${ip} already responds to ping. A service requires an unused address`);
}

function surveyLines({ there, unknown }: UnitSurvey, unit: string): readonly string[] {
  return [
    ...there
      .filter(({ busy }) => busy.length > 0)
      .map(
        ({ node, busy }) => `${node}: systemctl disable --now ${busy.join(' ')}   (only Picket may start it)`,
      ),
    ...unknown.map(
      ([node, why]) =>
        `${node} was not checked (${why}). If ${unit} is running on that node, run this there: systemctl disable --now ${unit}`,
    ),
  ];
}

/** Predicts the state of the new service. Without a daemon, only the hosts are checked. Throws CliError for a refused change. */
async function previewOf(
  { client }: Standing,
  text: string,
  name: string,
  options: ServiceOptions,
): Promise<Partial<ConfigPreview>> {
  const file = 'cluster.xml';
  const request = { text, name: file, who: user(), why: '', dryRun: true, force: true };
  const planned = client && (await runSteps(client, options, () => client.rolling.applyConfig(request)));
  const preview = planned?.plan?.preview;
  const checked = preview?.hosts ?? [
    ...(await checkThisHost(text, file)),
    ...((await client?.config.check(text, file))?.nodes ?? []),
  ];
  const hosts = checked.map(({ problems, ...host }) => ({
    ...host,
    // Enabled units are not reported, because this command disables them.
    problems:
      problems?.filter(({ code, path }) => code !== 'unit-enabled' && path.includes(`/service[${name}]`)) ??
      null,
  }));
  for (const { node, problems } of hosts) {
    const error = problems?.find(({ severity }) => severity === 'error');
    if (error !== undefined)
      throw new CliError(
        `${name} cannot run on ${node} with these settings: ${oneLine(formatProblem(error))}`,
      );
  }
  if (planned?.state === 'refused') throw new CliError(refusalText(planned));
  const restarts = planned?.plan?.restarts ?? [];
  if (restarts.length > 0)
    throw new CliError(
      `an earlier change is unfinished, so picketd on ${listed(restarts)} does not use the active settings. To see how to finish it, run: picket status`,
    );
  return { ...preview, hosts };
}

async function checkThisHost(text: string, file: string): Promise<ConfigPreview['hosts']> {
  const { config, fencePlaces } = loadConfig(text, file, agents);
  if (config === undefined || fencePlaces === undefined) return [];
  const read = { text, file, config, fencePlaces };
  const { node = 'this host', problems } = await problemsHere(read, createFiles(), false);
  return [{ node, problems, reason: null }];
}

/** The unit, and any unit that starts it. On Debian, postgresql.service starts all PostgreSQL clusters. */
function unitsOf(unit: string): readonly string[] {
  return /^postgresql@/.test(unit) ? ['postgresql.service', `${unit}.service`] : [`${unit}.service`];
}

// Finds the nodes on which the unit is enabled or running. It must be disabled there, so that only Picket starts it.

async function surveyUnit(
  unit: string,
  { nodes }: Pick<ClusterConfig, 'nodes'>,
  open: OpenShell,
): Promise<UnitSurvey> {
  const hostname = await readHostname(createFiles());
  const there: UnitThere[] = [];
  const unknown: (readonly [string, string])[] = [];
  const names = unitsOf(unit);
  const properties = '--property=Id,ActiveState,UnitFileState';
  const lines = names.map(
    (name) => `${commandLine({ command: ['systemctl', 'show', properties, '--', name] })}; echo`,
  );
  for (const config of nodes) {
    const { name: node, addresses } = config;
    const shell = isSameHost(node, hostname) ? open() : open(addresses[0]?.ip ?? node, config);
    try {
      const { stdout } = await shell.run(`${PATH_LINE}${lines.join('\n')}`, WITHIN);
      const states = stdout.trim().split(/\n\n+/);
      const busy = names.filter((_, index) =>
        /^(?:ActiveState=(?:active|activating|reloading)|UnitFileState=enabled)$/m.test(states[index] ?? ''),
      );
      there.push({ node, shell, busy });
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      unknown.push([node, error.message]);
    }
  }
  return { there, unknown };
}

/** Stops and disables the units on a node. Resolves with the reason if that fails. */
async function takeOver({ node, shell, busy }: UnitThere): Promise<string | undefined> {
  const line = commandLine({ command: ['systemctl', 'disable', '--now', ...busy] });
  const failure = await failureOf(shell, line, STOP_WITHIN);
  return failure && `${node}: ${failure}`;
}
