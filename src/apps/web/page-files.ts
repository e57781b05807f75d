/** The page's static files, which are loaded once. */
import { createHash } from 'node:crypto';
import type { Files } from '#src/base/ports.ts';

export interface PageFile {
  readonly type: string;
  readonly data: Uint8Array;
  readonly tag: string;
}

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  css: 'text/css; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  svg: 'image/svg+xml',
};

/**
 * Returns the files by URL path, such as `/page.css`. The page itself is `/`. Without a directory, the page is compiled
 * from its sources. Rejects with HostError.
 */
export async function readPage(
  directory: string | undefined,
  files: Files,
): Promise<ReadonlyMap<string, PageFile>> {
  const found = new Map<string, PageFile>();
  for (const [name, data] of await (directory === undefined ? compile() : readAll(directory, files))) {
    const type = TYPES[name.split('.').at(-1) ?? ''];
    if (type === undefined || data === undefined) continue;
    const tag = `"${createHash('sha256').update(data).digest('base64url').slice(0, 20)}"`;
    found.set(name === 'index.html' ? '/' : `/${name}`, { type, data, tag });
  }
  return found;
}

type Contents = Iterable<readonly [name: string, data: Uint8Array | undefined]>;

async function compile(): Promise<Contents> {
  const { compilePage } = await import('./compile-page.ts');
  return (await compilePage()).files;
}

async function readAll(directory: string, files: Files): Promise<Contents> {
  const names = await files.list(directory);
  return Promise.all(names.map(async (name) => [name, await files.read(`${directory}/${name}`)] as const));
}
