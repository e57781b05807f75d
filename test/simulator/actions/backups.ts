/** A simulated `picket guest backup`: a process that reports to its daemon, but copies nothing. */
import type { BackupReport } from '#src/api/types/backups.ts';
import type { Millis } from '#src/base/ports.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { Program } from '#src/sim/processes.ts';
import type { Action } from './action.ts';

export const BACKUP_PROGRAM = 'picket-backup';
export const backupProgram: Program = () => {};

const DAY: Millis = 86_400_000;

/** Returns false if the host has no daemon. */
export function startBackup(
  host: SimHost,
  after: (delay: Millis, action: () => void) => void,
  { service, scheduled, outcome, ms }: Extract<Action, { readonly kind: 'backup' }>,
): boolean {
  const guest = service.slice(service.indexOf(':') + 1);
  const { daemon, processes } = host;
  const id =
    daemon && processes.spawn({ file: BACKUP_PROGRAM, args: [], env: {}, timeout: Infinity }, () => {});
  if (daemon === undefined || id === undefined) return false;
  const command = { ...id, target: '/backup', since: daemon.status().at };
  function report(fields: Pick<BackupReport, 'guest' | 'state' | 'error'>): void {
    void host.daemon?.backups.report({ ...command, ...fields });
  }
  const finish = (): void => {
    const result =
      outcome === 'fails' ? ({ state: 'failed', error: 'no space' } as const) : ({ state: 'done' } as const);
    if (outcome !== 'is-killed' && processes.alive(id)) {
      report({ guest, ...result });
      if (scheduled) report(result);
    }
    processes.kill(id);
  };
  const start = Math.floor(command.since / DAY) * DAY;
  const claim = scheduled
    ? daemon.backups.claim({ ...command, start, next: start + DAY, guests: [guest] })
    : undefined;
  void Promise.resolve(claim).then((reply) => {
    if (scheduled && reply?.due === undefined) return void processes.kill(id);
    report({ guest, state: 'running' });
    after(ms, finish);
  });
  return true;
}
