/**
 * Guests under Xen, with the answers that libvirt 9.0 gave for them: a migration can't be cancelled, and a guest that
 * arrives or reboots is called off.
 */
import { describe, expect, it } from 'vitest';
import { LATE, play, type Reply, type Script, SILENCE } from './play.ts';

const OFF = 'shut off (shutdown)';
const RUNS = 'running (booted)';
const NO_JOB = 'Job type:         None        \n';
const JOB =
  'Job type:         Unbounded   \nOperation:        Unknown     \nTime elapsed:     2079         ms\n';
const NOT_RUNNING = { error: 'Requested operation is not valid: domain is not running' };
const TARGET = { nodeName: 'n2', addresses: ['10.78.0.2'] };

/** A Xen host; `until`: when libvirt is done with its job on the guest, and in what state that is then. */
function xen(script: Script, until = 0, then = RUNS, before = then, timeout = 60_000) {
  const at = (early: string, late: string) => (now: number) => (now < until ? early : late);
  const common: Script = {
    domstate: [at(before, then)],
    domjobinfo: [at(JOB, NO_JOB)],
    domjobabort: [{ error: 'this function is not supported by the connection driver: virDomainAbortJob' }],
  };
  return play({ ...common, ...script }, { hypervisor: 'xen' }, { timeout });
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
        Promise.reject(new Error('it can not migrate')),
    );
  };

  it('that takes longer than it may is waited for, not given up', async () => {
    const world = xen({ migrate: [LATE] }, 20_000, 'shut off (migrated)', RUNS, 30_000);
    expect(await migrate(world, { migrate_timeout: '6s' })).toMatchObject({
      ok: false,
      timedOut: true,
      reason: expect.stringMatching(/it may still go on$/),
    });
    expect(world.now()).toBeGreaterThanOrEqual(30_000);
    expect(world.calls).not.toContain('domjobabort g');
  });

  it('that is cancelled is waited for as well', async () => {
    const over = new AbortController();
    const world = xen({ migrate: [LATE] }, 20_000, 'shut off (migrated)', RUNS, 30_000);
    over.abort();
    const result = world.agent.migration?.migrate(
      { ...world.operation, cancel: over.signal },
      TARGET,
      () => {},
    );
    expect(await world.during(result ?? Promise.reject(new Error('it can not migrate')))).toMatchObject({
      ok: false,
    });
    expect(world.calls).not.toContain('domjobabort g');
  });

  it('that nobody watches any more is over before a probe says where the guest is', async () => {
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

  it('keeps a start, and a stop, at the source until it is over', async () => {
    const start = xen({}, 8_000, 'shut off (migrated)', RUNS);
    expect(await start.during(start.agent.start(start.operation))).toEqual({
      ok: false,
      timedOut: false,
      reason: 'the guest has just gone to another host',
    });
    const stop = xen({ shutdown: [NOT_RUNNING] }, 8_000, 'shut off (migrated)', RUNS);
    expect(await stop.during(stop.agent.stop(stop.operation))).toEqual({ ok: true });
    expect(stop.calls).not.toContain('destroy g');
  });
});

describe.each([
  ['arrives', 'shut off (migrated)'],
  ['has arrived and is not let go yet', 'paused (user)'],
  ['reboots', OFF],
])('a guest that %s (%s)', (_, state) => {
  it('is neither off nor running for a probe', async () => {
    const { agent, operation, during } = xen({}, 100_000, RUNS, state);
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
    });
  });

  it('runs for a probe that sees it settle', async () => {
    const { agent, operation, during } = xen({}, 12_000, RUNS, state);
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'running',
      reason: '',
    });
  });

  it('is no failure for a monitor', async () => {
    const { agent, operation, during } = xen({}, 12_000, RUNS, state);
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status: 'degraded' });
  });

  it('is not let go, started or destroyed by a start', async () => {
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

describe('memory for a guest that comes', () => {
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
    return during(agent.migration?.prepare(operation) ?? Promise.reject(new Error('it can not migrate')));
  };

  it('is that of Xen, not that of the host', async () => {
    const fixed = XL('console=com1 dom0_mem=512M,max:512M noreboot=0');
    expect(await prepare(400, fixed)).toEqual({ ok: true });
    expect(await prepare(500, fixed)).toEqual({
      ok: false,
      timedOut: false,
      reason: 'too little memory: the guest needs 500 MiB, and 498 MiB are free, 40 of which Xen keeps',
    });
  });

  it('is for libvirt to find where the host gives its own away, and where nobody can tell', async () => {
    expect(await prepare(600, XL('placeholder'))).toEqual({ ok: true });
    expect(await prepare(600, { error: 'no xl' })).toEqual({ ok: true });
  });
});

describe('a guest that has arrived', () => {
  const migration = (world: ReturnType<typeof xen>) =>
    world.during(
      world.agent.migration?.migrate(world.operation, TARGET, () => {}) ??
        Promise.reject(new Error('it can not migrate')),
    );

  it('stands still there until its source is rid of it', async () => {
    const world = xen({ domstate: [RUNS, 'shut off (migrated)'] });
    expect(await migration(world)).toEqual({ ok: true });
    const [migrate, resume] = world.calls.filter((call) => /^(migrate|resume)/.test(call));
    expect(migrate).toContain(' --suspend ');
    expect(resume).toBe('resume g');
  });

  it('and whose libvirt does not let it go is told', async () => {
    const world = xen({ domstate: [RUNS, 'shut off (migrated)'], resume: [LATE] });
    expect(await migration(world)).toMatchObject({
      ok: false,
      reason: expect.stringMatching(/^the guest is paused on n2, whose libvirt does not answer/),
    });
  });

  it('is let go by the next daemon of its source', async () => {
    const { agent, operation, during, calls } = xen({ domstate: ['shut off (migrated)'] });
    const probe = { ...operation, probe: true, leftFor: TARGET };
    expect(await during(agent.monitor(probe, 0))).toMatchObject({ status: 'not-running' });
    expect(calls).toContain('resume g');
  });

  it('is nothing that a person should let go on', async () => {
    const { agent, operation, during } = xen({ domstate: ['paused (user)'] });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'unknown',
      reason: 'the guest is paused (user): it may be the copy of a migration',
    });
  });

  it('may be older than its disk when its source is gone: it boots', async () => {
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
    ['is found there although libvirt does not know it', { error: "failed to get domain 'g'" }, '-b----'],
    ['is found there although libvirt calls it off', OFF, '------'],
  ])('a guest %s', async (_, domstate, state) => {
    const { agent, operation, during } = xen({ domstate: [domstate], xl: [list(state)] });
    const reason = expect.stringMatching(/but Xen has one of its name \(xl list\)$/);
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'unknown',
      reason,
      alive: true,
    });
    expect(await during(agent.start(operation))).toEqual({ ok: false, timedOut: false, reason });
  });

  it('has a guest that a migration left halted, and libvirt calls it running', async () => {
    const { agent, operation, during } = xen({ domstate: [RUNS], xl: [list('---s--')] });
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status: 'failed' });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({ status: 'failed' });
  });

  it('has the guest while libvirt restarts', async () => {
    const { agent, operation, during } = xen({ domstate: [SILENCE], xl: [list('-b----')] });
    expect(await during(agent.monitor(operation, 10))).toMatchObject({ status: 'degraded' });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
    });
  });

  it('does not answer, like libvirt: no reason for a monitor to stop the guest, nor for a probe to call it off', async () => {
    const { agent, operation, during } = xen({ domstate: [SILENCE], xl: [LATE] });
    expect(await during(agent.monitor(operation, 0))).toMatchObject({ status: 'degraded' });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toMatchObject({
      status: 'unknown',
    });
  });

  it('does not answer: nobody can tell that the guest is off', async () => {
    const { agent, operation, during } = xen({ domstate: [OFF], xl: [LATE] });
    expect(await during(agent.monitor({ ...operation, probe: true }, 0))).toEqual({
      status: 'unknown',
      reason: expect.stringContaining('xl list fails'),
    });
  });
});

describe('a guest whose migration was refused before Xen stopped it: libvirt calls it paused for good', () => {
  const XL = (state: string): string =>
    `Name                                        ID   Mem VCPUs\tState\tTime(s)
g                                            3   128     1     ${state}       4.6\n`;

  /** As libvirt 9.0 and Xen 4.17 behave: a resume is refused unless Xen has paused the guest. */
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

  it('is called running again when Picket gives the migration up', async () => {
    const world = refused();
    const { migration } = world.agent;
    const result = migration?.migrate(world.operation, TARGET, () => {});
    expect(await world.during(result ?? Promise.reject(new Error('it can not migrate')))).toMatchObject({
      ok: false,
      timedOut: false,
    });
    expect(await world.during(world.agent.monitor(world.operation, 0))).toEqual({
      status: 'running',
      reason: '',
    });
  });

  it('runs for a monitor, which says what puts libvirt right, and for a probe, which does that', async () => {
    const { agent, operation, during } = refused();
    expect(await during(agent.monitor(operation, 0))).toEqual({
      status: 'degraded',
      reason:
        'the guest runs, and libvirt calls it paused (migrating): xl pause g, then virsh resume g, puts that right',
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

describe('a copy whose source has died, and on which libvirt is at work for ever', () => {
  function left(fields: Script = {}): ReturnType<typeof xen> {
    let defined = 0;
    return xen(
      {
        domstate: ['shut off (migrated)'],
        // Only a guest that libvirt knows anew is free of the job.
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

  it('is ended by a stop', async () => {
    const { agent, operation, during, calls } = left();
    expect(await during(agent.stop(operation))).toEqual({ ok: true });
    expect(calls.filter((call) => /^(xl destroy|define|undefine)/.test(call))).toEqual([
      'xl destroy g',
      'define /dev/stdin',
      'undefine --managed-save g',
      'define /dev/stdin',
    ]);
  });

  it('is ended by a start, and the guest boots', async () => {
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
