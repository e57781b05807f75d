/**
 * Collects this host's part of `picket report` in a separate low-priority process. The part is stored temporarily in
 * /run/picket, because the disk that holds /var/lib/picket may be the cause of the problem.
 */
import type { GatherReport } from '#src/api/types/report.ts';
import { type Host, HostError, type Millis } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { commandFile } from '#src/host/installation.ts';
import type { DaemonOptions } from './options.ts';

/** Longer than the report process's own time limit. */
const GATHER_MS: Millis = 130_000;
/** The process gets the lowest CPU priority, and is killed before any guest if memory runs out. */
const YIELDING = '{ echo 1000 >/proc/$$/oom_score_adj; } 2>/dev/null; exec nice -n 19 "$@"';
/** The maximum compressed size of a part, in bytes. */
const LIMIT = 16 * 1024 * 1024;

export function createReportGatherer(
  { commands, files }: Pick<Host, 'commands' | 'files'>,
  node: string,
  { config, state, run }: Pick<DaemonOptions, 'config' | 'state' | 'run'>,
): GatherReport {
  const path = `${run}/report.part`;

  async function part(): Promise<Uint8Array | { readonly problem: string }> {
    const size = (await files.stat(path))?.size ?? 0;
    if (size > LIMIT)
      return { problem: `its data is too large (${size} bytes), so request a shorter period` };
    return (await files.read(path)) ?? { problem: 'its part of the report is missing' };
  }

  return async ({ from, to }) => {
    const args = ['-c', YIELDING, 'picket-report', commandFile('picket')];
    args.push('--socket', `${run}/control.sock`, 'report');
    args.push('--part', path, '--node', node, '--config', config, '--state', state);
    args.push('--from', `@${from / 1000}`, '--to', `@${to / 1000}`);
    const env = { PATH: process.env['PATH'] ?? USUAL_PATH, LC_ALL: 'C.UTF-8' };
    try {
      const outcome = await commands.run({ file: 'sh', args, env, timeout: GATHER_MS });
      if (outcome.kind === 'exited' && outcome.code === 0) return await part();
      const why = outcome.kind === 'not-started' ? outcome.reason : outcome.stderr.trim().split('\n').at(-1);
      return { problem: `data collection failed: ${why || outcome.kind}` };
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      return { problem: `data collection failed: ${error.message}` };
    } finally {
      await files.remove(path).catch(() => {});
    }
  };
}
