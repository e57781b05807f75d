/** Copies the cluster's files to and from hosts. Either all files are written or none, and none is overwritten. */
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import { PATH_LINE } from './inventory.ts';

export interface HostFile {
  readonly path: string;
  readonly text: string;
  /** The mode in chmod's format, such as `600`. */
  readonly mode: string;
  /** The existing content that this file is allowed to replace. */
  readonly instead?: string;
}

/** `other`: the host has this file with different content. `left`: not written, because another file is `other`. */
export type Placed = 'written' | 'same' | 'other' | 'left';

const WITHIN: Millis = 60_000;
const END = 'END-OF-FILE';

/**
 * Writes the missing files. If any existing file differs (`other`), none is written. Each file appears atomically, and
 * an interrupt does not stop the script halfway. Rejects with a HostError that contains the host's error message.
 */
export async function placeFiles(
  shell: Shell,
  files: readonly HostFile[],
): Promise<ReadonlyMap<string, Placed>> {
  const { code, stdout } = await shell.run(placing(files), WITHIN);
  if (code !== 0) throw new HostError('EIO', stdout.trim().split('\n').at(-1) ?? '');
  const placed = stdout.matchAll(/^(written|same|other|left) (.*)$/gm);
  return new Map([...placed].map(([, how, path = '']) => [path, how as Placed]));
}

/** Reads the files from the host in the given order, skipping any that do not exist. Rejects with HostError. */
export async function fetchFiles(shell: Shell, paths: readonly string[]): Promise<readonly HostFile[]> {
  const each = paths
    .map(quoted)
    .map((path) => `[ ! -f ${path} ] || { stat -c 'file %a %n' ${path}; base64 ${path}; }`);
  const { stdout } = await shell.run(`${PATH_LINE}${each.join('\n')}`, WITHIN);
  return stdout
    .split(/^file /m)
    .slice(1)
    .map((piece) => {
      const [head = '', ...lines] = piece.split('\n');
      const [mode = ''] = head.split(' ', 1);
      return {
        path: head.slice(mode.length + 1),
        mode,
        text: Buffer.from(lines.join(''), 'base64').toString(),
      };
    });
}

function placing(files: readonly HostFile[]): string {
  const directories = new Set(files.map(({ path }) => path.slice(0, path.lastIndexOf('/'))));
  const all = files.map(({ path }) => quoted(path)).join(' ');
  const drafts = files.flatMap(({ path }) => [quoted(`${path}.new`), quoted(`${path}.old-text`)]).join(' ');
  const written = files.map(
    ({ path, text, mode, instead }) =>
      write(`${path}.new`, text) +
      `chmod ${mode} ${quoted(`${path}.new`)}\n` +
      (instead === undefined ? '' : write(`${path}.old-text`, instead)),
  );
  return `${PATH_LINE}exec 2>&1
set -eu
umask 077
trap '' HUP INT TERM PIPE
trap 'rm -f ${drafts.replaceAll("'", `'"'"'`)}' EXIT
mkdir -p ${[...directories].map(quoted).join(' ')}
${written.join('')}sync
# The caller may have disconnected.
say() { echo "$@" || :; }
other=
is_free() { [ ! -e "$1" ] || { [ -e "$1.old-text" ] && cmp -s "$1.old-text" "$1"; }; }
for file in ${all}; do
  is_free "$file" || cmp -s "$file.new" "$file" || other=1
done
for file in ${all}; do
  if [ -e "$file" ] && cmp -s "$file.new" "$file"; then say "same $file"
  elif ! is_free "$file"; then say "other $file"
  elif [ "$other" ]; then say "left $file"
  else mv "$file.new" "$file"; say "written $file"; fi
done
sync`;
}

/** Shell commands that write arbitrary text to a file. */
function write(path: string, text: string): string {
  const lines = (
    Buffer.from(text)
      .toString('base64')
      .match(/.{1,76}/g) ?? []
  ).join('\n');
  return `base64 -d >${quoted(path)} <<'${END}'\n${lines}\n${END}\n`;
}

function quoted(arg: string): string {
  return commandLine({ command: [arg] });
}
