/** Reads each node's BMC settings from the options and from its host. */
import { perNode, readAgent, readIp } from '#src/admin/setup/answers.ts';
import type { GivenBmc } from '#src/admin/setup/detect-bmc.ts';
import { readDeviceOption } from '#src/admin/setup/device-options.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { PROTOCOLS } from '#src/admin/setup/protocols.ts';
import { valid } from '#src/apps/cli/shared/ask.ts';
import { CliError } from '../shared/run.ts';
import type { FencingDeps } from './fencing-deps.ts';
import { attributesByAgent } from './given-attributes.ts';
import type { FencingOptions } from './options.ts';

export async function givenBmcs(
  { bmc = [], bmcAgent = [], bmcUser = [], bmcPasswordFile = [], bmcOption = [] }: FencingOptions,
  hosts: readonly SetupHost[],
  deps: FencingDeps,
): Promise<readonly GivenBmc[]> {
  const names = hosts.map(({ name }) => name);
  const [addresses, agents, users, files] = [
    withNodeNames('--bmc', 'ADDRESS', bmc, names),
    bmcAgent,
    bmcUser,
    bmcPasswordFile,
  ].map((each) => perNode(each, names));
  const options = bmcOption.map((text) => valid(readDeviceOption(text, 'bmc', names), '--bmc-option'));
  const found: GivenBmc[] = [];
  for (const host of hosts) {
    const { name, inventory } = host;
    const [address, chosen, user, file] = [addresses, agents, users, files].map((each) => each?.of(name));
    const ip = address === undefined ? inventory?.bmc : valid(readIp(address), '--bmc');
    const agent = chosen === undefined ? undefined : valid(readAgent(chosen), '--bmc-agent');
    const attributes = await attributesByAgent(
      '--bmc-option',
      options.filter(({ node }) => node === undefined || node === name),
      agent === undefined ? PROTOCOLS.map((protocol) => protocol.agent) : [agent],
      deps,
    );
    const password = file === undefined ? undefined : await deps.readSecret(file);
    found.push({ host, agent, ip, user, password, attributes });
  }
  return found;
}

/** Returns values of the form `NODE=VALUE`. The node name may be omitted if there is only one node. */
export function withNodeNames(
  flag: string,
  syntax: string,
  values: readonly string[],
  names: readonly string[],
): readonly string[] {
  if (names.length === 1 && values.length === 1 && !values[0]?.includes('='))
    return [`${names[0]}=${values[0]}`];
  const stray = values.find((value) => !names.some((name) => value.startsWith(`${name}=`)));
  if (stray === undefined) return values;
  throw new CliError(
    `${flag} requires NODE=${syntax}, where NODE is one of ${names.join(', ')}, not ${stray}`,
    2,
  );
}
