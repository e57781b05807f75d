/** Converts Picket's status to the terms that clustat, cman and rgmanager use. */
import type { NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';

export interface ClustatView {
  readonly cluster: string;
  readonly generation: number;
  readonly quorate: boolean;
  /** Whether this node has joined a membership view. If it has not, the service table is omitted. */
  readonly manages: boolean;
  /** Sorted by id. */
  readonly members: readonly ClustatMember[];
  /** Sorted by name, as strcmp does. */
  readonly services: readonly ClustatService[];
}

export interface ClustatMember {
  readonly name: string;
  readonly id: number;
  readonly online: boolean;
  readonly local: boolean;
  /** Whether the node is in standby, which rgmanager does not support. */
  readonly standby: boolean;
}

export interface ClustatService {
  readonly name: string;
  /** rgmanager's number and name for the state. */
  readonly state: number;
  readonly stateText: string;
  readonly frozen: boolean;
  /** Whether the service is running with some of its resources down. */
  readonly partial: boolean;
  /** `none` if the service has no owner. */
  readonly owner: string;
  readonly lastOwner: string;
  readonly restarts: number;
  /** Wall-clock ms. */
  readonly transition: number;
}

export function clustatView(status: StatusDocument): ClustatView {
  const { view } = status;
  const online = (node: NodeStatus): boolean =>
    view === null ? node.local : view.members.includes(node.name) || node.local;
  return {
    cluster: status.cluster,
    generation: view?.epoch ?? 0,
    quorate: view?.quorate ?? false,
    manages: view !== null,
    members: status.nodes
      .map((node) => ({
        name: node.name,
        id: node.id,
        online: online(node),
        local: node.local,
        standby: node.standby !== undefined,
      }))
      .sort((a, b) => a.id - b.id),
    services: status.services
      // An inquorate clustat prints the recorded states, because rgmanager has no state for an unknown service.
      .map((one) => service(view === null ? one : { ...one, ...one.lastKnown }))
      .sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}

function service(status: ServiceStatus): ClustatService {
  const [state, stateText] = STATES[status.state] ?? UNKNOWN;
  return {
    name: status.id,
    state,
    stateText,
    frozen: status.frozen,
    partial: (status.partial ?? []).length > 0,
    owner: status.owner ?? 'none',
    lastOwner: status.lastOwner ?? 'none',
    restarts: status.restarts,
    transition: status.since,
  };
}

/** rgmanager's number and name for each state. Like `failed`, `error` (two owners) requires an operator. */
const STATES: Readonly<Record<string, readonly [number, string]>> = {
  stopped: [110, 'stopped'],
  starting: [111, 'starting'],
  started: [112, 'started'],
  stopping: [113, 'stopping'],
  failed: [114, 'failed'],
  error: [114, 'failed'],
  uninitialized: [115, 'uninitialized'],
  checking: [116, 'checking'],
  recovering: [118, 'recovering'],
  disabled: [119, 'disabled'],
  migrating: [120, 'migrating'],
};
const UNKNOWN = [115, 'uninitialized'] as const;

/** The names of the flags that are set, in rgmanager's order, and the sum of their values. */
export function flagsOf({ frozen, partial }: ClustatService): {
  readonly sum: number;
  readonly labels: readonly string[];
} {
  const labels = [...(frozen ? ['frozen'] : []), ...(partial ? ['partial'] : [])];
  return { sum: (frozen ? 1 : 0) + (partial ? 2 : 0), labels };
}

/** Whether the owner column shows the last owner, in brackets. */
export function showsLastOwner(service: ClustatService): boolean {
  return [110, 114, 117, 119].includes(service.state);
}

/** clustat's exit code for -m: 0 online, 1 offline, 255 unknown. */
export function memberExit(view: ClustatView, name: string): number {
  const member = view.members.find((each) => each.name === name);
  if (member === undefined) return 255;
  return member.online ? 0 : 1;
}

/**
 * clustat's exit code for -s: 0 if the service is starting, started, migrating or stopping, 255 if it does not exist,
 * and otherwise rgmanager's number for its state.
 */
export function serviceExit(view: ClustatView, name: string): number {
  const found = view.manages ? view.services.find((each) => each.name === name) : undefined;
  if (found === undefined) return 255;
  return [111, 112, 113, 120].includes(found.state) ? 0 : found.state;
}
