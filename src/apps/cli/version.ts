/** The output of `--version`. The commit distinguishes builds that have the same version number. */
import { createCommands } from '#src/host/commands.ts';
import { BUNDLED_COMMIT, VERSION } from '#src/wire/version.ts';

const GIT_TIMEOUT_MS = 10_000;

/** `0.1.0 (commit fe60613f)`, or only the version number if the commit is unknown. */
export async function versionLine(): Promise<string> {
  const commit = BUNDLED_COMMIT ?? (await commitOf(`${import.meta.dirname}/../../..`));
  return commit === '' ? VERSION : `${VERSION} (commit ${commit})`;
}

/** The commit of a clone, followed by `, modified` if it has uncommitted changes. Empty if `root` is not a clone. */
export async function commitOf(root: string): Promise<string> {
  const git = async (...args: readonly string[]): Promise<string> => {
    const outcome = await createCommands().run({
      file: 'git',
      args: ['-C', root, '--no-optional-locks', ...args],
      env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin', HOME: process.env['HOME'] ?? '/' },
      timeout: GIT_TIMEOUT_MS,
    });
    return outcome.kind === 'exited' && outcome.code === 0 ? outcome.stdout : '';
  };
  // A prefix means that `root` is only a subdirectory of an unrelated repository.
  const [prefix, commit = ''] = (await git('rev-parse', '--show-prefix', '--short=8', 'HEAD')).split('\n');
  if (prefix !== '' || commit === '') return '';
  const isModified = (await git('status', '--porcelain', '--untracked-files=no')) !== '';
  return isModified ? `${commit}, modified` : commit;
}
