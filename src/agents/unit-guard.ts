/**
 * Makes systemd refuse to start a managed unit without a permit (unit-permit.ts), whatever requests the start. The
 * drop-ins are in /etc so that they also apply at boot. The package removes them (packaging/package/functions.sh).
 */
import { type Commands, type Files, HostError, type Log, readText } from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import type { ManagedUnits } from '#src/config/agent.ts';
import { systemctlReason } from './systemctl.ts';
import { grantPermit, isUnitName, permitPath, revokePermit } from './unit-permit.ts';

export interface UnitGuardDeps {
  readonly runDirectory: string;
  readonly ports: { readonly files: Files; readonly commands: Commands };
  readonly log: Log;
}

const UNITS = '/etc/systemd/system';
const DROP_IN = '50-managed-by-picket.conf';
/** The package creates this file in the run directory when it removes the drop-ins for a downgrade. */
const REMOVED_MARKER = 'unit-guards-removed';
const RELOAD_MS = 90_000;

/**
 * Returns a function that brings drop-ins and permits up to date in the background. A failure is retried by the next
 * call.
 */
export function createUnitGuard(deps: UnitGuardDeps): (units: ManagedUnits) => void {
  const { files, commands } = deps.ports;
  const marker = `${deps.runDirectory}/${REMOVED_MARKER}`;
  /** Units that have a permit only because an operator has taken over their service. */
  const released = new Set<string>();
  let wanted: ManagedUnits = new Map();
  let installed: string | undefined;
  let needsReload = false;
  let updating = false;
  let lastError = '';

  async function updatePermits(): Promise<void> {
    for (const [unit, access] of wanted) {
      if (access !== 'operator') continue;
      released.add(unit);
      await grantPermit(deps, unit);
    }
    for (const unit of released) {
      if (wanted.get(unit) === 'operator') continue;
      if (wanted.get(unit) !== 'owner') await revokePermit(deps, unit);
      released.delete(unit);
    }
  }

  /** Returns whether the drop-in was changed. */
  async function updateDropIn(unit: string, isManaged: boolean): Promise<boolean> {
    const path = `${UNITS}/${unit}.d/${DROP_IN}`;
    const text = isManaged ? dropIn(permitPath(deps.runDirectory, unit)) : undefined;
    if ((await readText(files, path)) === text) return false;
    if (text === undefined) await files.remove(path);
    else {
      await files.makeDirectory(`${UNITS}/${unit}.d`, 0o755);
      await files.writeDurably(path, new TextEncoder().encode(text), 0o644);
    }
    return true;
  }

  /** `systemctl revert` and configuration management delete drop-ins. */
  async function needsRepair(units: ReadonlySet<string>): Promise<boolean> {
    for (const unit of units) {
      if ((await files.stat(`${UNITS}/${unit}.d/${DROP_IN}`)) !== undefined) continue;
      if ((await files.stat(marker)) !== undefined) return false;
      deps.log.warn({ unit }, 'restoring the deleted drop-in that prevents manual starts of the unit');
      return true;
    }
    return false;
  }

  async function updateDropIns(): Promise<string | undefined> {
    const managed = new Set([...wanted.keys()].filter(isUnitName));
    const key = [...managed].join(' ');
    if (key === installed && !needsReload && !(await needsRepair(managed))) return undefined;
    if (installed === undefined) await files.remove(marker);
    // The previous daemon may have exited between writing the drop-ins and the reload.
    needsReload ||= installed === undefined && managed.size > 0;
    const existing = (await files.list(UNITS)).flatMap((name) => /^(.+)\.d$/.exec(name)?.[1] ?? []);
    for (const unit of new Set([...managed, ...existing]))
      if (await updateDropIn(unit, managed.has(unit))) needsReload = true;
    if (needsReload) {
      const reload = {
        file: 'systemctl',
        args: ['daemon-reload'],
        env: { PATH: USUAL_PATH },
        timeout: RELOAD_MS,
      };
      const outcome = await commands.run(reload);
      if (outcome.kind !== 'exited' || outcome.code !== 0) return systemctlReason(outcome, RELOAD_MS);
    }
    needsReload = false;
    installed = key;
    return undefined;
  }

  /** Returns the reason for a failure. */
  async function update(): Promise<string | undefined> {
    try {
      await updatePermits();
      return await updateDropIns();
    } catch (error) {
      if (error instanceof HostError) return error.message;
      throw error;
    }
  }

  async function updateUntilCurrent(): Promise<void> {
    updating = true;
    for (let done: ManagedUnits | undefined; done !== wanted; ) {
      done = wanted;
      const error = (await update()) ?? '';
      if (error !== '' && error !== lastError)
        deps.log.warn({ error }, 'cannot protect the managed units against manual starts');
      lastError = error;
    }
    updating = false;
  }

  return (units) => {
    wanted = units;
    if (!updating) void updateUntilCurrent();
  };
}

function dropIn(permit: string): string {
  return `# Generated by picketd. This unit belongs to a cluster service and may only start on the node that owns the service.
# Use "picket enable" or "picket relocate" instead of "systemctl start".
[Unit]
Documentation=file:/usr/share/doc/picket/docs/units.md
AssertPathExists=${permit}
`;
}
