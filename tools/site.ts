/** `npm run docs`: builds the manual with mdBook, as a site that works without a server or a network. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { obtainMdbook } from './site/mdbook.ts';
import { linkedFiles, summaryOf } from './site/pages.ts';

const ROOT = join(import.meta.dirname, '..');
const site = `${ROOT}/site`;
const mdbook = obtainMdbook(`${ROOT}/node_modules/.cache/mdbook`);
// mdBook publishes everything in its source directory, so it gets a copy of only the linked files.
const book = mkdtempSync(join(tmpdir(), 'picket-manual-'));
try {
  const files = linkedFiles(ROOT);
  for (const file of files) cpSync(`${ROOT}/${file}`, `${book}/src/${file}`);
  for (const file of ['book.toml', 'manual.css']) cpSync(`${ROOT}/tools/site/${file}`, `${book}/${file}`);
  writeFileSync(`${book}/src/SUMMARY.md`, summaryOf(ROOT, files));
  execFileSync(mdbook, ['build', book, '--dest-dir', site], { stdio: 'inherit' });
} finally {
  rmSync(book, { recursive: true });
}
console.log(`Open ${site}/index.html in a browser.`);
