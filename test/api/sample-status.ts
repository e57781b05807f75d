/** Status documents for tests of the API and the commands. The current time is fixed at 2026-11-21 02:13:20 UTC. */
import type { NodeStatus, ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { advise } from '#src/conditions/advise.ts';
import { type Code, textFields } from '#src/conditions/catalog.ts';
import { classify, condition } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import type { Condition } from '#src/conditions/types.ts';

export const NOW = Date.UTC(2026, 10, 21, 2, 13, 20);

export function service(id: string, changes: Partial<ServiceStatus> = {}): ServiceStatus {
  return {
    id,
    state: 'started',
    owner: 'node1',
    lastOwner: null,
    frozen: false,
    restarts: 0,
    since: NOW - 3_600_000,
    why: 'started on node1',
    ...changes,
  };
}

export function node(id: number, changes: Partial<NodeStatus> = {}): NodeStatus {
  const link = (name: string) => ({ name, address: `10.0.0.${id}`, up: true, silentFor: 400, reason: '' });
  return {
    id,
    name: `node${id}`,
    local: id === 1,
    standing: 'member',
    peer: id === 1 ? 'self' : 'up',
    since: NOW - 7_200_000,
    why: 'joined',
    links: [link('bcn'), link('sn')],
    fencing: { armed: 'yes', why: '', proven: { at: NOW - 86_400_000, by: 'test', ms: 412 } },
    ...changes,
  };
}

/** A condition with a given text instead of its own. */
export function worded(code: Code, text: string, fields: Partial<Condition> = {}): Condition {
  return { ...classify(code), text, steps: [], ...fields };
}

/** The conditions, and the text fields that the daemon derives from them. */
export function reporting(...conditions: readonly Condition[]) {
  return { conditions, ...textFields(conditions) };
}

/** Two nodes, three services, nothing wrong. */
export function healthy(changes: Partial<StatusDocument> = {}): StatusDocument {
  return {
    version: '0.1.0',
    cluster: 'an-cluster',
    configVersion: 9,
    node: 'node1',
    nodeId: 1,
    at: NOW,
    state: 'member',
    view: {
      epoch: 7,
      members: ['node1', 'node2'],
      coordinator: 'node1',
      quorate: true,
      mayStart: true,
      reason: '',
    },
    nodes: [node(1), node(2)],
    services: [
      service('service:web'),
      service('vm:guest1', { state: 'disabled', owner: null, lastOwner: null, why: 'disabled by root' }),
      service('service:db', { owner: 'node2', frozen: true, restarts: 2 }),
    ],
    fences: [],
    ...reporting(),
    ...changes,
  };
}

const DEVICE_WARNING = 'fence device ipmi_n02 of node2 does not work from node1: wrong password';

/** node2 is lost and its BMC rejects the password. */
export function wounded(): StatusDocument {
  const silent = { name: 'bcn', address: '10.0.0.2', up: false, silentFor: 12_300, reason: '' };
  const confirm: Step = {
    ...picket('confirm-down', 'node2'),
    condition: { kind: 'node-is-off', node: 'node2' },
  };
  return healthy({
    view: {
      epoch: 8,
      members: ['node1'],
      coordinator: 'node1',
      quorate: true,
      mayStart: true,
      reason: 'two_node: the survivor may go on once the other is fenced',
    },
    nodes: [
      node(1),
      node(2, {
        standing: 'lost',
        peer: 'dead',
        since: NOW - 12_000,
        why: 'no heartbeat for 10 s on any link',
        fencing: { armed: 'no', why: "node1 can't use ipmi_n02: wrong password", proven: null },
        links: [silent, { ...silent, name: 'sn', reason: 'hears us, we do not hear it' }],
      }),
    ],
    services: [
      service('service:web'),
      service('service:db', {
        owner: 'node2',
        since: NOW - 12_000,
        state: 'started',
        why: 'its owner node2 is lost',
      }),
      service('service:old', {
        state: 'failed',
        owner: 'node1',
        since: NOW - 86_400_000 * 3,
        why: 'stop of process:old timed out after 20 s; clean up on node1, then: picket disable service:old',
      }),
    ],
    fences: [
      {
        id: 'fence:3',
        node: 'node2',
        state: 'retrying',
        by: 'node1',
        method: 'ipmi',
        device: 'ipmi_n02',
        why: 'stopped responding',
        began: NOW - 11_000,
        ended: null,
        attempts: 3,
        lastError: 'fence_ipmilan: wrong password or user for 10.20.51.2',
        evidence: '',
      },
    ],
    ...reporting(
      condition('fence.failed', {
        node: 'node2',
        fencer: 'node1',
        device: 'ipmi_n02',
        cause: 'ipmi_n02: wrong password',
        hasServices: true,
        signs: [],
        ownLinks: advise``,
        remedies: [advise`when you have verified that node2 is off, run: ${confirm}`],
        attempts: 3,
        seconds: 4,
        isUnreachable: false,
        since: NOW - 12_000,
      }),
      worded('fence.device-failed', DEVICE_WARNING, {
        node: 'node2',
        device: 'ipmi_n02',
        cause: 'wrong password',
      }),
    ),
  });
}
