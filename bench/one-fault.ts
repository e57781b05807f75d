/** bench:one-fault measures what the clients of the reference pair see after each single fault. */
import { loadavg } from 'node:os';
import { columns } from '#src/views/columns.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { createNamespacePair } from '#test/lab/pair/namespace-pair.ts';
import { HOSTS } from '#test/lab/pair/pair.ts';
import { ROWS } from '#test/lab/pair/rows.ts';
import { describeOutcome, type Outcome, runTrial, WRITES_DURING_FAULT } from '#test/lab/pair/trial.ts';
import { systemdMissing } from '#test/lab/systemd-hosts.ts';
import { options } from './lib/args.ts';
import { progress, report } from './lib/stats.ts';

const HELP = `Usage: npm run bench:one-fault -- [--rows A,B] [--hosts A,B] [--writes N]

Inject single faults into two hosts (namespaces) with real systemd and libvirt, and simulated DRBD. Each host runs a Linux
guest, to which a client sends four numbered TCP writes per second. Requires root and the test packages. Each fault takes
one to three minutes per host.

  --hosts      the hosts on which each fault is injected (${HOSTS.join(',')})
  --writes N   number of writes that each guest must acknowledge before the fault is undone (${WRITES_DURING_FAULT})
  --rows       (all)
${ROWS.map(({ number, fault }) => `${String(number).padStart(8)}  ${fault}`).join('\n')}

guests lists the guest of the affected host, and then that of its peer. gap is the longest time between two acknowledged
writes, in ms. lost is the number of acknowledged writes that are missing from the disk. poweredOff lists the hosts whose
BMC received a command to power off or reset. The benchmark fails if a write is lost, or if the cluster does not return
to "Failover ready" without a command.`;

interface Result extends Outcome {
  readonly row: number;
  readonly fault: string;
  readonly host: string;
}

const HEADINGS = ['ROW', 'FAULT', 'HOST', 'GAP', 'GAP ON PEER', 'LOST WRITES', 'BOOTS', 'POWERED OFF'];

const total = ({ guests }: Outcome, field: 'lost' | 'boots'): number =>
  guests.reduce((sum, guest) => sum + guest[field], 0);

function table(results: readonly Result[]): string {
  const rows = results.map((result) => [
    result.row,
    result.fault,
    result.host,
    ...result.guests.map(({ gap }) => `${(gap / 1_000).toFixed(1)} s`),
    total(result, 'lost'),
    total(result, 'boots'),
    result.poweredOff.join(', ') || 'none',
  ]);
  const cells = [HEADINGS, ...rows].map((row) => row.map((value) => ({ text: String(value) })));
  return columns(cells, Infinity, 0).join('\n');
}

const { numbers, lists } = options(HELP, { writes: WRITES_DURING_FAULT }, [], {
  rows: [...new Set(ROWS.map(({ number }) => String(number)))],
  hosts: HOSTS,
});
const missing = (await systemdMissing()) ?? (await libvirtMissing());
if (missing !== undefined) throw new Error(`bench:one-fault ${missing}`);

const rows = lists.rows.flatMap((selected) => ROWS.filter(({ number }) => number === Number(selected)));
const results: Result[] = [];
const pair = await createNamespacePair();
try {
  for (const row of rows) {
    for (const host of lists.hosts) {
      progress(`row ${row.number} on ${host}: ${row.fault}`);
      const outcome = await runTrial(pair, row, host, numbers.writes);
      progress(describeOutcome(outcome));
      if (total(outcome, 'lost') > 0) throw new Error('acknowledged writes were lost');
      results.push({ row: row.number, fault: row.fault, host, ...outcome });
    }
  }
  progress(table(results));
  report({ bench: 'one-fault', writes: numbers.writes, results, load: loadavg()[0] });
} catch (error) {
  progress(await pair.logs());
  throw error;
} finally {
  await pair.destroy();
}
