/** Derives from the ledger what a rolling reboot is waiting for, so that every member can show it. */
import { inState } from '#src/conditions/format.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import { abandonedReturn, awayFrom } from '#src/resources/rules/home.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import { standbyDirective } from './directive-records.ts';
import { pendingProbe } from './network-records.ts';
import type { RollingRebootRecord } from './planned-reboot-records.ts';
import { prerequisiteRecordOf } from './prerequisite-records.ts';
import { lastReboot } from './reboot-records.ts';
import { serviceEntry } from './records.ts';

export interface Obstacle {
  /** `failed` stops the sequence. The other kinds are steps, each with its own time limit. */
  readonly kind: 'failed' | 'drain' | 'boot' | 'recovery';
  readonly why: string;
}

/** Undefined if the cluster has recovered from the last reboot. */
export function rollingObstacle(
  config: ClusterConfig,
  ledger: Ledger,
  record: RollingRebootRecord,
): Obstacle | undefined {
  const unsynced = unsyncedCopy(config, ledger);
  const found: readonly Obstacle[] = [
    ...record.nodes.flatMap(
      (node, index) => nodeObstacle(config, ledger, node, index + 1 - record.begun) ?? [],
    ),
    ...(unsynced === undefined ? [] : [{ kind: 'recovery', why: unsynced } as const]),
    ...record.nodes.slice(0, record.begun).flatMap(({ id }): readonly Obstacle[] => {
      const why = pendingProbe(config, ledger, id);
      return why === undefined ? [] : [{ kind: 'recovery', why }];
    }),
    ...config.services.flatMap(
      ({ id }) => (record.services.includes(id) && serviceObstacle(config, ledger, record, id)) || [],
    ),
  ];
  return found.find(({ kind }) => kind === 'failed') ?? found[0];
}

/** `turn` is 0 for the node that is being rebooted, and positive for the nodes that follow it. */
function nodeObstacle(
  { nodes }: ClusterConfig,
  ledger: Ledger,
  { id, boot }: RollingRebootRecord['nodes'][number],
  turn: number,
): Obstacle | undefined {
  const name = nameOfNode(nodes, id);
  const { standing, incarnation, why } = nodeRecord(ledger, id);
  if (turn === 0) {
    const { on, reboot } = lastReboot(ledger, id) ?? {};
    if (reboot?.target.boot !== boot) return failed(`the reboot of ${name} was canceled`);
    if (reboot.failed !== undefined) return failed(`the reboot of ${name} was aborted: ${reboot.failed}`);
    if (reboot.told === undefined)
      return on
        ? { kind: 'drain', why: `${name} is being drained` }
        : failed(`${name} rebooted unexpectedly`);
    if (on) return { kind: 'boot', why: `${name} has not rejoined yet` };
  }
  if (standing === 'held')
    return {
      kind: 'recovery',
      why: `${name} ${nodeRecord(ledger, id).unwritable ? 'cannot write the cluster state' : 'is restarting its daemon'}`,
    };
  if (standing !== 'member') return failed(`${name} is offline (${why})`);
  return turn > 0 && incarnation?.boot !== boot ? failed(`${name} rebooted unexpectedly`) : undefined;
}

function serviceObstacle(
  { nodes }: ClusterConfig,
  ledger: Ledger,
  { oneWay = [] }: RollingRebootRecord,
  id: string,
): Obstacle | undefined {
  const entry = serviceEntry(ledger, id);
  if (entry === undefined) return undefined;
  const { state, told } = entry;
  if (needsEnable(entry) && (told?.verb === 'disable' || told?.verb === 'stop')) return undefined;
  if (state === 'failed' || state === 'error' || state === 'disabled')
    return failed(`${id} ${inState(state)}: ${entry.why}`);
  if (state !== 'started') return { kind: 'recovery', why: `${id} ${inState(state)}` };
  const home = nodes.find((node) => node.id === awayFrom(entry));
  if (home === undefined || standbyDirective(ledger, home.id) !== undefined) return undefined;
  // A return never falls back to a restart, but a later drain does.
  if (oneWay.includes(id) && entry.notTo?.some(({ node }) => node === home.id)) return undefined;
  const failure = abandonedReturn(entry);
  return failure === undefined
    ? { kind: 'recovery', why: `${id} has not returned to ${home.name} yet` }
    : failed(`${id} could not migrate back to ${home.name}: ${failure.why}`);
}

/** Describes a replicated disk that is not known to be in sync on all nodes, if there is one. */
export function unsyncedCopy({ nodes, services }: ClusterConfig, ledger: Ledger): string | undefined {
  const replicated = services.filter((service) => startOrder(service).some(({ type }) => type === 'drbd'));
  for (const { id, name } of replicated.length === 0 ? [] : nodes) {
    const record = prerequisiteRecordOf(ledger, id);
    if (record === undefined) continue;
    if (record.boot !== nodeRecord(ledger, id).incarnation?.boot)
      return `${name} has not checked its disks yet`;
    for (const service of replicated) {
      const { copy, move, leave } = record.services[service.id] ?? {};
      const why = copy === undefined ? leave : move;
      if (why !== undefined) return `on ${name}, ${why}`;
    }
  }
  return undefined;
}

function failed(why: string): Obstacle {
  return { kind: 'failed', why };
}
