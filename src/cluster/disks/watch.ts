/** Reports the disk conflicts that no start could prevent, such as those from `virsh edit` and `virsh attach-disk`. */
import type { Millis } from '#src/base/ports.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import { guestKey } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { isTakingOver } from '#src/cluster/ledger/takeover.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { run, type Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeId } from '#src/membership/types.ts';
import {
  conflictRemedy,
  type DiskConflict,
  type DiskUser,
  describeUser,
  guestOf,
} from '#src/preflight/disks/conflicts.ts';
import type { AdmissionDeps } from './admission.ts';

export interface DiskWatchDeps extends AdmissionDeps {
  readonly self: NodeId;
  readonly isMember: () => boolean;
  /** Receives the configured users whose paths are valid here, or undefined if no resource uses a disk. */
  readonly store: (users: readonly DiskUser[] | undefined) => Promise<void>;
}

export interface DiskWatch {
  /** Call this when the ledger, the view or the configuration has changed. */
  follow(): void;
  /** Updates the warnings now. */
  refresh(): Promise<void>;
  warnings(): readonly Condition[];
  stop(): void;
}

const INTERVAL: Millis = 20_000;
/** The interval while there is a conflict, so that its repair shows soon. */
const CONFLICT_INTERVAL: Millis = 3_000;
const TICK: Millis = 1_000;

/** The users that are running, or that the cluster would start. Never rejects. */
export async function currentUsers(
  { survey, configured, config }: AdmissionDeps,
  maxAge?: Millis,
): Promise<readonly DiskUser[]> {
  const active = (await survey.active(maxAge)).filter(({ stage }) => stage !== 'claiming');
  return [
    ...active,
    ...configured.list(config()).filter(({ isEligible, isEnabled }) => isEligible && isEnabled),
  ];
}

export function createDiskWatch(deps: DiskWatchDeps): DiskWatch {
  const { clock, config, ledger, configured, survey } = deps;
  let warnings: readonly Condition[] = [];
  let checked = { fingerprint: '', until: 0 };
  const task = createTask(onGrid(clock, TICK), checkIfDue, Infinity);
  task.start();
  const hasDisks = (): boolean => configured.resources(config()).length > 0;

  /** Changes when a resource, its definition, its disks in use or its state changes. */
  function fingerprint(): string {
    const facts = configured
      .resources(config())
      .map(([service, { name }]) => [
        serviceEntry(ledger(), service.id)?.state,
        ...(['definition', 'usage'] as const).map((kind) => ledger().get(guestKey(name, kind))?.stamp),
      ]);
    return JSON.stringify([config().version, facts]);
  }

  async function conflicts(maxAge: Millis): Promise<readonly DiskConflict[]> {
    const users = await currentUsers(deps, maxAge);
    return survey.compare(users, users, maxAge);
  }

  async function check(current: string): Promise<void> {
    const isChanged = current !== checked.fingerprint;
    await configured.load(config(), !isChanged || checked.fingerprint === '');
    await deps.store(configured.list(config()).filter(({ isEligible }) => isEligible));
    // An earlier result may include a user that has stopped since, so a conflict is confirmed.
    const isSuspected = warnings.length > 0 || (await conflicts(isChanged ? TICK : INTERVAL)).length > 0;
    warnings = isSuspected ? (await conflicts(0)).map(conflictWarning) : [];
    const interval = isSuspected ? CONFLICT_INTERVAL : INTERVAL;
    checked = { fingerprint: current, until: Math.floor((clock.now() + interval) / TICK) * TICK };
  }

  async function checkIfDue(): Promise<Millis | undefined> {
    if (!deps.isMember() || !hasDisks()) return undefined;
    const current = isTakingOver(ledger(), config(), deps.self) ? checked.fingerprint : fingerprint();
    if (current !== checked.fingerprint || clock.now() >= checked.until) await check(fingerprint());
    return checked.until - clock.now();
  }

  return {
    follow() {
      if (hasDisks()) return task.wake();
      warnings = [];
      void deps.store(undefined);
    },
    async refresh() {
      if (hasDisks()) warnings = (await conflicts(0)).map(conflictWarning);
    },
    warnings: () => warnings,
    stop: task.stop,
  };
}

function conflictWarning(conflict: DiskConflict): Condition {
  const { user, disk, other, otherDisk } = conflict;
  const use = (one: DiskUser, source: string): string =>
    `${describeUser(one)} ${one.stage === 'running' ? 'is using' : 'is configured to use'} ${source}`;
  return condition('disk.conflict', {
    resource: disk.source,
    cause: `${use(user, disk.source)}, and ${use(other, otherDisk.source)}`,
    stops: user.stage === 'running' && other.stage === 'running' ? [user, other].map(stopCommand) : [],
    fix: conflictRemedy(conflict),
  });
}

function stopCommand(user: DiskUser): Step {
  return user.service === undefined
    ? run(user.node ?? '', 'virsh', 'destroy', guestOf(user) ?? '')
    : picket('disable', user.service);
}
