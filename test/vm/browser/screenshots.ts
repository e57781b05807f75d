/**
 * `npm run screenshots`: regenerates the pictures of the web page in docs/. With a directory as the argument, it saves
 * every view there instead, at both widths and in both states. It requires what `npm run test:lab -- browser` requires.
 */
import { mkdir } from 'node:fs/promises';
import { ROOT, SOCKET } from '#test/lab/picket.ts';
import { createShowcase, loseNode, VIEWS } from './showcase.ts';
import { DESKTOP, launchBrowser, PHONE, serveWeb, type Visit } from './web.ts';

const [directory] = process.argv.slice(2);
const cleanUps: (() => void | Promise<void>)[] = [];

/** `manual` maps the views that the manual shows to their files. */
async function capture(
  desktop: Visit,
  phone: Visit,
  state: string,
  manual: Readonly<Record<string, string>>,
): Promise<void> {
  for (const path of directory === undefined ? Object.keys(manual) : VIEWS)
    for (const [device, { page, open }] of Object.entries(
      directory === undefined ? { desktop } : { desktop, phone },
    )) {
      await open(path);
      for (const details of await page.locator('.timeline summary').all()) await details.click();
      await page.waitForTimeout(1_500);
      const name = `${state}${path.replaceAll(/\W/g, '-')}-${device}.png`;
      const file = directory === undefined ? `${ROOT}/docs/${manual[path]}` : `${directory}/${name}`;
      await page.screenshot({ path: file, fullPage: directory !== undefined });
      console.log(file);
    }
}

try {
  if (directory !== undefined) await mkdir(directory, { recursive: true });
  const hosts = await createShowcase();
  cleanUps.push(hosts.destroy);
  const browser = await launchBrowser();
  cleanUps.push(() => browser.close());
  const openPage = serveWeb(browser, await hosts.lab.inside('n2', SOCKET), (cleanUp) =>
    cleanUps.push(cleanUp),
  );
  const desktop = await openPage('command', {
    viewport: directory === undefined ? { ...DESKTOP, height: 640 } : DESKTOP,
  });
  const phone = await openPage('command', { viewport: PHONE, colorScheme: 'dark' });
  await capture(desktop, phone, 'healthy', { '/': 'web.png', '/services': 'web-services.png' });
  if (directory === undefined) await hosts.lab.kill('n1');
  else {
    const repair = await loseNode(hosts);
    await capture(desktop, phone, 'lost', {});
    await repair();
  }
  for (const name of ['db0', 'web0', 'intranet']) await hosts.started(name, 'n2', 180_000);
  await capture(desktop, phone, 'recovered', { '/fencing': 'web-failover.png' });
} finally {
  for (const cleanUp of cleanUps.toReversed()) await cleanUp();
}
