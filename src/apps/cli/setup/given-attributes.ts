/** Turns `--bmc-option` and `--pdu-option` into the attributes of each device. */
import { checkDeviceOption, type DeviceOption, isSupported } from '#src/admin/setup/device-options.ts';
import type { Attributes } from '#src/admin/setup/node-fencing.ts';
import { protocolOf } from '#src/admin/setup/protocols.ts';
import { valid } from '#src/apps/cli/shared/ask.ts';
import { isSecretName } from '#src/base/secrets/secret-parts.ts';
import { CliError } from '../shared/run.ts';
import type { FencingDeps } from './fencing-deps.ts';

/**
 * Returns the attributes for each of the agents that a device may get. An attribute goes to every agent that supports it,
 * and the more specific of two options applies. Throws CliError if an option is invalid.
 */
export async function attributesByAgent(
  flag: string,
  options: readonly DeviceOption[],
  agents: readonly string[],
  { metadata, readSecret }: Pick<FencingDeps, 'metadata' | 'readSecret'>,
): Promise<ReadonlyMap<string, Attributes>> {
  const found = new Map<string, Attributes>();
  const rank = ({ node, protocol }: DeviceOption): number => (node ? 2 : 0) + (protocol ? 1 : 0);
  for (const option of options.toSorted((a, b) => rank(a) - rank(b))) {
    const { name, protocol } = option;
    const meant = agents.filter((agent) => protocol === undefined || protocolOf(agent) === protocol);
    if (meant.length === 0)
      throw new CliError(
        `${flag}: ${agents.join(', ')} does not use ${protocol?.name}, so ${protocol?.key}.${name} cannot be set`,
        2,
      );
    if (name === 'ipport' && meant.length > 1)
      throw new CliError(`${flag}: each protocol has its own port. Use ipmi.ipport or redfish.ipport`, 2);
    if (name === 'ipport' && !(Number(option.value) >= 1 && Number(option.value) <= 65_535))
      throw new CliError(`${flag}: ipport must be a number from 1 to 65535, not "${option.value}"`, 2);
    const described = new Map(
      await Promise.all(meant.map(async (agent) => [agent, await metadata(agent)] as const)),
    );
    valid(checkDeviceOption(option, described), flag);
    const value = isSecretName(name) ? await readSecret(option.value) : option.value;
    for (const [agent, description] of described)
      if (isSupported(option, description)) found.set(agent, { ...found.get(agent), [name]: value });
  }
  return found;
}
