/** Status documents as two hosts with some thirty guests give them, in good and in bad nights. */
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { healthy, NOW, node, service, wounded } from '#test/api/sample-status.ts';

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
const STRANGER =
  'node2 is alive, but has another key file or cluster name than node1. It is let in when both have the same name in cluster.xml and the same key file; on node2: scp node1:/etc/picket/authkey /etc/picket/authkey; systemctl restart picket';

export const SITUATIONS: Readonly<Record<string, () => StatusDocument>> = {
  'two-services': () =>
    healthy({ services: [service('service:web'), service('vm:mail', { owner: 'node2' })] }),

  'thirty-guests': () => healthy({ services: guests() }),

  /** node2 has died, and its BMC refuses the password. */
  'not-fenced': () => ({
    ...wounded(),
    services: guests((index) => (index % 2 === 0 ? {} : { since: NOW - 12_000 })),
  }),

  /** It was fenced a minute ago; most of its guests run again. */
  'taken-over': () =>
    healthy({
      view: alone,
      nodes: [
        node(1, { fencing: { armed: 'no', why: 'no other node is here to fence it', proven: null } }),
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

  /** Two services of thirty don't stay up, one can't be stopped. */
  unsteady: () => {
    const series = { node: 'node1', since: NOW - 740_000, last: NOW - 2_000, count: 57 };
    const why = 'process:shopd: too many open files, accept() fails';
    return healthy({
      services: [
        service('service:shop', { unsteady: { ...series, why }, restarts: 57, since: NOW - 1_500 }),
        service('service:old', {
          state: 'failed',
          since: NOW - 500_000,
          why: 'stop of process:old timed out after 20 s; stop by hand what of it runs on node1, then: picket disable service:old; picket enable service:old',
        }),
        ...guests(),
      ],
      waits: [
        {
          what: `service:shop does not stay up on node1: it has failed 57 times, the last time 2 s ago: ${why}`,
          service: 'service:shop',
          since: series.since,
          until: NOW + 58_500,
          ends: 'it has run for a minute. Correct there what makes it fail, or move it: picket relocate service:shop; or stop it: picket disable service:shop',
        },
      ],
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
      waits: listed.map(({ id }) => ({
        what: `${id} waits for a node: node1, node2: not eligible: /srv/images is not mounted`,
        service: id,
        since: NOW - 90_000,
        until: NOW + 30_000,
        ends: `the next try, on node1; once the cause is mended, at once: picket enable ${id}`,
      })),
    });
  },

  /** After a loss of power only node1 is back. */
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
            reason: 'never heard',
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
      waits: [
        {
          what: 'waiting for node2 before anything is started',
          since: NOW - 240_000,
          until: null,
          ends: 'node2 appears; or, when you have made sure that node2 is off, run: picket confirm-down node2',
        },
      ],
    }),

  /** node2 was installed anew, with a key of its own. */
  'other-key': () =>
    healthy({
      view: alone,
      nodes: [
        node(1, { fencing: { armed: 'no', why: 'no other node is here to fence it', proven: null } }),
        node(2, {
          standing: 'left',
          peer: 'dead',
          since: NOW - 3_000_000,
          why: 'left after stopping everything',
        }),
      ],
      services: guests(() => ({ owner: 'node1' })),
      warnings: [STRANGER],
      advice: [{ warning: STRANGER, steps: [COPY, RESTART], node: 'node2' }],
    }),
};
