/**
 * `picket config restore VERSION` pushes the text of an earlier version, including its secrets, under the next version
 * number. `picket config restore --file` overwrites this node's file with the active version. The `--file` form takes
 * no version number, so that a command suggested by status remains correct if the active version changes.
 */
import type { ConfigRestoreCommand } from '#src/api/operations.ts';
import type { ConfigPushCommand } from '#src/api/types/commands.ts';
import type { ConfigPushResult } from '#src/api/types/config-results.ts';
import type { ConfigurationSource } from '#src/cluster/base/configuration.ts';
import { pushResult } from '#src/cluster/base/result.ts';
import { nameOf } from '#src/cluster/ledger/config-record.ts';
import type { LocalConfig } from './local-config.ts';
import { restartObjections } from './restart-parts.ts';

export interface RestoreDeps {
  readonly source: ConfigurationSource;
  readonly nodeName: string;
  readonly localConfig: LocalConfig;
  /** Gets a version's text from another member; undefined if no member has it. */
  readonly fetch: (digest: string) => Promise<string | undefined>;
  readonly push: (command: ConfigPushCommand) => Promise<ConfigPushResult>;
}

/** Executes `picket config restore`. Never rejects. */
export async function restoreVersion(
  deps: RestoreDeps,
  command: ConfigRestoreCommand,
): Promise<ConfigPushResult> {
  const { source, localConfig, nodeName } = deps;
  const { current } = localConfig;
  const active = `${nameOf(current)} is active`;
  const behind = localConfig.behind();
  if (behind !== undefined) return pushResult('AGAIN', `${nodeName}: ${behind}`);
  if ('file' in command) return restoreFile(deps, active);
  const { version, who, why } = command;
  if (version === current.config.version)
    return pushResult(
      'INVAL',
      `${active}; to overwrite this node's file with it, run picket config restore --file`,
    );
  const entry = (await source.store.history()).find((one) => one.version === version);
  const text = entry && ((await source.store.get(entry.digest)) ?? (await deps.fetch(entry.digest)));
  const next = text === undefined ? undefined : source.withVersion(text, current.config.version + 1);
  if (text === undefined || next === undefined)
    return pushResult(
      'INVAL',
      `${nodeName} has no version ${version}; picket config history lists the available versions`,
    );
  const { configuration } = await source.parse(next, `version ${version}`);
  const isSame = configuration !== undefined && meaning(configuration.config) === meaning(current.config);
  if (isSame) return pushResult('INVAL', `${active} and is equivalent to version ${version}`);
  const reason = `version ${version} restored${why === '' ? '' : `: ${why}`}`;
  const pushed = await deps.push({ text: next, name: `version ${version}`, who, why: reason });
  const needsRestart =
    configuration && restartObjections(localConfig.config, configuration.config).length > 0;
  if (pushed.code !== 'FAIL' || !needsRestart) return pushed;
  const file = `picket config show ${version} > cluster.xml saves the file for picket config apply`;
  return { ...pushed, problems: [...pushed.problems, file] };
}

async function restoreFile(
  { source, localConfig, nodeName }: RestoreDeps,
  active: string,
): Promise<ConfigPushResult> {
  const { configuration } = await localConfig.reread();
  const where = `${source.path} on ${nodeName}`;
  if (configuration?.digest === localConfig.current.digest)
    return pushResult('INVAL', `${active}, and ${where} already matches it; there is nothing to restore`);
  const problem = await localConfig.replaceFile();
  if (problem !== undefined) return pushResult('FAIL', problem);
  // An interrupted `picket config apply` may already have restarted the daemon with the replaced file.
  const restart =
    restartObjections(localConfig.config, localConfig.current.config).length === 0
      ? ''
      : `. picketd still uses other startup settings. To revert them too, run on ${nodeName}: picket restart-daemon`;
  return pushResult(
    'SUCCESS',
    `${active}; ${where} now matches it. The previous content is in picket config history or in ${source.path}.old${restart}`,
  );
}

function meaning(config: object): string {
  return JSON.stringify({ ...config, version: 0 });
}
