/** Failures that leave a resource looking active. The scripted output is in the format of the real programs and kernel. */
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { type CommandOutcome, pause } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { redactingAgents } from '#src/config/secrets/redacting-agents.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { scriptLibvirt } from './vm/scripted-libvirt.ts';

type Reply = string | CommandOutcome | Promise<CommandOutcome>;

const exited = (code: number, stderr = ''): CommandOutcome => ({ kind: 'exited', code, stdout: '', stderr });
let hosts = 0;

/** `reply` receives the command line without its directory. Programs without a reply succeed. */
function hostWith(
  type: string,
  attributes: Record<string, string>,
  reply: (line: string) => Reply | undefined,
) {
  const contents = new Map<string, string>();
  const { operation: base, during } = scriptLibvirt({});
  const ports: Operation['ports'] = {
    ...base.ports,
    commands: {
      ...base.ports.commands,
      run: async ({ file, args }) => {
        const found = reply([file.split('/').at(-1), ...args].join(' ')) ?? '';
        return typeof found === 'string' ? { kind: 'exited', code: 0, stdout: found, stderr: '' } : found;
      },
    },
    files: {
      ...base.ports.files,
      read: async (path) => (contents.has(path) ? new TextEncoder().encode(contents.get(path)) : undefined),
      writeDurably: async (path, data) => void contents.set(path, new TextDecoder().decode(data)),
      list: async () => [],
      stat: async (path) => (contents.has(path) ? { size: 0, mode: 0, uid: 0, kind: 'file' } : undefined),
    },
  };
  const operation = {
    ...base,
    resource: { type, name: 'db', attributes },
    ports,
    nodeName: 'n1',
    timeout: 20_000,
  };
  const agent = redactingAgents(agents, createRedactor(['correct-horse'])).find(type) as Agent;
  return {
    contents,
    start: (more: Partial<Operation> = {}) => during(agent.start({ ...operation, ...more })),
    monitor: (purpose: Partial<Operation> = { periodic: true }) =>
      during(agent.monitor({ ...operation, ...purpose }, 0)),
    wait: (delay: number) => during(pause(ports.clock, delay)),
  };
}

describe('a file system', () => {
  /** Agents remember their mounts, so each test has its own mount point. */
  async function mounted(first: string, options = '', type = 'fs') {
    const path = `/srv/db${hosts++}`;
    const state = { stat: exited(0) };
    const attributes = {
      mountpoint: `${path}/`,
      directory: path,
      agent: 'Filesystem',
      device: '/dev/sdb',
      options,
    };
    const host = hostWith(type, attributes, (line) => (line.startsWith('stat ') ? state.stat : undefined));
    const show = (fields: string): void =>
      void host.contents.set('/proc/self/mountinfo', `30 21 8:2 / ${path} ${fields}\n`);
    show(first);
    expect(await host.start()).toEqual({ ok: true });
    return { ...host, show, state };
  }
  const WRITABLE = 'rw,relatime shared:9 - ext4 /dev/sdb rw,errors=remount-ro';
  const READ_ONLY = 'ro,relatime - ext4 /dev/sdb ro';

  it.each([
    'rw,relatime - ext4 /dev/sdb rw,abort,errors=remount-ro,emergency_ro',
    'rw,relatime - ext4 /dev/sdb rw,emergency_ro',
    'rw,relatime - ext4 /dev/sdb rw,shutdown',
    'rw,relatime shared:9 - ext4 /dev/sdb ro,errors=remount-ro',
    READ_ONLY,
  ])('fails when it changes to %s', async (fields) => {
    for (const type of ['fs', 'ocf']) {
      const host = await mounted(WRITABLE, 'noatime,errors=remount-ro', type);
      expect(await host.monitor()).toMatchObject({ status: 'running' });
      host.show(fields);
      expect(await host.monitor()).toEqual({
        status: 'failed',
        reason: expect.stringContaining('journalctl -k on n1'),
      });
      expect(await host.monitor({ probe: true })).toMatchObject({ status: 'running' });
    }
  });

  it.each([
    [READ_ONLY, 'noatime,ro', 'running'],
    ['ro - squashfs /dev/sdb ro', '', 'running'],
    [READ_ONLY, '', 'degraded'],
  ])('that is mounted as %s with options=%j is %s', async (fields, options, status) => {
    expect(await (await mounted(fields, options)).monitor()).toMatchObject({ status });
  });

  it('fails when XFS has shut down, but not when it is slow', async () => {
    const host = await mounted('rw - xfs /dev/sdb rw');
    host.state.stat = { kind: 'timed-out', stdout: '', stderr: '' };
    expect(await host.monitor()).toMatchObject({ status: 'running' });
    host.state.stat = exited(1, "stat: cannot statx '/srv/db': Input/output error\n");
    expect(await host.monitor()).toMatchObject({ status: 'failed' });
  });
});

describe('an address', () => {
  const [OWN, PORT, OTHER] = ['9A:56:FE:7B:5E:F3', '6E:B2:A7:A0:7F:60', '7E:1F:51:10:0B:80'];
  const from = (mac: string): string => `Unicast reply from 10.0.0.80 [${mac}]  0.577ms\n`;

  async function served(address: string, answers: (line: string) => Reply, more = {}) {
    const addresses = [{ local: '10.0.0.1', prefixlen: 24 }];
    const host = hostWith('ip', { address, ...more }, (line) => {
      if (/^(?:arping|ndisc6) /.test(line)) return answers(line);
      const flags = ['UP', 'LOWER_UP'];
      return JSON.stringify([
        { ifname: 'eth1', flags, address: OWN.toLowerCase(), permaddr: PORT.toLowerCase(), addr_info: [] },
        { ifname: 'bond0', flags, address: OWN.toLowerCase(), addr_info: addresses },
      ]);
    });
    expect(await host.start()).toEqual({ ok: true });
    addresses.push({ local: address, prefixlen: 24 });
    return host;
  }

  it.each<[string, string, (line: string) => Reply]>([
    ['ARP', '10.0.0.80', () => from(OTHER)],
    ['ARP after this host', '10.0.0.80', (line) => from(PORT) + (line.includes(' -D ') ? '' : from(OTHER))],
    ['a neighbor solicitation', 'fd00::80', (line) => (line.startsWith('ndisc6') ? `${OTHER}\n` : '')],
  ])('is degraded if another machine answers %s', async (_, address, answers) => {
    expect(await (await served(address, answers)).monitor()).toEqual({
      status: 'degraded',
      reason: expect.stringContaining(`${OTHER.toLowerCase()}) also answers for ${address} on bond0`),
    });
  });

  it.each<[string, Reply, object?]>([
    ['another interface of this host answers', from(PORT)],
    [
      'its own announcement returns',
      `Broadcast request from 10.0.0.80 [${OWN}] for 10.0.0.80 [FF:FF:FF:FF:FF:FF]\n`,
    ],
    ['arping is missing', { kind: 'not-started', reason: 'no such program', missing: true }],
    ['the detection is turned off', from(OTHER), { detect_duplicates: 'no' }],
  ])('is healthy if %s', async (_, reply, more) => {
    expect(await (await served('10.0.0.80', () => reply, more)).monitor()).toMatchObject({
      status: 'running',
    });
  });

  it('stays degraded between probes and after a lost reply, until the conflict ends', async () => {
    const replies = [from(OTHER), '', from(OTHER)];
    const host = await served('10.0.0.80', () => replies.shift() ?? '');
    const seen: string[] = [];
    while (seen.length < 5) {
      seen.push((await host.monitor()).status);
      await host.wait(10_000);
    }
    expect(seen).toEqual(['degraded', 'degraded', 'degraded', 'degraded', 'running']);
  });
});

describe('a unit', () => {
  const command = (path: string): string => `{ path=${path} ; argv[]=${path} ; ignore_errors=no }`;
  const ONESHOT = `Id=db.service\nActiveState=active\nType=oneshot\nRemainAfterExit=yes\nExecStart=${command('/bin/true')}`;
  const UMBRELLA = `${ONESHOT}\nRequires=system.slice sysinit.target\nWants=db@main.service`;

  it.each([
    [UMBRELLA, 'degraded', 'replace it with <systemd name="db@main"/>'],
    [`${ONESHOT}\nConsistsOf=db@main.service`, 'degraded', 'a failure of db@main.service'],
    [ONESHOT, 'degraded', 'the unit that runs the program'],
    [`${UMBRELLA}\nBindsTo=db@main.service`, 'running', ''],
    [`ExecStart=${command('/sbin/setup')}\n${ONESHOT}`, 'running', ''],
    [`${ONESHOT}\nExecStop=${command('/sbin/flush')}`, 'running', ''],
  ])('with %j is %s', async (shown, status, reason) => {
    expect(await hostWith('systemd', {}, () => shown).monitor()).toEqual({
      status,
      reason: expect.stringContaining(reason),
    });
  });

  it('that is a target is degraded until its members are in cluster.xml too', async () => {
    const host = hostWith(
      'systemd',
      { unit: 'db.target' },
      () => 'Id=db.target\nActiveState=active\nWants=a.service',
    );
    expect(await host.monitor()).toMatchObject({ status: 'degraded' });
    await host.start({ units: ['db.target', 'a.service'] });
    expect(await host.monitor()).toMatchObject({ status: 'running' });
  });

  const [OLD, NEW] = ['0'.repeat(32), 'a'.repeat(32)];
  function failing(journal: Reply, invocation = NEW) {
    let id = OLD;
    return hostWith('systemd', {}, (line) => {
      if (line.startsWith('journalctl')) return line.endsWith(` _SYSTEMD_INVOCATION_ID=${id}`) ? journal : '';
      if (!line.includes(' start '))
        return `Id=db.service\nLoadState=loaded\nActiveState=failed\nResult=exit-code\nInvocationID=${id}`;
      id = invocation;
      return exited(1, 'Job for db.service failed.');
    });
  }

  it('that fails quotes a short, harmless part of its journal without secrets', async () => {
    const host = failing(
      `a\nb\n${'x'.repeat(5_000)}\n\u001b[31mlogin\u001b[0m correct-horse\u0007 refused\nwrong owner\n`,
    );
    const quoted = `; see journalctl -u db.service on n1, which ends with: “b | ${'x'.repeat(159)}… | login ***  refused | wrong owner”`;
    expect(await host.start()).toMatchObject({
      reason: `systemctl: Job for db.service failed. (exit code 1)${quoted}`,
    });
    expect(await host.monitor()).toEqual({
      status: 'not-running',
      reason: `db.service has failed (exit-code)${quoted}`,
    });
  });

  it('whose output has no invocation ID quotes the lines since its start', async () => {
    const host = hostWith('systemd', {}, (line) => {
      if (line.startsWith('journalctl'))
        return /--since=@\S+ _SYSTEMD_UNIT=db/.test(line) ? 'wrong owner' : '';
      return line.includes(' start ') ? exited(1) : 'LoadState=loaded\nActiveState=failed';
    });
    expect(await host.start()).toMatchObject({ reason: expect.stringContaining('ends with: “wrong owner”') });
  });

  it.each<[string, Reply, string]>([
    ['belongs to an earlier invocation', 'an old error', OLD],
    ['hangs', new Promise(() => {}), NEW],
  ])('that fails to start only names the journal if that %s', async (_, journal, invocation) => {
    expect(await failing(journal, invocation).start()).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/see journalctl -u db\.service on n1$/),
    });
  });
});
