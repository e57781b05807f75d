/** Reads a cluster.xml into what the daemon keeps of it. Pure; may run in a thread of its own, see config-reader.ts. */
import { agents } from '#src/agents/registry.ts';
import type { ReadFile } from '#src/cluster/base/configuration.ts';
import { type LoadResult, loadConfig } from '#src/config/load.ts';
import { loadShown } from '#src/config/load-shown.ts';
import { formatProblems } from '#src/config/report.ts';
import { secretsOf } from '#src/config/secrets/redactor.ts';
import { secretAttributes, secretParts } from '#src/config/secrets/secrets.ts';
import { checksum } from '#src/wire/checksum.ts';

export interface ConfigText {
  readonly text: string;
  /** Names the text in the problems. */
  readonly name: string;
  /** Set to put hidden values back: see ConfigurationSource. */
  readonly restore?: { readonly inForce: string | undefined; readonly isNew: boolean };
}

export function readConfig({ text: given, name, restore }: ConfigText): ReadFile {
  if (restore === undefined) return asRead(loadConfig(given, name, agents), given);
  const { text, masked, ...found } = loadShown(given, name, agents, restore.inForce, restore.isNew);
  return { ...asRead(found, text), masked };
}

function asRead({ config, problems: found }: LoadResult, text: string): ReadFile {
  const problems = formatProblems(found);
  const errors = formatProblems(found.filter(({ severity }) => severity === 'error'));
  if (config === undefined) return { configuration: undefined, problems, errors };
  const secret = secretAttributes(agents);
  const configuration = { config, text, digest: checksum(text), secrets: secretsOf(text, secret) };
  return { configuration, problems, hasSecrets: secretParts(text, secret).length > 0 };
}
