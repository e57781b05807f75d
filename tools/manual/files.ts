/** Man pages and completion scripts, keyed by their installed path. */
import { spawnSync } from 'node:child_process';
import { gzipSync } from 'node:zlib';
import { bashCompletion } from './bash.ts';
import { commandFacts } from './commands.ts';
import { fishCompletion } from './fish.ts';
import { configurationPage, type ManPage, picketPages, programPage } from './man.ts';
import { zshCompletion } from './zsh.ts';

/** Programs whose man pages are generated from their --help output. */
const PROGRAMS: Readonly<Record<string, string>> = {
  picketd: 'Picket cluster daemon',
  'picket-web': 'web interface for a Picket cluster node',
  'picket-witness': 'quorum witness for a Picket cluster',
  clusvcadm: "manage services, with rgmanager's options",
  clustat: "show the state of the cluster, with rgmanager's options",
  fence_node: 'fence a node through picketd',
};

/** `bin` is the directory that contains the programs. */
export function manualFiles(bin: string, version: string): ReadonlyMap<string, string | Buffer> {
  const commands = commandFacts();
  const pages = [...manPages(bin, version), ...picketPages(commands, version)];
  return new Map<string, string | Buffer>([
    ...pages.map(
      ({ file, text }) =>
        [`usr/share/man/man${file.at(-1)}/${file}.gz`, gzipSync(text, { level: 9 })] as const,
    ),
    ['usr/share/bash-completion/completions/picket', bashCompletion(commands)],
    ['usr/share/fish/vendor_completions.d/picket.fish', fishCompletion(commands)],
    // Fedora and Debian use different directories for zsh completion.
    ['usr/share/zsh/site-functions/_picket', zshCompletion(commands)],
    ['usr/share/zsh/vendor-completions/_picket', zshCompletion(commands)],
  ]);
}

function manPages(bin: string, version: string): readonly ManPage[] {
  const own = Object.entries(PROGRAMS).map(([name, summary]) => {
    // The exit code is ignored because `clusvcadm --help` has always exited with 1.
    const { stdout } = spawnSync(`${bin}/${name}`, ['--help'], { encoding: 'utf8' });
    if (!/usage/i.test(stdout)) throw new Error(`${bin}/${name} --help printed no usage`);
    return programPage({ name, section: 8, summary }, stdout, version);
  });
  return [...own, configurationPage(version)];
}
