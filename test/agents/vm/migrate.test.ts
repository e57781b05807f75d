/** Slow, rejected and orphaned migrations, and the monitor results on their source. */
import { describe, expect, it } from 'vitest';
import type { MigrationProgress } from '#src/config/agent.ts';
import {
  LATE,
  type Reply,
  type Script,
  type ScriptedLibvirt,
  SILENCE,
  scriptLibvirt,
} from './scripted-libvirt.ts';

const RUNS = 'running (booted)';
const OFF = 'shut off (migrated)';
const NO_JOB = 'Job type:         None        \n';
const JOB = 'Job type:         Unbounded   \nOperation:        Outgoing migration\n';
const SENDING = `${JOB}Data processed:   6.500 MiB\nData remaining:   62.000 MiB\nData total:       68.500 MiB\n`;
const TARGET = { nodeName: 'n2', addresses: ['10.0.0.2', '10.0.1.2'] };

async function migrate({ agent, operation, during, now }: ScriptedLibvirt) {
  const reports: (MigrationProgress & { readonly at: number })[] = [];
  const result = await during(
    agent.migration?.migrate(operation, TARGET, (progress) => reports.push({ ...progress, at: now() })) ??
      Promise.reject(new Error('the agent cannot migrate')),
  );
  return { result, reports };
}

/** `virsh migrate` returns only when the job finishes or is canceled. */
function longJob(fields: Script = {}): Script {
  let over: Reply = SENDING;
  return {
    domstate: [RUNS],
    migrate: [LATE],
    domjobinfo: [() => over],
    domjobabort: [
      () => {
        over = NO_JOB;
        return '';
      },
    ],
    ...fields,
  };
}

describe('the target', () => {
  it.each([
    [
      'Cannot recv data: root@10.0.0.2: Permission denied (publickey): Connection reset by peer',
      /^the target refused the ssh login/,
    ],
    [
      'Cannot recv data: ssh: connect to host 10.0.0.2 port 22: Connection refused: Connection reset by peer',
      /^ssh cannot reach/,
    ],
  ])(
    'that rejects the connection is not mistaken for an unresponsive local libvirt: %s',
    async (error, message) => {
      const both = scriptLibvirt({ domstate: [RUNS], migrate: [{ error }] });
      expect((await migrate(both)).result).toEqual({
        ok: false,
        timedOut: false,
        reason: expect.stringMatching(message),
      });
      const second = scriptLibvirt({
        domstate: [RUNS, RUNS, OFF],
        domjobinfo: [NO_JOB],
        migrate: [{ error }, ''],
      });
      expect((await migrate(second)).result).toEqual({ ok: true });
    },
  );

  it.each([
    ['the target has a copy', [RUNS, 'paused (user)']],
    ['the target runs the guest', [RUNS]],
    ['the target does not respond', [RUNS, RUNS, SILENCE]],
    ['the source is still paused', [RUNS, 'paused (migrating)']],
  ])('is not tried at its next address if %s', async (_case, domstate) => {
    const world = scriptLibvirt({
      domstate,
      domjobinfo: [NO_JOB],
      migrate: [{ error: 'No route to host' }, ''],
    });
    expect((await migrate(world)).result).toMatchObject({ ok: false });
    expect(world.calls.filter((call) => call.startsWith('migrate '))).toHaveLength(1);
  });

  it('whose libvirt hangs is abandoned quickly, and the guest stays on the source', async () => {
    const world = scriptLibvirt(longJob({ domjobinfo: [JOB], uri: [LATE] }), {}, { timeout: 660_000 });
    expect((await migrate(world)).result).toEqual({
      ok: false,
      timedOut: false,
      reason: 'libvirt on the target does not respond (qemu+ssh://10.0.0.2/system?no_tty=1)',
    });
    expect(world.now()).toBeLessThan(45_000);
  });

  it('whose logins are slow while it starts QEMU receives the guest', async () => {
    const world = scriptLibvirt({
      domstate: [(now) => (now < 60_000 ? RUNS : OFF)],
      migrate: [{ takes: 60_000 }],
      domjobinfo: [(now) => (now < 45_000 ? JOB : SENDING)],
      uri: [{ takes: 20_000 }],
    });
    expect((await migrate(world)).result).toEqual({ ok: true });
    expect(world.calls).not.toContainEqual(expect.stringContaining('domjobabort'));
  });

  it('that responds may be slow before any data is sent', async () => {
    const script = longJob({
      domjobinfo: [(now) => (now < 100_000 ? JOB : SENDING)],
      uri: ['qemu:///system'],
    });
    const world = scriptLibvirt(script, { migrate_timeout: '3m' }, { timeout: 240_000 });
    // The migration runs until its own timeout.
    expect((await migrate(world)).result).toMatchObject({
      reason: expect.stringMatching(/^the migration timed out after 179\.9 s/),
    });
  });
});

it('reports its progress every two seconds, however slow libvirt is', async () => {
  const world = scriptLibvirt(
    longJob({
      domjobinfo: [LATE, LATE, SENDING],
      domjobabort: [''],
    }),
    { migrate_timeout: '40s' },
    { timeout: 100_000 },
  );
  const { reports } = await migrate(world);
  const gaps = reports.slice(1).map(({ at }, index) => at - (reports[index]?.at ?? 0));
  expect(gaps.length).toBeGreaterThan(15);
  expect(Math.max(...gaps)).toBeLessThanOrEqual(2_000);
  expect(Math.min(...gaps)).toBeGreaterThanOrEqual(500);
  expect(reports.at(-1)).toMatchObject({ percent: 9 });
});

describe('post-copy', () => {
  /** The first attempt never converges. The second one switches at request number `switchesAt`. */
  function postcopy(switchesAt: number): ScriptedLibvirt {
    let job = NO_JOB;
    let requests = 0;
    const afterAbort = [RUNS, OFF];
    const script: Script = {
      migrate: [
        () => {
          job = SENDING;
          return LATE;
        },
      ],
      domjobinfo: [() => job],
      domjobabort: [
        () => {
          job = NO_JOB;
          return '';
        },
      ],
      'migrate-postcopy': [
        () => {
          requests += 1;
          return '';
        },
      ],
      domstate: [RUNS, () => afterAbort.shift() ?? (requests >= switchesAt ? 'paused (post-copy)' : RUNS)],
    };
    return scriptLibvirt(script, { migrate_timeout: '10s', postcopy: 'yes' }, { timeout: 120_000 });
  }

  it('is a second attempt, because the first one must arrive paused', async () => {
    const world = postcopy(1);
    await migrate(world);
    const [first, second] = world.calls.filter((call) => call.startsWith('migrate '));
    expect(first).toContain('--suspend');
    expect(first).not.toContain('--postcopy');
    expect(second).toContain('--postcopy --bandwidth 1 ');
  });

  it('is requested until the state of the guest confirms it, and never canceled after that', async () => {
    const world = postcopy(3);
    const { result, reports } = await migrate(world);
    expect(result).toEqual({
      ok: false,
      timedOut: true,
      reason: 'the guest is running on the target, and its memory is still being transferred',
    });
    expect(world.calls.filter((call) => call.startsWith('migrate-postcopy'))).toHaveLength(3);
    expect(world.calls.filter((call) => call === 'domjobabort g')).toHaveLength(1);
    expect(reports.map(({ words: message }) => message)).toContainEqual(
      expect.stringMatching(/^running on the target/),
    );
  });

  it('is canceled if it does not switch, before it can complete unpaused', async () => {
    const { result } = await migrate(postcopy(Infinity));
    expect(result).toMatchObject({
      ok: false,
      reason: 'the migration did not switch to post-copy within 30 s',
    });
  });
});

describe('the handover', () => {
  const probe = ({ agent, operation, during }: ScriptedLibvirt) =>
    during(agent.monitor({ ...operation, probe: true }, 0));

  it.each([
    ['the guest has left', [RUNS, OFF], '', 'running'],
    ['a paused guest has left', ['paused (user)', OFF], '', 'paused'],
    ['libvirtd has restarted since the guest left', [RUNS, OFF, 'shut off (unknown)'], '', 'running'],
    ['the reply was lost, so that any migration may have taken the guest', [RUNS, OFF], SILENCE, undefined],
    [
      'the source resumed and then crashed',
      [RUNS, 'shut off (crashed)'],
      { error: 'keepalive timeout' },
      undefined,
    ],
    ['libvirt reported success and resumed the source', [RUNS, RUNS, 'shut off (shutdown)'], '', undefined],
  ])('is reported correctly when %s', async (_case, domstate, reply, handover) => {
    const world = scriptLibvirt({ domstate, migrate: [reply] });
    await migrate(world);
    const found = await probe(world);
    expect([found.status, found.handover]).toEqual(['not-running', handover]);
    expect(world.calls).not.toContain('resume g');
  });

  it.each([
    ['paused (post-copy)', { status: 'unknown', migrating: true }],
    ['running (post-copy)', { status: 'unknown', alive: true }],
    ['running (post-copy failed)', { status: 'unknown', alive: true }],
    ['running (migrated)', { status: 'running' }],
  ])('is complete only when the target has all of the memory: %s', async (state, expected) => {
    const script = { domstate: [state], domjobinfo: [NO_JOB] };
    expect(await probe(scriptLibvirt(script))).toMatchObject(expected);
  });

  async function arrived(...later: string[]): Promise<ScriptedLibvirt> {
    const world = scriptLibvirt({ domstate: [OFF, 'paused (user)', ...later] }, { no_kill: 'yes' });
    const prepared = world.agent.migration?.prepare(world.operation);
    expect(prepared && (await world.during(prepared))).toEqual({ ok: true });
    return world;
  }

  it('is awaited by the target, which does not report its paused copy as running', async () => {
    const world = await arrived();
    expect(await probe(world)).toMatchObject({ status: 'unknown' });
    await world.agent.migration?.control(world.operation, 'keep-paused');
    expect(await probe(world)).toMatchObject({ status: 'degraded' });
  });

  it('is never replaced by a start: that destroys the copy and boots the guest', async () => {
    const world = await arrived('shut off (destroyed)', RUNS);
    expect(await world.during(world.agent.start(world.operation))).toEqual({ ok: true });
    expect(world.calls.filter((call) => /^(destroy|resume|start)/.test(call))).toEqual([
      'destroy g',
      'start g --force-boot',
    ]);
  });

  it('leaves a copy that a stop destroys in spite of no_kill', async () => {
    const world = await arrived('shut off (destroyed)');
    expect(await world.during(world.agent.stop(world.operation))).toEqual({ ok: true });
  });
});

describe('an orphaned migration', () => {
  const first = { probe: true } as const;

  it('is canceled before the first probe reports the guest as running', async () => {
    const { agent, operation, calls, during } = scriptLibvirt(longJob(), {}, first);
    expect(await during(agent.monitor(operation, 0))).toEqual({ status: 'running', reason: '' });
    expect(calls).toContain('domjobabort g');
  });

  it('may complete before it is canceled', async () => {
    const script = longJob({
      domstate: [RUNS, 'shut off (migrated)'],
      domjobabort: [{ error: 'no job is active' }],
      domjobinfo: [SENDING, NO_JOB],
    });
    const { agent, operation, during } = scriptLibvirt(script, {}, first);
    expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'not-running' });
    const late = scriptLibvirt({
      ...script,
      domstate: [RUNS, 'shut off (migrated)'],
      domjobinfo: [SENDING, NO_JOB],
    });
    expect(await late.during(late.agent.start(late.operation))).toMatchObject({
      ok: false,
      reason: 'the guest has just migrated to another host',
    });
    expect(late.calls.filter((call) => call.startsWith('start'))).toEqual([]);
  });

  it('is treated as finished once libvirt has accepted the cancellation and sends no more data', async () => {
    const { agent, operation, during, now } = scriptLibvirt(longJob({ domjobabort: [''] }), {}, first);
    expect(await during(agent.monitor(operation, 0))).toEqual({ status: 'running', reason: '' });
    expect(now()).toBeGreaterThanOrEqual(3_000);
    expect(now()).toBeLessThan(6_000);
  });

  it('leaves the state unknown while it sends data or libvirt does not respond', async () => {
    let sent = 0;
    const sending = longJob({
      domjobabort: [{ error: 'something' }],
      domjobinfo: [
        () => {
          sent += 1;
          return SENDING.replace('6.500', `${sent}`);
        },
      ],
    });
    for (const script of [sending, longJob({ domjobinfo: [SILENCE] })]) {
      const { agent, operation, during } = scriptLibvirt(script, {}, { ...first, timeout: 30_000 });
      expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'unknown' });
    }
  });

  it('is not canceled by a monitor of a guest that is known to be running', async () => {
    const { agent, operation, calls, during } = scriptLibvirt(longJob());
    expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'running' });
    expect(calls).not.toContain('domjobabort g');
  });
});

describe('an unresponsive QEMU', () => {
  it('is healthy once it responds again', async () => {
    const { agent, operation, during } = scriptLibvirt({
      domstate: [RUNS],
      domstats: [LATE, ''],
      domjobinfo: [NO_JOB],
    });
    expect(await during(agent.monitor(operation, 10))).toEqual({ status: 'running', reason: '' });
  });

  it.each([
    [NO_JOB, 'unknown'],
    [LATE, 'unknown'],
    ['Job type:         Unbounded   \nOperation:        Snapshot\n', 'degraded'],
  ])('while libvirt reports %j: %s', async (job, status) => {
    const { agent, operation, during } = scriptLibvirt({
      domstate: [RUNS],
      domstats: [LATE],
      domjobinfo: [job],
    });
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status });
  });
});

it('names the source if its libvirt does not respond', async () => {
  const libvirt = scriptLibvirt({ domstate: [SILENCE] });
  const { result } = await migrate(libvirt);
  expect(JSON.stringify(result)).toContain(`on the source node ${libvirt.operation.nodeName}: libvirt`);
});
