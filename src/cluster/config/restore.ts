/**
 * `picket config restore VERSION`: an earlier version comes in force again as a push of its own text, secrets included,
 * under the next number. `picket config restore --file` writes the version in force over the file on this node,
 * whichever that is by then: a proposed command must not mean something else a moment later.
 */
import type { ConfigRestoreCommand } from '#src/api/operations.ts';
import type { ConfigPushCommand, ConfigPushResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import type { HistoryEntry } from '#src/cluster/base/config-history.ts';
import { type ConfigurationSource, nameOf } from '#src/cluster/base/configuration.ts';
import type { LocalConfig } from './local-config.ts';
import { restartObjections } from './restart-parts.ts';

export interface RestoreDeps {
  readonly source: Pick<ConfigurationSource, 'path' | 'parse' | 'withVersion'>;
  readonly nodeName: string;
  readonly localConfig: Pick<LocalConfig, 'behind' | 'config' | 'current' | 'reread' | 'replaceFile'>;
  readonly history: () => Promise<readonly HistoryEntry[]>;
  /** Text of a version, from this node or another member; undefined when none has it. */
  readonly textOf: (digest: string) => Promise<string | undefined>;
  readonly push: (command: ConfigPushCommand) => Promise<ConfigPushResult>;
}

/** Carries out `picket config restore`. Never rejects. */
export async function restoreVersion(
  deps: RestoreDeps,
  command: ConfigRestoreCommand,
): Promise<ConfigPushResult> {
  const { source, localConfig, nodeName } = deps;
  const { current } = localConfig;
  const inForce = `${nameOf(current)} is in force`;
  const behind = localConfig.behind();
  if (behind !== undefined) return refused('AGAIN', `${nodeName}: ${behind}`);
  if ('file' in command) return restoreFile(deps, inForce);
  const { version, who, why } = command;
  if (version === current.config.version)
    return refused('INVAL', `${inForce}: to write it over this node's file, picket config restore --file`);
  const entry = (await deps.history()).find((one) => one.version === version);
  const text = entry === undefined ? undefined : await deps.textOf(entry.digest);
  const next = text === undefined ? undefined : source.withVersion(text, current.config.version + 1);
  if (text === undefined || next === undefined)
    return refused(
      'INVAL',
      `${nodeName} has no version ${version}: picket config history lists what there is`,
    );
  const { configuration } = await source.parse(next, `version ${version}`);
  const isSame = configuration !== undefined && meaning(configuration.config) === meaning(current.config);
  if (isSame) return refused('INVAL', `${inForce} and says the same as version ${version}`);
  const reason = `version ${version} restored${why === '' ? '' : `: ${why}`}`;
  const pushed = await deps.push({ text: next, name: `version ${version}`, who, why: reason });
  const needsRestart =
    configuration && restartObjections(localConfig.config, configuration.config).length > 0;
  if (pushed.code !== 'FAIL' || !needsRestart) return pushed;
  const file = `picket config show ${version} > cluster.xml prints the file; give it a config_version above`;
  return { ...pushed, problems: [...pushed.problems, `${file} ${current.config.version}`] };
}

async function restoreFile(
  { source, localConfig, nodeName }: RestoreDeps,
  inForce: string,
): Promise<ConfigPushResult> {
  const { configuration } = await localConfig.reread();
  const where = `${source.path} on ${nodeName}`;
  if (configuration?.digest === localConfig.current.digest)
    return refused('INVAL', `${inForce}, and ${where} holds it: there is nothing to restore`);
  const problem = await localConfig.replaceFile();
  if (problem !== undefined) return refused('FAIL', problem);
  return {
    ok: true,
    code: 'SUCCESS',
    message: `${inForce}; ${where} holds it again. What stood there is in picket config history, or else in ${source.path}.old`,
    problems: [],
  };
}

function refused(code: ResultCode, message: string): ConfigPushResult {
  return { ok: false, code, message, problems: [] };
}

function meaning(config: object): string {
  return JSON.stringify({ ...config, version: 0 });
}
