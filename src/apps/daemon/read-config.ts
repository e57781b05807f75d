/** Parses a cluster.xml into the daemon's representation. It may run in a worker thread (see config-reader.ts). */
import { agents } from '#src/agents/registry.ts';
import { checksum } from '#src/base/checksum.ts';
import type { ReadFile } from '#src/cluster/base/configuration.ts';
import { type LoadResult, loadConfig } from '#src/config/load.ts';
import { loadShown } from '#src/config/load-shown.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { secretsOf } from '#src/config/secrets/redactor.ts';
import { secretAttributes, secretParts } from '#src/config/secrets/secrets.ts';

export interface ConfigText {
  readonly text: string;
  /** The file name used in problem reports. */
  readonly name: string;
  /** If set, masked values are restored. See ConfigurationSource. */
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
