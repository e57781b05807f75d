/** The commands in a cluster of the previous release and the current code. Failovers are in test/integration/upgrade. */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { PICKET_HOME } from '#test/lab/install.ts';
import { run } from '#test/lab/run.ts';
import { installReleased, RELEASE } from '#test/released/install.ts';
import { thorough } from '#test/runner/full-length.ts';
import { createCluster, type Daemon } from './harness.ts';
import { SERVICES } from './settings.ts';

const owners = async (daemon: Daemon) => (await daemon.status()).services.map(({ owner }) => owner);

test.each([['coordinator', 'n1'], ...(thorough ? [['member', 'n2']] : [])])(
  'the %s runs the release',
  async (_, old) => {
    const cluster = await createCluster();
    const failing = `${cluster.directory}/failing`;
    const script = `${cluster.directory}/health`;
    await writeFile(script, `#!/bin/sh\ntest ! -e ${failing}\n`, { mode: 0o755 });
    await cluster.configure({
      rm: `<health name="san" script="${script}" interval="1s"/>${SERVICES}`,
    });
    const released = `${cluster.directory}/released`;
    installReleased(released);
    const optionsOf = (node: string) => (node === old ? { picketd: `${released}/bin/picketd` } : {});
    const [n1, n2] = await cluster.startPair(optionsOf('n2'), optionsOf('n1'));

    /** Uses the command line of the other version, as between a package upgrade and the restart of the daemon. */
    async function picket(node: string, ...args: string[]): Promise<string> {
      const program = `${node === old ? PICKET_HOME : released}/bin/picket`;
      const { code, stdout, stderr } = await run([program, '--socket', cluster.socket(node), ...args]);
      expect(code, `picket ${args.join(' ')} on ${node}: ${stdout}${stderr}`).toBe(0);
      return stdout;
    }

    // A mixed cluster is visible, but it is not a problem.
    const upgraded = old === 'n1' ? 'n2' : 'n1';
    const onUpgraded = (...args: string[]) =>
      run([`${PICKET_HOME}/bin/picket`, '--socket', cluster.socket(upgraded), ...args]);
    expect((await onUpgraded('status')).stdout).toMatch(new RegExp(`^Versions: .*${RELEASE.commit}`, 'm'));
    // A busy machine can cause other warnings, such as late heartbeats.
    const { stdout: check } = await onUpgraded('status', '--check');
    expect(check).toMatch(/^PICKET (OK|WARNING)/);
    expect(check).not.toMatch(/build|upgrad|older/i);

    const { webLinks } = (old === 'n1' ? n2 : n1).client;
    const link = {
      id: '0123abcd',
      who: 'alice',
      right: 'look',
      by: 'root',
      tokenHash: 'a'.repeat(64),
    } as const;
    expect(await webLinks.issue({ ...link, expires: Date.now() + 60_000 })).toMatchObject({
      code: 'SUCCESS',
    });
    expect(await webLinks.revoke({ by: 'root' })).toMatchObject({ code: 'SUCCESS' });

    // The member forwards these commands to the coordinator.
    await picket('n2', 'relocate', 'a', 'n2');
    await picket('n2', 'disable', 'b');
    await picket('n2', 'standby', 'n1');
    expect(await owners(n1)).toEqual(['n2', null]);
    for (const node of ['n1', 'n2']) {
      expect(await picket(node, 'why', 'b')).toContain('disabled');
      expect(await picket(node, 'status')).toContain('standby');
    }
    await picket('n2', 'online', 'n1');
    await picket('n2', 'enable', 'b', 'n1');
    expect(await picket('n2', 'explain', 'b')).toContain('n1');
    expect(await picket('n2', 'fence', 'n1', '--test')).toContain('f-n1');

    // Each version queries the other.
    for (const { node, client } of [n1, n2]) {
      expect(JSON.parse(await picket(node, 'doctor', '--json'))).toHaveProperty('findings');
      expect((await client.doctor.look()).nodes).toMatchObject([{ problem: '' }, { problem: '' }]);
      const check = await client.config.check(await readFile(cluster.config, 'utf8'), 'cluster.xml');
      expect(check.nodes).toMatchObject([{ problems: expect.any(Array), reason: null }]);
      await picket(node, 'check', '--all-nodes', cluster.config);
      const { nodes } = await client.guests.look([]);
      expect(nodes.map(({ absence }) => absence)).toEqual([undefined, undefined]);
    }
    for (const { node, client } of [n1, n2]) {
      const other = node === 'n1' ? 'n2' : 'n1';
      const collected = await client.report.ask(other, { from: Date.now() - 60_000, to: Date.now() });
      const part = 'part' in collected ? collected.part : expect.unreachable(JSON.stringify(collected));
      expect(await client.report.ask(other, { part, piece: 0 })).toHaveProperty('data');
    }

    // Each version publishes its health, and reads that of the other.
    async function bothReport(state: string): Promise<void> {
      for (const daemon of [n1, n2])
        await daemon.statusWhere(`the health of both nodes is ${state}`, ({ nodes }) =>
          nodes.every(({ health }) => health?.[0]?.state === state),
        );
    }
    await bothReport('ok');
    await writeFile(failing, '');
    await bothReport('failing');
    await rm(failing);

    const next = `${cluster.directory}/next.xml`;
    const text = await readFile(cluster.config, 'utf8');
    await writeFile(next, text.replace('config_version="1"', 'config_version="2"'));
    await picket('n2', 'config', 'push', next);
    for (const node of ['n1', 'n2'])
      expect(await picket(node, 'config', 'show')).toContain('config_version="2"');

    for (const node of ['n1', 'n2'])
      expect(JSON.parse(await picket(node, 'check', '--all-nodes', '--json', next)).nodes).toMatchObject([
        { reason: null },
      ]);

    for (const node of ['n1', 'n2']) await picket(node, 'shutdown', '--dry-run');
    await writeFile(
      next,
      text.replace('config_version="1"', 'config_version="3"').replace('</cluster>', '<backup to="/srv"/>$&'),
    );
    for (const command of [
      ['push', next],
      ['apply', next, '--yes'],
    ]) {
      const { stdout, stderr } = await onUpgraded('config', ...command);
      expect(stdout + stderr).toContain(`Upgrade ${old} first`);
    }
    await writeFile(next, `${text}<!-- A comment. -->\n`);
    expect(await onUpgraded('config', 'apply', next, '--yes')).toMatchObject({ code: 0 });

    const backup = {
      target: '/backup',
      pid: process.pid,
      startTicks: 0,
      since: 1,
      start: 1,
      next: 2,
      guests: ['g1'],
    };
    await (upgraded === 'n1' ? n1 : n2).client.backups.claim(backup);
    await n1.event('backup.failed');
    expect(await picket('n1', 'status')).toContain('/backup');

    for (const daemon of [n1, n2]) expect(daemon.stdout()).not.toMatch(/an invalid (request|reply|report)/);
  },
);
