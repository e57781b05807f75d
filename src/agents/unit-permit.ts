/**
 * A permit is a file in the run directory without which systemd refuses to start a managed unit (unit-guard.ts). It
 * exists from Picket's start of the unit until Picket's stop, so `Restart=` and `systemctl restart` work on the owner.
 */
import { HostError } from '#src/base/ports.ts';
import type { MonitorResult, Operation } from '#src/config/agent.ts';

export interface PermitStore {
  readonly runDirectory: string;
  readonly ports: Pick<Operation['ports'], 'files'>;
}

export function isUnitName(unit: string): boolean {
  return /^[A-Za-z0-9@:_.\\-]+$/.test(unit);
}

/** systemd shows this path as the failed assertion, so the name has to explain the refusal. */
function permitDirectory(runDirectory: string): string {
  return `${runDirectory}/start-allowed-here`;
}

export function permitPath(runDirectory: string, unit: string): string {
  return `${permitDirectory(runDirectory)}/${unit}`;
}

export async function grantPermit(
  { runDirectory, ports: { files } }: PermitStore,
  unit: string,
): Promise<void> {
  if (!isUnitName(unit) || (await files.stat(permitPath(runDirectory, unit))) !== undefined) return;
  await files.makeDirectory(permitDirectory(runDirectory), 0o755);
  await files.writeDurably(permitPath(runDirectory, unit), new Uint8Array(), 0o644);
}

export async function revokePermit(
  { runDirectory, ports: { files } }: PermitStore,
  unit: string,
): Promise<void> {
  if (isUnitName(unit)) await files.remove(permitPath(runDirectory, unit));
}

/** Permits the unit and the units that start together with it, because it may pull them in as dependencies. */
export async function permitStart(operation: Operation, unit: string): Promise<void> {
  for (const name of new Set([unit, ...(operation.units ?? [])])) await grantPermit(operation, name);
}

/**
 * Updates the permit after a monitor. A running unit gets one, in case an earlier version of Picket started it without
 * one. A unit that a probe finds stopped loses its permit, because the service may be started on another node next.
 */
export async function updatePermit(
  operation: Operation,
  unit: string,
  { status }: MonitorResult,
): Promise<void> {
  const { probe = false, unseen = false, passive = false } = operation;
  if (passive) return;
  try {
    if (status === 'running' && (!probe || unseen)) await grantPermit(operation, unit);
    if (status === 'not-running' && probe) await revokePermit(operation, unit);
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    operation.log.warn({ unit, error: error.message }, 'cannot update the start permit of the unit');
  }
}
