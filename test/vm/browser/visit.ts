/** Opens the web page of a node in Chromium. */
import { spawn } from 'node:child_process';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { askForLink, webPlaces } from '#src/api/web-links.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { until } from '#test/lab/until.ts';

export const CHROMIUM = '/usr/bin/chromium';
let browser: Browser;

/** One browser for all tests of a file. */
export function useBrowser(): void {
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  });
  afterAll(() => browser?.close());
}

export interface Visit {
  readonly page: Page;
  /** Browser errors, including content that the security policy has blocked. */
  readonly complaints: readonly string[];
}

/** Starts picket-web for this control socket until the test ends or `atEnd` fires. Returns a function that opens the page. */
export function startWeb(
  socket: string,
  atEnd: (end: () => void | Promise<void>) => void = onTestFinished,
): (right: 'look' | 'command', options?: BrowserContextOptions) => Promise<Visit> {
  const child = spawn(`${PICKET_HOME}/bin/picket-web`, ['--socket', socket, '--listen', '127.0.0.1:0'], {
    env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin' },
    stdio: 'ignore',
  });
  atEnd(() => void child.kill('SIGKILL'));
  const places = webPlaces(socket);
  return async (right, options = {}) => {
    const wanted = { right, length: 3_600_000, who: 'erika' };
    const { url } = await until('picket-web', () => askForLink(places.socket, wanted));
    const context = await browser.newContext(options);
    atEnd(() => context.close());
    const page = await context.newPage();
    const complaints: string[] = [];
    page.on('pageerror', ({ message }) => complaints.push(message));
    page.on('console', (line) => {
      if (line.type() === 'error') complaints.push(line.text());
    });
    await page.goto(url);
    return { page, complaints };
  };
}
