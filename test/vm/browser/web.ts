/** Starts picket-web and opens its page in Chromium, for the tests, the screenshots and the benchmark. */
import { spawn } from 'node:child_process';
import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import { askForLink, webPlaces } from '#src/api/web-links.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { until } from '#test/lab/until.ts';

export const DESKTOP = { width: 1280, height: 800 };
export const PHONE = { width: 390, height: 844 };

export interface Visit {
  readonly page: Page;
  /** Browser errors, including content that the security policy has blocked. */
  readonly complaints: readonly string[];
  /** Loads another view, and waits until it has data. */
  open(path: string): Promise<void>;
}

export type OpenPage = (right: 'look' | 'command', options?: BrowserContextOptions) => Promise<Visit>;
export type AtEnd = (cleanUp: () => void | Promise<void>) => void;

/** `names` maps further host names to loopback addresses. */
export function launchBrowser(names: Readonly<Record<string, string>> = {}): Promise<Browser> {
  const mapped = Object.entries(names).map(([name, address]) => `MAP ${name} ${address}, `);
  return chromium.launch({
    executablePath: process.env['PICKET_CHROMIUM'] ?? '/usr/bin/chromium',
    // Chromium looks up its vendor's hosts at every start.
    args: [`--host-resolver-rules=${mapped.join('')}MAP * ~NOTFOUND, EXCLUDE 127.*, EXCLUDE localhost`],
  });
}

/** Starts picket-web for this control socket, and returns a function that opens the page. */
export function serveWeb(browser: Browser, socket: string, atEnd: AtEnd): OpenPage {
  const child = spawn(`${PICKET_HOME}/bin/picket-web`, ['--socket', socket, '--listen', '127.0.0.1:0'], {
    env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin' },
    stdio: 'ignore',
  });
  atEnd(() => void child.kill('SIGKILL'));
  const places = webPlaces(socket);
  return async (right, options = {}) => {
    const wanted = { right, length: 3_600_000, who: 'admin' };
    const { url } = await until('picket-web', () => askForLink(places.socket, wanted), 60_000);
    const context = await browser.newContext({ viewport: DESKTOP, ...options });
    context.setDefaultTimeout(90_000);
    atEnd(() => context.close());
    const page = await context.newPage();
    const complaints: string[] = [];
    page.on('pageerror', ({ message }) => complaints.push(message));
    page.on('console', (line) => {
      if (line.type() === 'error') complaints.push(line.text());
    });
    await page.goto(url);
    await page.locator('nav, .banner').first().waitFor();
    async function open(path: string): Promise<void> {
      await page.goto(new URL(path, url).href);
      await page.locator('nav').waitFor();
      await page.getByText('Loading…').first().waitFor({ state: 'detached' });
    }
    return { page, complaints, open };
  };
}
