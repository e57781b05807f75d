/** The files generated from the command declarations: man pages and shell completion. */
import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { manualFiles } from '../../tools/manual/files.ts';
import { BIN } from './run-cli.ts';

const has = (program: string): boolean => spawnSync(program, ['--version']).error === undefined;

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(`${tmpdir()}/picket-manual-`);
  for (const [path, text] of manualFiles(BIN, '1.2.3')) {
    mkdirSync(dirname(`${directory}/${path}`), { recursive: true });
    writeFileSync(`${directory}/${path}`, path.endsWith('.gz') ? gunzipSync(text) : text);
  }
  // This stub responds like a running daemon.
  writeFileSync(
    `${directory}/picket`,
    '#!/bin/sh\n[ "$1" = names ] || exit 1\ncase $2 in nodes) echo n1; echo n2 ;; *) echo service:web; echo vm:db ;; esac\n',
  );
  chmodSync(`${directory}/picket`, 0o755);
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

it.skipIf(!has('groff'))('the man pages render without warnings and describe the commands', () => {
  const pages = `${directory}/usr/share/man`;
  const { stdout, stderr } = spawnSync('sh', ['-c', `groff -man -Tascii -P-cbou -ww ${pages}/*/*`], {
    encoding: 'utf8',
  });
  expect(stderr).toBe('');
  expect(stdout).toContain('picket-fence - fence a node, or test its fence devices');
  expect(stdout).toMatch(/-r GROUP \[-n MEMBER\]\n +Relocate GROUP \[to MEMBER\]/);
  expect(stdout).toContain('cluster.xml - configuration of a Picket cluster');
});

/** Maps typed text to the expected completions. The last word may be partial. */
const TYPED: Readonly<Record<string, string>> = {
  'picket rel': 'reload relocate',
  'picket config pu': 'push',
  'picket enable ': 'service:web vm:db',
  'picket --socket /tmp/s enable vm:db ': 'n1 n2 service:web vm:db',
  'picket relocate vm:db ': 'n1 n2',
  'picket disable vm:db ': 'service:web vm:db',
  'picket repair v': 'vm:db',
  'picket why ': 'n1 n2 service:web vm:db',
  'picket maintenance o': 'off on',
  'picket fence n1 --re': '--reboot',
  'picket check /etc/os-rel': '/etc/os-release',
};
const LINES = Object.keys(TYPED);

/** Parses a shell's output, which has one line of completions in any order for each typed line. */
function proposals(command: readonly string[], input = ''): Readonly<Record<string, string>> {
  const [file = '', ...args] = command;
  const env = { PATH: `${directory}:/usr/bin:/bin`, HOME: directory, LC_ALL: 'C.UTF-8' };
  const { stdout } = spawnSync(file, args, { env, input, encoding: 'utf8', timeout: 50_000 });
  const output = stdout.split('\n').map((line) => [...new Set(line.trim().split(' '))].sort().join(' '));
  return Object.fromEntries(LINES.map((line, index) => [line, output[index] ?? '']));
}

it.skipIf(!has('fish'))('fish completes commands, options, nodes and services', () => {
  const each = LINES.map((line) => `echo (complete -C "${line}" | string replace -r '\\t.*' '')`);
  const script = [`source ${directory}/usr/share/fish/vendor_completions.d/picket.fish`, ...each].join('\n');
  expect(proposals(['fish', '--no-config', '-c', script])).toEqual(TYPED);
});

const BASH_COMPLETION = '/usr/share/bash-completion/bash_completion';
it.skipIf(!existsSync(BASH_COMPLETION))('bash completes commands, options, nodes and services', () => {
  const each = LINES.map((line) => {
    // Readline treats a colon as a separate word.
    const args = [...(line.match(/[^\s:]+|:/g) ?? []), ...(line.endsWith(' ') ? [''] : [])];
    const typed = `COMP_LINE='${line}' COMP_POINT=${line.length} COMP_CWORD=${args.length - 1}`;
    return `${typed}; COMP_WORDS=(${args.map((word) => `'${word}'`).join(' ')}); _picket; echo "\${COMPREPLY[*]}"`;
  });
  const sources = [BASH_COMPLETION, `${directory}/usr/share/bash-completion/completions/picket`];
  const script = [...sources.map((file) => `source ${file}`), 'COMP_WORDBREAKS=" :="', ...each].join('\n');
  expect(proposals(['bash', '--norc', '-c', script])).toEqual(TYPED);
});

it.skipIf(!has('zsh'))('zsh completes commands, options, nodes and services', () => {
  const place = `${directory}/usr/share/zsh/site-functions`;
  const script = `${import.meta.dirname}/completion.zsh`;
  // zsh lists file names without their directory.
  expect(proposals(['zsh', '-f', script, place], `${LINES.join('\n')}\n`)).toEqual({
    ...TYPED,
    'picket check /etc/os-rel': 'os-release',
  });
});
