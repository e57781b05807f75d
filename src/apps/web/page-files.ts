/** The page's static files, which are read once and served unmodified. */
import { createHash } from 'node:crypto';
import type { Files } from '#src/host/ports.ts';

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

/** Returns the files by URL path, such as `/page.css`. The page itself is `/`. Rejects with HostError. */
export async function readPage(directory: string, files: Files): Promise<ReadonlyMap<string, PageFile>> {
  const found = new Map<string, PageFile>();
  for (const name of await files.list(directory)) {
    const type = TYPES[name.split('.').at(-1) ?? ''];
    const data = type === undefined ? undefined : await files.read(`${directory}/${name}`);
    if (type === undefined || data === undefined) continue;
    const tag = `"${createHash('sha256').update(data).digest('base64url').slice(0, 20)}"`;
    found.set(name === 'index.html' ? '/' : `/${name}`, { type, data, tag });
  }
  return found;
}
