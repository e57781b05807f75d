/** What the tests of a guest's definition, snapshots and firmware state have in common. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect } from 'vitest';
import type { BareHosts } from '#test/lab/bare-hosts.ts';
import type { Guest } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';

/** Guests that start only on request, and can migrate in the lab. */
export function guestsXml(...attributes: readonly string[]): string {
  const vms = attributes.map((own) => `<vm ${own} autostart="0" migrate_transport="tcp"/>`);
  return `<rm>${vms.join('\n')}</rm>`;
}

/** Runs `picket` and expects it to succeed. */
export async function picketOk(hosts: BareHosts, node: string, ...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await hosts.picket(node, ...args);
  // The summary of a test run keeps only the first line of a message.
  const output = `${stdout}${stderr}`.replaceAll(/\s*\n\s*/g, ' | ');
  expect(code, `picket ${args.join(' ')}: ${output}`).toBe(0);
}

/** Takes an external snapshot and returns the path of its overlay. */
export async function snapshot(hosts: BareHosts, node: string, guest: string, name: string): Promise<string> {
  const overlay = `${hosts.lab.shared}/${guest}.${name}`;
  const options = ['--disk-only', '--atomic', '--diskspec', `vda,file=${overlay}`];
  await hosts.virsh(node, 'snapshot-create-as', guest, name, ...options);
  return overlay;
}

/** The guest counts on its disk, so a boot that finds a lower count than the last one written has lost writes. */
export async function expectWritesIntact(guest: Guest): Promise<void> {
  await guest.ticks();
  let written = 0;
  for (const { word, count } of await guest.console()) {
    expect(word).not.toMatch(/SPLIT-BRAIN|IO-ERROR/);
    if (word === 'UP') expect(count, 'the count that a boot found').toBeGreaterThanOrEqual(written);
    if (word === 'TICK') written = count;
  }
}

/** Waits until the node's daemon has stored a definition or other state that contains `text`. */
export async function stored(hosts: BareHosts, node: string, text: string): Promise<void> {
  await until(`${node} has stored ${text}`, async () => {
    const found = await hosts.lab.exec(node, ['grep', '-rqF', '--', text, `${hosts.lab.disk(node)}/guests`]);
    return found.code === 0 ? true : undefined;
  });
}

/** Waits until the output of a virsh command matches. */
export async function virshShows(
  hosts: BareHosts,
  node: string,
  args: readonly string[],
  pattern: RegExp,
): Promise<void> {
  let last = '';
  const check = async (): Promise<true | undefined> => {
    last = (await hosts.libvirt.virsh(node, ...args)).stdout;
    return pattern.test(last) ? true : undefined;
  };
  await until(`virsh ${args.join(' ')} on ${node} with ${pattern}`, check, 30_000, () => last, 200);
}

/** Waits until status has a matching warning, or until it has none. Returns the warning. */
export async function warning(
  hosts: BareHosts,
  node: string,
  pattern: RegExp,
  isShown = true,
): Promise<string> {
  let all: readonly string[] = [];
  const check = async (): Promise<string | undefined> => {
    all = (await hosts.status(node)).warnings;
    const found = all.find((text) => pattern.test(text));
    return (found !== undefined) === isShown ? (found ?? '') : undefined;
  };
  return until(`${isShown ? 'a' : 'no'} warning with ${pattern}`, check, 60_000, () => all.join('\n'), 200);
}

/** The host loses power and stays off. */
export async function crash({ lab }: BareHosts, node: string): Promise<void> {
  await lab.setBootDelay(node, 'never');
  await lab.kill(node);
}

export async function bootAgain(hosts: BareHosts, node: string): Promise<void> {
  await hosts.lab.setBootDelay(node, 0);
  await hosts.lab.powerOff(node);
  await hosts.lab.boot(node);
  await hosts.libvirt.ready(node);
  await hosts.together();
}

/** Changes the file from which the lab defines the guest. */
export async function editXml({ xmlFile }: Guest, edit: (xml: string) => string): Promise<void> {
  await writeFile(xmlFile, edit(await readFile(xmlFile, 'utf8')));
}
