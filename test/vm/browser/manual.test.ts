/** The manual that `npm run docs` builds, opened from the file system in Chromium without a network. */
import { execFileSync } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ROOT } from '#test/lab/install.ts';
import { DESKTOP, launchBrowser } from './web.ts';

const SITE = `${ROOT}/site`;
const complaints: string[] = [];
let browser: Browser;
let page: Page;

beforeAll(async () => {
  execFileSync(process.execPath, [`${ROOT}/tools/site.ts`]);
  browser = await launchBrowser();
  page = await browser.newPage({ viewport: DESKTOP, offline: true });
  page.on('pageerror', ({ message }) => complaints.push(message));
  page.on('requestfailed', (request) => {
    if (request.failure()?.errorText !== 'net::ERR_ABORTED') complaints.push(request.url());
  });
});
afterAll(() => browser?.close());

test('every page loads completely, and its links lead to existing files and headings', async () => {
  const targets = new Set<string>();
  const links = new Set<string>();
  for (const file of globSync(`${SITE}/**/*.html`).filter((one) => !/\/(404|toc)\.html$/.test(one))) {
    const { href } = pathToFileURL(file);
    await page.goto(href);
    for (const id of await page.locator('[id]').evaluateAll((all) => all.map((one) => one.id)))
      targets.add(`${href}#${id}`);
    const own = await page
      .locator('main a[href]')
      .evaluateAll((all: HTMLAnchorElement[]) => all.map((one) => one.href));
    for (const link of own) if (link.startsWith('file:')) links.add(link);
  }
  expect(links.size).toBeGreaterThan(500);
  expect(
    [...links].filter((link) => (link.includes('#') ? !targets.has(link) : !existsSync(fileURLToPath(link)))),
  ).toEqual([]);
  expect(complaints).toEqual([]);
});

test('the navigation has the four parts, and the search finds a runbook', async () => {
  await page.goto(pathToFileURL(`${SITE}/index.html`).href);
  expect(await page.locator('.part-title').allTextContents()).toEqual([
    'Tutorial',
    'Tasks',
    'Explanations',
    'Reference',
    'Development',
  ]);
  await page.getByRole('button', { name: 'Toggle Searchbar' }).click();
  await page.getByRole('searchbox').pressSequentially('host witness lost', { delay: 100 });
  await page.getByRole('link', { name: /» A host and the witness are both lost/ }).click();
  await page.waitForURL(/runbooks\.html.*#a-host-and-the-witness-are-both-lost/);
  expect(complaints).toEqual([]);
});
