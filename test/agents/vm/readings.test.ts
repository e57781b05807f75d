/** Parsing of virsh 9.0 output. */
import { describe, expect, it } from 'vitest';
import { judgeState, kindOf } from '#src/agents/vm/domain-state.ts';
import { isOutgoing, jobText, percentOf } from '#src/agents/vm/job-info.ts';
import { availableKiB } from '#src/agents/vm/prepare.ts';
import { parseDomainState, parseJobInfo } from '#src/libvirt/readings.ts';

describe('domstate --reason', () => {
  it.each([
    ['running (booted)', 'running', 'running'],
    ['running (migration canceled)', 'running', 'running'],
    ['idle', 'running', 'running'],
    ['no state', 'running', 'running'],
    ['shut off', 'off', 'not-running'],
    ['shut off (crashed)', 'off', 'not-running'],
    ['paused (user)', 'suspended', 'degraded'],
    ['pmsuspended (disk)', 'suspended', 'degraded'],
    ['paused (migrating)', 'copy', 'unknown'],
    ['paused (post-copy)', 'source', 'unknown'],
    ['running (post-copy)', 'running', 'degraded'],
    ['running (post-copy failed)', 'halted', 'failed'],
    ['paused (post-copy failed)', 'halted', 'failed'],
    ['paused (saving)', 'passing', 'degraded'],
    ['in shutdown', 'passing', 'degraded'],
    ['paused (I/O error)', 'halted', 'failed'],
    ['paused (watchdog)', 'halted', 'failed'],
    ['crashed (panicked)', 'halted', 'failed'],
    // An unknown state from a later libvirt cannot be trusted.
    ['floating', 'halted', 'failed'],
  ] as const)('%s', (text, kind, status) => {
    const domain = parseDomainState(`${text}\n\n`);
    expect(domain && [kindOf(domain), judgeState(domain, 'web0').status]).toEqual([kind, status]);
  });

  it('explains why a guest is not running', () => {
    expect(judgeState({ state: 'shut off', reason: 'migrated' }, 'web0').reason).toBe(
      'the guest was migrated away',
    );
  });

  it.each(['', '\n', 'error: what', '(booted)'])('rejects an invalid state (%j)', (text) => {
    expect(parseDomainState(text)).toBeUndefined();
  });
});

const JOB = `Job type:         Unbounded   
Operation:        Outgoing migration
Time elapsed:     1646         ms
Data processed:   6.515 MiB
Data remaining:   61.145 MiB
Data total:       68.508 MiB
Memory processed: 6.515 MiB
Memory remaining: 61.145 MiB
Memory total:     68.508 MiB
Memory bandwidth: 4.960 MiB/s
Dirty rate:       0            pages/s
Page size:        4096         bytes
Iteration:        1           
Normal data:      6.500 MiB
Expected downtime: 300          ms
`;

describe('domjobinfo', () => {
  it('parses a migration job', () => {
    const job = parseJobInfo(JOB);
    expect([isOutgoing(job), percentOf(job), jobText(job)]).toEqual([true, 10, '61 of 69 MiB left, 5 MiB/s']);
  });

  it('parses later passes, and a job whose size is not known yet', () => {
    expect(jobText(parseJobInfo(JOB.replace('Iteration:        1', 'Iteration:        4')))).toMatch(
      /, pass 4$/,
    );
    const early = parseJobInfo('Job type:         Unbounded   \nOperation:        Outgoing migration\n');
    expect([percentOf(early), jobText(early)]).toEqual([undefined, 'starting']);
  });

  it.each(['Job type:         None        \n', 'Job type: Unbounded\nOperation: Save\n', ''])(
    '%j is not a job',
    (text) => {
      expect(isOutgoing(parseJobInfo(text))).toBe(false);
    },
  );
});

it('/proc/meminfo yields the memory available to guests', async () => {
  const holding = (text: string) => ({ read: async () => new TextEncoder().encode(text) });
  const text = 'MemTotal:        8009908 kB\nMemFree:          400000 kB\nMemAvailable:    2000000 kB\n';
  expect(await availableKiB(holding(text))).toBe(2_000_000);
  expect(await availableKiB(holding('nothing'))).toBeUndefined();
});
