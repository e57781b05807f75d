/** The output of `--version`. The commit distinguishes builds that have the same version number. */
import { buildText } from '#src/conditions/format.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { BUNDLED_COMMIT, VERSION } from '#src/wire/version.ts';

const GIT_TIMEOUT_MS = 10_000;

export interface Source {
  readonly commit: string;
  /** The commit time in Unix seconds. */
  readonly time: number;
  readonly isModified: boolean;
}

export async function versionLine(): Promise<string> {
  return buildText(VERSION, BUNDLED_COMMIT ?? (await commitOf(`${import.meta.dirname}/../../..`)));
}

/** The commit of the sources, followed by `, modified` if they have uncommitted changes. Empty if it is unknown. */
export async function commitOf(root: string): Promise<string> {
  const source = await sourceOf(root);
  return source === undefined ? '' : `${source.commit}${source.isModified ? ', modified' : ''}`;
}

/** Identifies a clone or an unpacked `git archive`. Returns undefined for any other directory. */
export async function sourceOf(root: string): Promise<Source | undefined> {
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
  const isClone = (await git('rev-parse', '--show-prefix')) === '\n';
  const text = isClone
    ? await git('log', '-1', '--no-show-signature', '--format=%ct %H')
    : new TextDecoder().decode(await createFiles().read(`${root}/.archived-commit`));
  const [, time, commit] = /^(\d+) ([0-9a-f]{8})/.exec(text) ?? [];
  if (commit === undefined) return undefined;
  const isModified = isClone && (await git('status', '--porcelain', '--untracked-files=no')) !== '';
  return { commit, time: Number(time), isModified };
}
