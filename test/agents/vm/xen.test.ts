/**
 * Xen guests, with replies recorded from libvirt 9.0. A migration cannot be canceled, and a guest that is arriving
 * or rebooting is reported as off.
 */
import { describe, expect, it } from 'vitest';
import { LATE, type Reply, type Script, SILENCE, scriptLibvirt } from './scripted-libvirt.ts';

const OFF = 'shut off (shutdown)';
const RUNS = 'running (booted)';
const NO_JOB = 'Job type:         None        \n';
const JOB =
  'Job type:         Unbounded   \nOperation:        Unknown     \nTime elapsed:     2079         ms\n';
const NOT_RUNNING = { error: 'Requested operation is not valid: domain is not running' };
const TARGET = { nodeName: 'n2', addresses: ['10.78.0.2'] };

/** A Xen host. The libvirt job on the guest finishes at `until`, and leaves the guest in the state `then`. */
function xen(script: Script, until = 0, then = RUNS, before = then, timeout = 60_000) {
  const at = (early: string, late: string) => (now: number) => (now < until ? early : late);
  const common: Script = {
    domstate: [at(before, then)],
    domjobinfo: [at(JOB, NO_JOB)],
    domjobabort: [{ error: 'this function is not supported by the connection driver: virDomainAbortJob' }],
  };
  return scriptLibvirt({ ...common, ...script }, { hypervisor: 'xen' }, { timeout });
}

describe('a migration', () => {
  const migrate = async (
    world: ReturnType<typeof xen>,
    attributes: Readonly<Record<string, string>> = {},
  ) => {
    const resource = { ...world.operation.resource };
    resource.attributes = { ...resource.attributes, ...attributes };
    const { migration } = world.agent;
    return world.during(
      migration?.migrate({ ...world.operation, resource }, TARGET, () => {}) ??
        Promise.reject(new Error('the agent cannot migrate')),
    );
  };

  it('that exceeds its timeout is awaited, not abandoned', async () => {
    const world = xen({ migrate: [LATE] }, 20_000, 'shut off (migrated)', RUNS, 30_000);
    expect(await migrate(world, { migrate_timeout: '6s' })).toMatchObject({
      ok: false,
      timedOut: true,
      reason: expect.stringMatching(/the migration may still be in progress$/),
    });
    expect(world.now()).toBeGreaterThanOrEqual(30_000);
    expect(world.calls).not.toContain('domjobabort g');
  });

  it('that is canceled is also awaited', async () => {
    const over = new AbortController();
    const world = xen({ migrate: [LATE] }, 20_000, 'shut off (migrated)', RUNS, 30_000);
    over.abort();
    const result = world.agent.migration?.migrate(
      { ...world.operation, cancel: over.signal },
      TARGET,
      () => {},
    );
    expect(await world.during(result ?? Promise.reject(new Error('the agent cannot migrate')))).toMatchObject(
      {
        ok: false,
      },
    );
    expect(world.calls).not.toContain('domjobabort g');
  });

  it('that is orphaned finishes before a probe reports where the guest is', async () => {
    const stayed = xen({}, 8_000, RUNS);
    const first = { ...stayed.operation, probe: true } as const;
    expect(await stayed.during(stayed.agent.monitor(first, 0))).toEqual({ status: 'running', reason: '' });
    expect(stayed.now()).toBeGreaterThanOrEqual(8_000);
    const left = xen({}, 8_000, 'shut off (migrated)', RUNS);
    expect(await left.during(left.agent.monitor({ ...left.operation, probe: true }, 0))).toMatchObject({
      status: 'not-running',
    });
    const long = xen({}, 100_000, RUNS);
    expect(await long.during(long.agent.monitor({ ...long.operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
    });
  });

  it('blocks a start or a stop on the source until it finishes', async () => {
    const start = xen({}, 8_000, 'shut off (migrated)', RUNS);
    expect(await start.during(start.agent.start(start.operation))).toEqual({
      ok: false,
      timedOut: false,
      reason: 'the guest has just migrated to another host',
    });
    const stop = xen({ shutdown: [NOT_RUNNING] }, 8_000, 'shut off (migrated)', RUNS);
    expect(await stop.during(stop.agent.stop(stop.operation))).toEqual({ ok: true });
    expect(stop.calls).not.toContain('destroy g');
  });
});

describe.each([
  ['arrives', 'shut off (migrated)'],
  ['has arrived and has not been resumed yet', 'paused (user)'],
  ['reboots', OFF],
])('a guest that %s (%s)', (_, state) => {
  it('is neither off nor running for a probe', async () => {
    const { agent, operation, during } = xen({}, 100_000, RUNS, state);
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
    });
  });

  it('is running for a probe during which it settles', async () => {
    const { agent, operation, during } = xen({}, 12_000, RUNS, state);
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'running',
      reason: '',
    });
  });

  it('does not fail a monitor', async () => {
    const { agent, operation, during } = xen({}, 12_000, RUNS, state);
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status: 'degraded' });
  });

  it('is not resumed, started or destroyed by a start', async () => {
    const { agent, operation, during, calls } = xen({}, 12_000, RUNS, state);
    expect(await during(agent.start(operation))).toEqual({ ok: true });
    expect(calls.filter((call) => /^(resume|start|destroy)/.test(call))).toEqual([]);
  });

  it('is stopped once it runs', async () => {
    let pressed = false;
    const { agent, operation, during, calls } = xen({
      domstate: [(now) => (pressed ? OFF : now < 12_000 ? state : RUNS)],
      domjobinfo: [(now) => (now < 12_000 ? JOB : NO_JOB)],
      shutdown: [
        () => {
          pressed = true;
          return '';
        },
        NOT_RUNNING,
      ],
    });
    expect(await during(agent.stop(operation))).toEqual({ ok: true });
    expect(calls).not.toContain('destroy g');
  });
});

describe('memory for an incoming guest', () => {
  const XL = (line: string): string =>
    `total_memory           : 1023\nfree_memory            : 498\nxen_commandline        : ${line}\n`;
  const DEFINITION = (mebi: number): string =>
    `<domain type='xen'><name>g</name><memory unit='MiB'>${mebi}</memory></domain>`;
  const prepare = async (mebi: number, xl: Reply) => {
    const { agent, operation, during } = xen({
      domstate: [{ error: "failed to get domain 'g'" }],
      dumpxml: [DEFINITION(mebi)],
      xl: [xl],
    });
    return during(
      agent.migration?.prepare(operation) ?? Promise.reject(new Error('the agent cannot migrate')),
    );
  };

  it('is the free memory of Xen, not of dom0', async () => {
    const fixed = XL('console=com1 dom0_mem=512M,max:512M noreboot=0');
    expect(await prepare(400, fixed)).toEqual({ ok: true });
    expect(await prepare(500, fixed)).toEqual({
      ok: false,
      timedOut: false,
      reason:
        'not enough memory: the guest needs 500 MiB, but only 498 MiB are free, of which 40 MiB are reserved for Xen',
    });
  });

  it('is left for libvirt to check if dom0 balloons or the amount is unknown', async () => {
    expect(await prepare(600, XL('placeholder'))).toEqual({ ok: true });
    expect(await prepare(600, { error: 'no xl' })).toEqual({ ok: true });
  });
});

describe('a guest that has arrived', () => {
  const migration = (world: ReturnType<typeof xen>) =>
    world.during(
      world.agent.migration?.migrate(world.operation, TARGET, () => {}) ??
        Promise.reject(new Error('the agent cannot migrate')),
    );

  it('stays paused until the coordinator has it resumed', async () => {
    const world = xen({ domstate: [RUNS, 'shut off (migrated)'] });
    expect(await migration(world)).toEqual({ ok: true });
    expect(world.calls.filter((call) => /^(migrate|resume)/.test(call))).toEqual([
      expect.stringContaining(' --suspend '),
    ]);
  });

  it('is not reported as a guest that an operator should resume', async () => {
    const { agent, operation, during } = xen({ domstate: ['paused (user)'] });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'unknown',
      reason: 'the guest is paused (user) and may be a copy left by a migration',
    });
  });

  it('is rebooted if its source is gone, because it may be older than its disk', async () => {
    const { agent, operation, during, calls } = xen({
      domstate: ['paused (user)', 'paused (user)', 'shut off (destroyed)', 'shut off (destroyed)', RUNS],
    });
    expect(await during(agent.start(operation))).toEqual({ ok: true });
    expect(calls.filter((call) => /^(resume|start|destroy)/.test(call))).toEqual(['destroy g', 'start g']);
  });
});

describe('Xen itself', () => {
  const list = (state: string): string =>
    `Name                                        ID   Mem VCPUs\tState\tTime(s)
Domain-0                                     0   512     1     r-----     104.3
g                                            3   128     1     ${state}       4.6\n`;

  it.each([
    ['is found there although it is not defined in libvirt', { error: "failed to get domain 'g'" }, '-b----'],
    ['is found there although libvirt reports it as off', OFF, '------'],
  ])('a guest %s', async (_, domstate, state) => {
    const { agent, operation, during } = xen({ domstate: [domstate], xl: [list(state)] });
    const reason = expect.stringMatching(/but Xen has a domain with its name \(see xl list\)$/);
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'unknown',
      reason,
      alive: true,
    });
    expect(await during(agent.start(operation))).toEqual({ ok: false, timedOut: false, reason });
  });

  it('shows a guest as halted after a migration although libvirt reports it as running', async () => {
    const { agent, operation, during } = xen({ domstate: [RUNS], xl: [list('---s--')] });
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status: 'failed' });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({ status: 'failed' });
  });

  it('has the guest while libvirt restarts', async () => {
    const { agent, operation, during } = xen({ domstate: [SILENCE], xl: [list('-b----')] });
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status: 'degraded' });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
      unresponsive: true,
    });
  });

  it('and libvirt do not respond: a monitor does not fail, and a probe does not report the guest as off', async () => {
    const { agent, operation, during } = xen({ domstate: [SILENCE], xl: [LATE] });
    expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'degraded' });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
    });
  });

  it('does not respond: the guest cannot be confirmed off', async () => {
    const { agent, operation, during } = xen({ domstate: [OFF], xl: [LATE] });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'unknown',
      reason: expect.stringContaining('xl list failed'),
    });
  });
});

describe('a guest that libvirt permanently reports as paused after a rejected migration', () => {
  const XL = (state: string): string =>
    `Name                                        ID   Mem VCPUs\tState\tTime(s)
g                                            3   128     1     ${state}       4.6\n`;

  /** In libvirt 9.0 with Xen 4.17, a resume is rejected unless Xen has paused the guest. */
  function refused() {
    let isPaused = false;
    let isRight = false;
    return xen({
      domstate: [() => (isRight ? 'running (unpaused)' : 'paused (migrating)')],
      migrate: [{ error: 'Hook script execution failed: picketd does not answer on this host' }],
      xl: [
        (_, line) => {
          if (line.startsWith('xl pause')) isPaused = true;
          return XL(isPaused ? '--p---' : '-b----');
        },
      ],
      resume: [
        () => {
          if (!isPaused) return { error: "Failed to resume domain '2' with libxenlight" };
          isPaused = false;
          isRight = true;
          return '';
        },
      ],
    });
  }

  it('is reported as running again when Picket abandons the migration', async () => {
    const world = refused();
    const { migration } = world.agent;
    const result = migration?.migrate(world.operation, TARGET, () => {});
    expect(await world.during(result ?? Promise.reject(new Error('the agent cannot migrate')))).toMatchObject(
      {
        ok: false,
        timedOut: false,
      },
    );
    expect(await world.during(world.agent.monitor(world.operation, 0))).toEqual({
      status: 'running',
      reason: '',
    });
  });

  it('is running for a monitor, which suggests the fix, and for a probe, which applies it', async () => {
    const { agent, operation, during } = refused();
    expect(await during(agent.monitor(operation, 0))).toEqual({
      status: 'degraded',
      reason:
        'the guest is running, but libvirt reports it as paused (migrating). To correct this, run xl pause g, then virsh resume g',
    });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'running',
      reason: '',
    });
  });

  it('is stopped by its power button', async () => {
    const { agent, operation, during, calls } = xen({
      domstate: ['paused (migrating)', 'paused (migrating)', OFF],
      xl: [XL('-b----'), XL('-b----'), ''],
      shutdown: ['', NOT_RUNNING],
    });
    expect(await during(agent.stop(operation))).toEqual({ ok: true });
    expect(calls).not.toContain('destroy g');
  });
});

describe('a migration copy with a stuck libvirt job after its source died', () => {
  function left(fields: Script = {}): ReturnType<typeof xen> {
    let defined = 0;
    return xen(
      {
        domstate: ['shut off (migrated)'],
        // The job only disappears when the guest is defined again.
        domjobinfo: [() => (defined === 2 ? NO_JOB : JOB)],
        define: [
          () => {
            defined += 1;
            return '';
          },
        ],
        shutdown: [NOT_RUNNING],
        ...fields,
      },
      0,
      OFF,
      OFF,
      165_000,
    );
  }

  it('is destroyed by a stop', async () => {
    const { agent, operation, during, calls } = left();
    expect(await during(agent.stop(operation))).toEqual({ ok: true });
    expect(calls.filter((call) => /^(xl destroy|define|undefine)/.test(call))).toEqual([
      'xl destroy g',
      'define /dev/stdin',
      'undefine --managed-save g',
      'define /dev/stdin',
    ]);
  });

  it.each([
    ['shut off (migrated)', 0],
    ['paused (migrating)', 1],
    ['in shutdown (unknown)', 1],
  ])('in the state %s causes %i reports of a forced power-off', async (state, count) => {
    const domstate = [(): string => (calls.includes('xl destroy g') ? OFF : state)];
    const { agent, operation, during, calls } = left({ domstate });
    const reports: string[] = [];
    await during(agent.stop({ ...operation, forcedOff: (reason) => reports.push(reason) }));
    expect(reports).toHaveLength(count);
  });

  it('is destroyed by a start, and the guest boots', async () => {
    let started = false;
    const { agent, operation, during } = left({
      domstate: [() => (started ? RUNS : 'shut off (migrated)')],
      start: [
        () => {
          started = true;
          return '';
        },
      ],
    });
    expect(await during(agent.start(operation))).toEqual({ ok: true });
  });
});
