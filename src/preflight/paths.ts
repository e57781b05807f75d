/**
 * Checks paths with a shell script that forks one process per directory. A dead NFS server blocks any process that
 * accesses its files, and a few such calls in the daemon would block all of its own file I/O.
 */
import { nearest } from '#src/base/suggest.ts';
import { type AskPorts, ask } from './ask-host.ts';
import { askForPartialOutput } from './ask-outcome.ts';

export interface Observation {
  /** `unclear` means that this user has no permission to check the path. */
  readonly is: 'missing' | 'unclear' | 'directory' | 'file' | 'program' | 'other';
  /** Path of a program of that name in PATH. */
  readonly elsewhere?: string;
  /** The path is missing because it leads through a symbolic link whose target is missing. */
  readonly dangles?: true;
}

/** Maximum number of paths per shell, so that they fit in its argument list. */
const BATCH_SIZE = 2_000;
/** Maximum number of concurrent processes. Additional directories share them. */
const MAX_PROCESSES = 50;

/** Prints each path's index, its kind, and any alternative location. An empty argument ends a directory's group. */
const INSPECT_SCRIPT = `
me=$(id -u)
find() {
  for directory in /usr/local/sbin /usr/local/bin /usr/sbin /usr/bin /sbin /bin; do
    [ -f "$directory/$1" ] && [ -x "$directory/$1" ] && { found=$directory/$1; return; }
  done
  found=
}
look() {
  case $2 in
  /*) ;;
  *) if command -v "$2" >/dev/null 2>&1; then echo "$1 program"; else echo "$1 missing"; fi; return ;;
  esac
  if [ -d "$2" ]; then echo "$1 directory"
  elif [ -f "$2" ]; then
    if [ -x "$2" ]; then echo "$1 program"
    elif [ "$me" = 0 ] || [ -O "$2" ]; then echo "$1 file"
    else echo "$1 unclear"; fi
  elif [ -e "$2" ]; then echo "$1 other"
  else
    above=$2
    kind=missing
    while [ -n "$above" ] && [ ! -d "$above" ]; do [ -L "$above" ] && kind=dangling; above=\${above%/*}; done
    if [ -x "\${above:-/}" ]; then find "\${2##*/}"; echo "$1 $kind $found"
    else echo "$1 unclear"; fi
  fi
}
look_all() {
  at=$1
  shift
  while [ -n "$1" ]; do look "$at" "$1"; shift; at=$((at + 1)); done
}
number=0
while [ $# -gt 0 ]; do
  look_all "$number" "$@" &
  while [ -n "$1" ]; do shift; number=$((number + 1)); done
  shift
  number=$((number + 1))
done
wait`;

/** Checks absolute paths and program names. Paths that time out are omitted from the result. Never rejects. */
export async function inspectPaths(
  ports: AskPorts,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Observation>> {
  const all = [...new Set(paths)].filter((path) => path !== '' && !path.includes('\0'));
  const parts = Array.from({ length: Math.ceil(all.length / BATCH_SIZE) }, (_, index) =>
    inspectBatch(ports, all.slice(index * BATCH_SIZE, (index + 1) * BATCH_SIZE)),
  );
  return new Map((await Promise.all(parts)).flat());
}

async function inspectBatch(
  ports: AskPorts,
  paths: readonly string[],
): Promise<readonly (readonly [path: string, info: Observation])[]> {
  const directories = [...Map.groupBy(paths, (path) => path.slice(0, path.lastIndexOf('/') + 1)).values()];
  const lanes = Map.groupBy(directories.entries(), ([index]) => index % MAX_PROCESSES).values();
  const asked = [...lanes].flatMap((lane) => [...lane.flatMap(([, directory]) => directory), '']);
  const output = await askForPartialOutput(ports, 'sh', ['-c', INSPECT_SCRIPT, 'sh', ...asked]);
  return [...output.matchAll(/^(\d+) (\w+) ?(\/.*)?$/gm)].flatMap(([, number, is, elsewhere]) => {
    const path = asked[Number(number)];
    const kind = is === 'dangling' ? { is: 'missing', dangles: true } : { is };
    const info = { ...kind, ...(elsewhere !== undefined && { elsewhere }) } as Observation;
    return path === undefined ? [] : [[path, info] as const];
  });
}

/** Lists directories to suggest similar names. An unreadable directory yields no names. Never rejects. */
export async function listDirectories(
  ports: AskPorts,
  directories: readonly string[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const few = [...new Set(directories)].slice(0, 20);
  const listed = await Promise.all(
    few.map(
      async (directory) =>
        [directory, ((await ask(ports, 'ls', ['-1', '--', directory])) ?? '').split('\n')] as const,
    ),
  );
  return new Map(listed.map(([directory, names]) => [directory, names.filter((name) => name !== '')]));
}

/** Returns a function that suggests the nearest name. It stops after 100 calls, so that it cannot delay heartbeats. */
export function createGuess(): (word: string, names: readonly string[]) => string | undefined {
  let left = 100;
  return (word, names) => (left-- > 0 ? nearest(word, names) : undefined);
}
