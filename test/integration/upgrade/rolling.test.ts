/**
 * Released versions and the version under test in one cluster. They fail over to each other, and each host is upgraded
 * while its services run.
 */
import { rename, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { PICKET_HOME } from '#test/lab/install.ts';
import type { Lab } from '#test/lab/lab.ts';
import { ROOT, SOCKET } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { installReleased } from '#test/released/install.ts';
import { freshMembers } from '../support/member-fixture.ts';

const RELEASED = join(ROOT, 'node_modules/.cache/picket-released');

beforeAll(() => {
  installReleased(`${RELEASED}/n1`, 'd5b010b7');
  installReleased(`${RELEASED}/n2`, '0.1.0');
});

const homeOf = (lab: Lab, node: string): string => `${lab.shared}/picket-${node}`;

/** Replaces the node's /usr/lib/picket, as a package upgrade does. */
async function put(lab: Lab, node: string, installation: string): Promise<void> {
  await symlink(installation, `${homeOf(lab, node)}.new`);
  await rename(`${homeOf(lab, node)}.new`, homeOf(lab, node));
}

const fixture = freshMembers(2, 5_000, async (lab, node) => {
  await put(lab, node, `${RELEASED}/${node}`);
  return homeOf(lab, node);
});

/** Upgrades one host while its services run, as described in docs/install.md. */
async function update(node: string): Promise<void> {
  const { members } = fixture;
  await fixture.undisturbed(async () => {
    await put(members.lab, node, PICKET_HOME);
    const before = (await members.status(node)).view?.epoch ?? 0;
    const restart = [`${PICKET_HOME}/bin/picket`, '--socket', SOCKET, 'restart-daemon'];
    const { code, stderr } = await members.lab.exec(node, restart, { timeout: 60_000 });
    expect(stderr).toBe('');
    expect(code).toBe(0);
    // The command returns before the daemon exits, so both nodes may still be in the old view.
    await until(
      'the view of the new daemon',
      async () => {
        const status = await members.status(node).catch(() => undefined);
        return (status?.view?.epoch ?? 0) > before || undefined;
      },
      60_000,
    );
  });
}

/** Each host dies once, and its peer takes over its services. */
async function failOverBothWays(): Promise<void> {
  const { members } = fixture;
  for (const node of members.nodes) {
    const [other = ''] = members.nodes.filter((one) => one !== node);
    const { length } = await members.lab.powerLog(node);
    await members.lab.setBootDelay(node, 'never');
    await members.lab.kill(node);
    await members.carriedBy([other]);
    await members.lab.setBootDelay(node, 0);
    await members.lab.boot(node);
    await members.settled();
    const fate = (await members.lab.powerLog(node)).slice(length).map(({ what }) => what);
    // A command that was acknowledged too late is repeated.
    expect(fate.join(' ')).toMatch(/^crash (off )+boot$/);
  }
}

test('a host is upgraded while its services run, and works with a peer that is not', async () => {
  await update('n1');
  await failOverBothWays();
});

test('the second host is upgraded, and both fail over as before', async () => {
  await update('n2');
  await failOverBothWays();
});
