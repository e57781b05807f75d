/**
 * Looks at paths by a shell that has a process for each folder: a dead NFS server holds up whoever looks at its files,
 * and a few looks would hold up all reading and writing of the daemon itself.
 */
import { nearest } from '#src/config/suggest.ts';
import { type AskPorts, ask, askForParts } from './ask-host.ts';

export interface Sight {
  /** `unclear`: this user may not see it. */
  readonly is: 'missing' | 'unclear' | 'folder' | 'file' | 'program' | 'other';
  /** Path of a program of that name in PATH. */
  readonly elsewhere?: string;
}

/** Most names for one shell: so many fit into its arguments. */
const AT_ONCE = 2_000;
/** Most processes at a time; folders beyond that share one. */
const MOST_FOLDERS = 50;

/** Prints a line for each path: number, kind, and where else such a program is. An empty argument ends a folder. */
const LOOK = `
me=$(id -u)
find() {
  for folder in /usr/local/sbin /usr/local/bin /usr/sbin /usr/bin /sbin /bin; do
    [ -f "$folder/$1" ] && [ -x "$folder/$1" ] && { found=$folder/$1; return; }
  done
  found=
}
look() {
  case $2 in
  /*) ;;
  *) if command -v "$2" >/dev/null 2>&1; then echo "$1 program"; else echo "$1 missing"; fi; return ;;
  esac
  if [ -d "$2" ]; then echo "$1 folder"
  elif [ -f "$2" ]; then
    if [ -x "$2" ]; then echo "$1 program"
    elif [ "$me" = 0 ] || [ -O "$2" ]; then echo "$1 file"
    else echo "$1 unclear"; fi
  elif [ -e "$2" ]; then echo "$1 other"
  else
    above=$2
    while [ -n "$above" ] && [ ! -d "$above" ]; do above=\${above%/*}; done
    if [ -x "\${above:-/}" ]; then find "\${2##*/}"; echo "$1 missing $found"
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

/** Looks at absolute paths, and for programs by name. A path that did not answer in time is absent. Never rejects. */
export async function lookAtPaths(
  ports: AskPorts,
  paths: readonly string[],
): Promise<ReadonlyMap<string, Sight>> {
  const all = [...new Set(paths)].filter((path) => path !== '' && !path.includes('\0'));
  const parts = Array.from({ length: Math.ceil(all.length / AT_ONCE) }, (_, index) =>
    lookAtOnce(ports, all.slice(index * AT_ONCE, (index + 1) * AT_ONCE)),
  );
  return new Map((await Promise.all(parts)).flat());
}

async function lookAtOnce(
  ports: AskPorts,
  paths: readonly string[],
): Promise<readonly (readonly [path: string, sight: Sight])[]> {
  const folders = [...Map.groupBy(paths, (path) => path.slice(0, path.lastIndexOf('/') + 1)).values()];
  const lanes = Map.groupBy(folders.entries(), ([index]) => index % MOST_FOLDERS).values();
  const asked = [...lanes].flatMap((lane) => [...lane.flatMap(([, folder]) => folder), '']);
  const told = await askForParts(ports, 'sh', ['-c', LOOK, 'sh', ...asked]);
  return [...told.matchAll(/^(\d+) (\w+) ?(\/.*)?$/gm)].flatMap(([, number, is, elsewhere]) => {
    const path = asked[Number(number)];
    const sight = { is, ...(elsewhere !== undefined && { elsewhere }) } as Sight;
    return path === undefined ? [] : [[path, sight] as const];
  });
}

/** Names in those folders, for guesses; none of a folder that can't be read. Never rejects. */
export async function listFolders(
  ports: AskPorts,
  folders: readonly string[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const few = [...new Set(folders)].slice(0, 20);
  const listed = await Promise.all(
    few.map(
      async (folder) => [folder, ((await ask(ports, 'ls', ['-1', '--', folder])) ?? '').split('\n')] as const,
    ),
  );
  return new Map(listed.map(([folder, names]) => [folder, names.filter((name) => name !== '')]));
}

/** Suggests the nearest name, at most 100 times: the search shares a thread with the daemon's heartbeats. */
export function createGuess(): (word: string, names: readonly string[]) => string | undefined {
  let left = 100;
  return (word, names) => (left-- > 0 ? nearest(word, names) : undefined);
}
