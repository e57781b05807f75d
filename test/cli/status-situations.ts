/** Status documents of a two-node cluster with about thirty guests, both healthy and during failures. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { correctFile } from '#src/conditions/reported-remedies.ts';
import { healthy, NOW, node, reporting, service } from '#test/api/sample-status.ts';

const GUESTS = 30;

/** `vm:guest01` .. `vm:guest30`, every other one on node2. */
export function guests(changes: (index: number) => Partial<ServiceStatus> = () => ({})): ServiceStatus[] {
  return Array.from({ length: GUESTS }, (_, index) => {
    const owner = index % 2 === 0 ? 'node1' : 'node2';
    const id = `vm:guest${String(index + 1).padStart(2, '0')}`;
    return service(id, { owner, why: `started on ${owner}`, ...changes(index) });
  });
}

const alone = {
  epoch: 8,
  members: ['node1'],
  coordinator: 'node1',
  quorate: true,
  mayStart: true,
  reason: '',
};

const COPY = { command: ['scp', 'node1:/etc/picket/authkey', '/etc/picket/authkey'], on: 'node2' };
const RESTART = { command: ['systemctl', 'restart', 'picket'], on: 'node2' };
const CONFIRM = {
  ...picket('confirm-down', 'node2'),
  condition: { kind: 'node-is-off', node: 'node2' },
} as const;
const CONFIRM_DOWN = {
  ...advise`if you have verified that node2 is powered off, run: ${CONFIRM}`,
  manual: true,
} as const;
const WITHOUT_PEER = node(1, {
  fencing: { armed: 'no', why: 'no other node is available to fence it', proven: null, alone: true },
});

export const SITUATIONS: Readonly<Record<string, () => StatusDocument>> = {
  'two-services': () =>
    healthy({ services: [service('service:web'), service('vm:mail', { owner: 'node2' })] }),

  'thirty-guests': () => healthy({ services: guests() }),

  /** node2 is lost, and its BMC rejects the password. */
  'not-fenced': () => {
    const error = '10.20.51.2 rejected the password of user "admin"';
    return healthy({
      view: alone,
      nodes: [
        WITHOUT_PEER,
        node(2, {
          standing: 'lost',
          peer: 'dead',
          since: NOW - 12_000,
          why: 'stopped responding',
          fencing: { armed: 'no', why: `fencing failed: ${error}`, proven: null },
          links: node(2).links.map((link) => ({ ...link, up: false, silentFor: 22_000 })),
        }),
      ],
      services: guests(),
      ...reporting(
        condition('fence.failed', {
          node: 'node2',
          fencer: 'node1',
          device: 'ipmi/ipmi_n02',
          cause: `ipmi/ipmi_n02: ${error}`,
          hasServices: true,
          signs: [],
          ownLinks: advise``,
          remedies: [correctFile('the fence device'), CONFIRM_DOWN],
          attempts: 3,
          seconds: 4,
          isUnreachable: false,
          since: NOW - 12_000,
          until: NOW + 4_000,
          retries: true,
        }),
      ),
    });
  },

  /** node2 was fenced a minute ago, and most of its guests are running again. */
  'taken-over': () =>
    healthy({
      view: alone,
      nodes: [
        WITHOUT_PEER,
        node(2, {
          standing: 'fenced',
          peer: 'dead',
          since: NOW - 60_000,
          why: 'fenced by node1 with ipmi: status read off twice',
          links: node(2).links.map((link) => ({ ...link, up: false, silentFor: 72_000 })),
        }),
      ],
      services: guests((index) =>
        index > 25
          ? { owner: 'node1', state: 'starting', since: NOW - 2_000, why: 'node2 was fenced' }
          : { owner: 'node1' },
      ),
      fences: [
        {
          id: '8-1',
          node: 'node2',
          state: 'fenced',
          by: 'node1',
          method: 'ipmi',
          device: 'ipmi_n02',
          began: NOW - 64_000,
          ended: NOW - 60_000,
          attempts: 1,
          lastError: '',
          evidence: 'status read off twice on ipmi_n02',
        },
      ],
    }),

  /** One service keeps failing, and another cannot be stopped. */
  flapping: () => {
    const series = { node: 'node1', since: NOW - 740_000, last: NOW - 2_000, count: 57 };
    const why = 'process:shopd: too many open files, accept() fails';
    const failure = 'stop of process:old timed out after 20 s';
    const stopped = { kind: 'service-is-stopped', service: 'service:old', nodes: ['node1'] } as const;
    return healthy({
      services: [
        service('service:shop', { unsteady: { ...series, why }, restarts: 57, since: NOW - 1_500 }),
        service('service:old', {
          state: 'failed',
          since: NOW - 500_000,
          why: `${failure}; stop its remaining resources on node1 (run picket test stop service:old there), then run: picket disable service:old; picket enable service:old`,
          summary: failure,
          steps: [
            { ...picket('disable', 'service:old'), condition: stopped },
            picket('enable', 'service:old'),
          ],
        }),
        ...guests(),
      ],
      ...reporting(
        condition('service.flapping', {
          service: 'service:shop',
          cause: `${why} (failed 57 times on node1, most recently 2 s ago)`,
          move: [advise`to move the service, run: ${picket('relocate', 'service:shop')}`],
          since: series.since,
          until: NOW + 58_500,
        }),
      ),
    });
  },

  /** The storage of all guests is missing on both nodes. */
  'no-storage': () => {
    const listed = guests(() => ({
      state: 'stopped',
      owner: null,
      lastOwner: 'node1',
      why: 'its start failed',
    }));
    return healthy({
      services: listed,
      ...reporting(
        ...listed.map(({ id }) =>
          condition('service.start-failed', {
            service: id,
            cause: 'node1, node2: /srv/images is not mounted',
            next: 'node1',
            since: NOW - 90_000,
            until: NOW + 30_000,
            retries: true,
          }),
        ),
      ),
    });
  },

  /** Only node1 has booted after a power outage. */
  blackout: () =>
    healthy({
      state: 'joining',
      view: null,
      nodes: [
        node(1),
        node(2, {
          peer: 'unknown',
          links: node(2).links.map((link) => ({
            ...link,
            up: false,
            silentFor: null,
            reason: 'no heartbeat yet',
            silent: true,
          })),
        }),
      ],
      services: guests((index) => ({
        state: 'unknown',
        owner: null,
        lastOwner: index % 2 === 0 ? 'node1' : 'node2',
        lastKnown: { state: 'started', owner: index % 2 === 0 ? 'node1' : 'node2', at: NOW - 900_000 },
        why: `last known: started on ${index % 2 === 0 ? 'node1' : 'node2'}`,
      })),
      ...reporting(
        condition('view.missing-nodes', {
          nodes: ['node2'],
          signs: [],
          ends: [advise`node2 joins`, CONFIRM_DOWN],
          since: NOW - 240_000,
        }),
      ),
    }),

  /** node2 was reinstalled with a different key. */
  'other-key': () =>
    healthy({
      view: alone,
      nodes: [
        WITHOUT_PEER,
        node(2, {
          standing: 'left',
          peer: 'dead',
          since: NOW - 3_000_000,
          why: 'left the cluster cleanly',
        }),
      ],
      services: guests(() => ({ owner: 'node1' })),
      ...reporting(
        condition('node.other-key', {
          node: 'node2',
          sign: 'node2 is alive, but has a different key file than node1',
          when: 'both have the same key file',
          how: advise`on node2: ${COPY} && ${RESTART}`,
        }),
      ),
    }),
};
