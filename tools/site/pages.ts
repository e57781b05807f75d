/** Determines the files of the site, and its navigation from the manual's index. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const INDEX = 'docs/README.md';

const textOf = (root: string, page: string): string =>
  readFileSync(`${root}/${page}`, 'utf8').replaceAll(/^ *```.*?^ *```/gms, '');

/** The README and all files that its links lead to, directly or indirectly. */
export function linkedFiles(root: string): readonly string[] {
  const files = new Set(['README.md']);
  for (const file of files)
    if (file.endsWith('.md'))
      for (const [, path = ''] of textOf(root, file).matchAll(/\]\((?!\w+:)([^)#\s]+)/g))
        files.add(join(dirname(file), path));
  return [...files];
}

/** mdBook's table of contents. The pages that the index does not list come last. */
export function summaryOf(root: string, files: readonly string[]): string {
  const listed = textOf(root, INDEX)
    .split('\n')
    .flatMap((line) => {
      const [, label, path] = /^( *- \[.*?\])\((.*?)\)/.exec(line) ?? [];
      if (path !== undefined) return `${label}(${join(dirname(INDEX), path)})`;
      return line.startsWith('## ') ? `\n${line.slice(1)}\n` : [];
    });
  const summary = ['# Summary\n', '[Picket](README.md)', `[Contents](${INDEX})`, ...listed].join('\n');
  const others = files
    .filter((file) => file.endsWith('.md') && !summary.includes(`](${file})`))
    .sort()
    .map((page) => `- [${/^# (.*)/.exec(textOf(root, page))?.[1] ?? page}](${page})\n`);
  return `${summary}\n\n# Development\n\n${others.join('')}`;
}
