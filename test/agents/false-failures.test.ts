/** Slow checks and routine administration do not fail a resource. Runs the real agents on a scripted host. */
import { describe, expect, it } from 'vitest';
import { createOcfAgent } from '#src/agents/ocf.ts';
import { createExistingTypes } from '#src/agents/rgmanager-types.ts';
import { verifyingAddresses } from '#src/agents/served-address.ts';
import { createSystemdAgent } from '#src/agents/systemd.ts';
import type { Commands } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { scriptLibvirt } from './vm/scripted-libvirt.ts';

const PERIODIC = { periodic: true };
/** The probe of a started service after a restart of picketd. */
const AFTER_RESTART = { probe: true, expected: true };

/** An exit code, the output of a successful call, or a timeout. */
type Outcome = number | string | 'timeout';

/** `programs` is keyed by file name and first argument that is not an option. Other programs succeed. */
function hostWith(type: string, attributes: Record<string, string>) {
  const programs: Record<string, (now: number) => Outcome> = {};
  const contents = new Map<string, string>();
  const { operation: base, during, now } = scriptLibvirt({});
  const run: Commands['run'] = async ({ file, args }) => {
    const key = `${file.split('/').at(-1)} ${args.find((one) => !one.startsWith('-'))}`;
    const outcome = programs[key]?.(now()) ?? 0;
    if (outcome === 'timeout') return { kind: 'timed-out', stdout: '', stderr: '' };
    const [code, stdout] = typeof outcome === 'string' ? [0, outcome] : [outcome, ''];
    return { kind: 'exited', code, stdout, stderr: '' };
  };
  const below = (path: string): string[] =>
    [...contents.keys()].filter((one) => one.startsWith(`${path}/`)).map((one) => one.slice(path.length + 1));
  const files: Operation['ports']['files'] = {
    ...base.ports.files,
    read: async (path) => (contents.has(path) ? new TextEncoder().encode(contents.get(path)) : undefined),
    writeDurably: async (path, data) => void contents.set(path, new TextDecoder().decode(data)),
    list: async (path) => below(path),
    stat: async (path) =>
      contents.has(path) || below(path).length > 0 ? { size: 0, mode: 0, uid: 0, kind: 'file' } : undefined,
  };
  const ports = { ...base.ports, files, commands: { ...base.ports.commands, run } };
  const operation = { ...base, resource: { type, name: 'shop', attributes }, ports, timeout: 20_000 };
  const all = [createSystemdAgent(), ...createExistingTypes(verifyingAddresses(createOcfAgent()))];
  const agent = all.find((one) => one.type === type) as Agent;
  return {
    programs,
    contents,
    start: () => during(agent.start(operation)),
    status: async (purpose: Partial<Operation>) =>
      (await during(agent.monitor({ ...operation, ...purpose }, 0))).status,
  };
}

describe('an address whose agent times out', () => {
  async function started(flags: readonly string[]) {
    const host = hostWith('ip', { address: '10.0.0.80' });
    const interfaces = (local: string): string =>
      JSON.stringify([{ ifname: 'eth0', flags, addr_info: [{ local, prefixlen: 24, secondary: true }] }]);
    host.programs['ip address'] = () => interfaces('10.0.0.1');
    expect(await host.start()).toEqual({ ok: true });
    host.programs['ip address'] = () => interfaces('10.0.0.80');
    host.programs['IPaddr2 monitor'] = () => 'timeout';
    return host;
  }

  it.each([PERIODIC, AFTER_RESTART])('has an unknown state for %j', async (purpose) => {
    expect(await (await started(['UP', 'LOWER_UP'])).status(purpose)).toBe('unknown');
  });

  it('has failed if its interface is down', async () => {
    expect(await (await started([])).status(PERIODIC)).toBe('failed');
  });
});

describe('an export that a restart or reload of the NFS server has removed', () => {
  const ROOT = '21 1 8:1 / / rw - ext4 /dev/sda1 rw';

  async function removed() {
    const host = hostWith('nfsclient', { path: '/srv/a', target: '*' });
    const state = { isExported: false };
    host.contents.set('/proc/self/mountinfo', `${ROOT}\n30 21 8:2 / /srv rw - ext4 /dev/sdb1 rw`);
    host.programs['exportfs monitor'] = () => (state.isExported ? 0 : 7);
    host.programs['exportfs start'] = () => {
      state.isExported = true;
      return 0;
    };
    expect(await host.start()).toEqual({ ok: true });
    state.isExported = false;
    return { ...host, state };
  }

  it('is restored by the next monitor', async () => {
    const host = await removed();
    expect([await host.status(PERIODIC), await host.status(PERIODIC)]).toEqual(['degraded', 'running']);
  });

  it('is not restored by a probe', async () => {
    const host = await removed();
    expect([await host.status({ probe: true }), host.state.isExported]).toEqual(['not-running', false]);
  });

  it('is not restored if its file system was unmounted', async () => {
    const host = await removed();
    host.contents.set('/proc/self/mountinfo', ROOT);
    expect([await host.status(PERIODIC), host.state.isExported]).toEqual(['not-running', false]);
  });

  it.each([
    [1, 'not-running'],
    ['timeout', 'unknown'],
  ])('and whose restoration ends with %s is %s', async (outcome, status) => {
    const host = await removed();
    host.programs['exportfs start'] = () => outcome;
    expect(await host.status(PERIODIC)).toBe(status);
  });
});

describe.each([
  ['script', { file: '/etc/init.d/shop' }],
  ['nfsserver', {}],
  ['nfsexport', { path: '/srv' }],
  ['systemd', {}],
])('%s', (type, attributes) => {
  /** The resource's own check reports it as down until `onQuery` changes that. */
  async function down(unit: string, onQuery: (up: () => void) => void = () => {}) {
    const host = hostWith(type, attributes);
    const setUp = (isUp: boolean): void => {
      host.programs['shop status'] = () => (isUp ? 0 : 3);
      host.programs['nfsserver monitor'] = () => (isUp ? 0 : 7);
      host.contents.set('/proc/fs/nfsd/threads', isUp ? '8' : '0');
    };
    host.programs['systemctl show'] = () => 'ActiveState=active';
    expect(await host.start()).toEqual({ ok: true });
    setUp(false);
    host.programs['systemctl show'] = () => {
      onQuery(() => setUp(true));
      return unit;
    };
    return host;
  }

  it.each(['ActiveState=deactivating', 'ActiveState=inactive\nJob=7', 'ActiveState=activating'])(
    'does not fail while its unit restarts (%j)',
    async (unit) => {
      const host = await down(unit);
      expect(await host.status(PERIODIC)).toBe('degraded');
      expect(await host.status(AFTER_RESTART)).toMatch(/degraded|unknown/);
    },
  );

  it('does not fail if the restart ends during the monitor', async () => {
    expect(await (await down('ActiveState=active', (up) => up())).status(PERIODIC)).toBe('running');
  });

  it('fails if its unit stays down', async () => {
    expect(await (await down('ActiveState=failed')).status(PERIODIC)).toMatch(/failed|not-running/);
  });
});

describe('the start of a unit', () => {
  it('succeeds if systemd is too slow to confirm it', async () => {
    const { programs, start } = hostWith('systemd', {});
    programs['systemctl show'] = () => 'ActiveState=inactive';
    programs['systemctl start'] = () => {
      programs['systemctl show'] = () => 'timeout';
      return 0;
    };
    expect(await start()).toEqual({ ok: true });
  });

  it.each(['ActiveState=failed', 'ActiveState=activating\nSubState=auto-restart'])(
    'fails if the program of a Type=simple unit exits during its startup (%j)',
    async (later) => {
      const { programs, start } = hostWith('systemd', {});
      programs['systemctl show'] = (now) => `Type=simple\n${now < 500 ? 'ActiveState=active' : later}`;
      expect(await start()).toMatchObject({ ok: false });
    },
  );
});

it.each([
  ['paused (saving)', 'degraded'],
  ['running (booted)', 'failed'],
])('a guest that is %s after its status_program has failed is %s', async (state, status) => {
  const { agent, operation, during } = scriptLibvirt(
    { domstate: ['running (booted)', state], bash: [{ error: 'no reply' }] },
    { status_program: 'check' },
    PERIODIC,
  );
  expect((await during(agent.monitor(operation, 10))).status).toBe(status);
});
