/** The links between the Markdown pages, and the references from the sources to the manual. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';

const PAGES = globSync(['*.md', '{docs,examples,bench,test,tools}/**/*.md']);
const SOURCES = globSync(['src/**/*.{ts,js}', 'packaging/**/*.{service,conf}', 'examples/**/*.{xml,yml}']);

const withoutCode = (page: string) => readFileSync(page, 'utf8').replace(/^ *```.*?^ *```/gms, '');

const headingsOf = (page: string) =>
  [...withoutCode(page).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => heading);

/** Derives the anchors from the headings, as GitHub does. */
function anchorsOf(page: string): readonly string[] {
  return headingsOf(page).map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function exists(file: string, anchor: string | undefined): boolean {
  return existsSync(file) && (anchor === undefined || anchorsOf(file).includes(anchor));
}

test('every link leads to an existing file and heading', () => {
  const broken = PAGES.flatMap((page) =>
    [...withoutCode(page).matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)/g)]
      .filter(([, path, anchor]) => !exists(path ? join(dirname(page), path) : page, anchor))
      .map(([link]) => `${page}: ${link}`),
  );
  expect(broken).toEqual([]);
});

test('the sources refer only to existing pages and headings', () => {
  const broken = SOURCES.flatMap((source) =>
    [...readFileSync(source, 'utf8').matchAll(/(?<![\w/])(docs\/[\w-]+\.md)(?:#([\w-]+))?/g)]
      .filter(([, page = '', anchor]) => !exists(page, anchor))
      .map(([reference]) => `${source}: ${reference}`),
  );
  expect(broken).toEqual([]);
});

test('the sources cite only sections that exist, and name their page', () => {
  const broken = SOURCES.flatMap((source) =>
    [...readFileSync(source, 'utf8').matchAll(/"([A-Z][^"\n]*)" in (?:(docs\/[\w-]+\.md)|the manual)/g)]
      .filter(([, section = '', page]) => page === undefined || !headingsOf(page).includes(section))
      .map(([citation]) => `${source}: ${citation}`),
  );
  expect(broken).toEqual([]);
});

test('the manual and the messages use one name for the BMC timer', () => {
  const others = [...PAGES, ...SOURCES].filter((file) =>
    /BMC watchdog|BMC's (?:watchdog|timer)/.test(readFileSync(file, 'utf8')),
  );
  expect(others).toEqual([]);
});

test('the index lists every page of the manual', () => {
  const index = readFileSync('docs/README.md', 'utf8');
  const pages = globSync('*.md', { cwd: 'docs' }).filter((page) => page !== 'README.md');
  expect(pages.filter((page) => !index.includes(`](${page})`))).toEqual([]);
});
