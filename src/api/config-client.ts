/** The client's queries and commands about the configuration; see client.ts for how they are sent. */

import type {
  ConfigCheck,
  ConfigDiff,
  ConfigDocument,
  ConfigPushCommand,
  ConfigPushResult,
  ConfigRestoreCommand,
  ConfigVersion,
} from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import type { Step } from '#src/conditions/step.ts';
import { ControlError } from './client-error.ts';

export interface ConfigClient {
  /** The version in use, or an earlier one. Rejects with ControlError when the node does not have it. */
  config(version?: number): Promise<ConfigDocument>;
  configHistory(): Promise<readonly ConfigVersion[]>;
  configDiff(text: string, name: string): Promise<ConfigDiff>;
  /** Problems that the hosts of all other nodes report about the file. */
  configCheck(text: string, name: string): Promise<ConfigCheck>;
  /** Resolves with the result, also of a refused push. The answer comes when the services follow the new version. */
  configPush(command: ConfigPushCommand): Promise<ConfigPushResult>;
  /** As configPush, for an earlier version; or writes only the node's own file. */
  configRestore(command: ConfigRestoreCommand): Promise<ConfigPushResult>;
}

/** `get` and `post` reject with ControlError, also for a problem document. */
export function createConfigClient(
  get: (path: string) => Promise<unknown>,
  post: (path: string, body: object) => Promise<unknown>,
): ConfigClient {
  async function order(path: string, command: { readonly why: string }): Promise<ConfigPushResult> {
    try {
      const { why, ...rest } = command;
      return (await post(path, why === '' ? rest : command)) as ConfigPushResult;
    } catch (error) {
      const document = error instanceof ControlError ? error.problem : undefined;
      if (!(error instanceof ControlError) || typeof document?.['code'] !== 'string') throw error;
      const { problems, steps } = document;
      return {
        ok: false,
        code: document['code'] as ResultCode,
        message: error.message,
        problems: Array.isArray(problems) ? (problems as string[]) : [],
        ...(Array.isArray(steps) && { steps: steps as Step[] }),
      };
    }
  }

  return {
    config: async (version) =>
      (await get(`/v1/config${version === undefined ? '' : `?version=${version}`}`)) as ConfigDocument,
    configHistory: async () =>
      ((await get('/v1/config/history')) as { readonly versions: readonly ConfigVersion[] }).versions,
    configDiff: async (text, name) => (await post('/v1/config/diff', { text, name })) as ConfigDiff,
    configCheck: async (text, name) => (await post('/v1/config/check', { text, name })) as ConfigCheck,
    configPush: (command) => order('/v1/config/push', command),
    configRestore: (command) => order('/v1/config/restore', command),
  };
}
