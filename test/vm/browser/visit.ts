/** Opens the web page of a node in a test, and checks its accessibility. */
import axe from 'axe-core';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { type AtEnd, launchBrowser, type OpenPage, serveWeb } from './web.ts';

let browser: Browser;

/** One browser for all tests of a file. */
export function useBrowser(): void {
  beforeAll(async () => {
    browser = await launchBrowser();
  });
  afterAll(() => browser?.close());
}

/** Starts picket-web for this control socket until the test ends or `atEnd` fires. */
export function startWeb(socket: string, atEnd: AtEnd = onTestFinished): OpenPage {
  return serveWeb(browser, socket, atEnd);
}

/** Returns all findings of axe-core, and a finding if the page is wider than the window. */
export async function faultsOf(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  const { violations } = await page.evaluate<axe.AxeResults>('axe.run()');
  const isTooWide = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth);
  return [
    ...violations.flatMap(({ id, impact, nodes }) =>
      nodes.map(({ html }) => `${impact} ${id}: ${html.slice(0, 150)}`),
    ),
    ...(isTooWide ? ['the page scrolls horizontally'] : []),
  ];
}
