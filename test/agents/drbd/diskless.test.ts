/** A DRBD 9 node with `disk none` is not a copy of the data, and is not a failed disk either. */
import { expect, test } from 'vitest';
import type { DrbdResource } from '#src/base/ports.ts';
import { hasAllData } from '#src/cluster/drbd/decision.ts';
import { whyNotResume } from '#src/cluster/drbd/resume.ts';
import { mayPromote, obstacleOf, replicaState } from '#src/drbd/condition.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { parseStatusText } from '#src/drbd/status-text.ts';
import { faultOf } from '#src/drbd/wording.ts';
import { drbdFindings } from '#src/views/doctor/storage.ts';
import { lost, type Resource9, TIEBREAKER, text9 } from './samples.ts';

function parsed(state: Resource9): DrbdResource {
  const [resource] = parseStatusText(text9(state)) ?? [];
  if (resource === undefined) throw new Error('the sample cannot be parsed');
  return resource;
}

const doctor = (resource: DrbdResource): readonly string[] =>
  drbdFindings('n1', [resource]).map(({ severity, text }) => `${severity}: ${text}`);

test('a diskless node is never promoted, and is not asked to repair its disk', () => {
  const client = parsed({ role: 'Secondary', disks: ['Diskless'], client: true });
  expect(mayPromote(client, true)).toEqual({ kind: 'no', fault: { code: 'client', stops: 'start' } });
  expect(hasAllData(client)).toBe(false);
  expect(replicaState(client)).toBeUndefined();
  expect(faultOf(client)?.reason).not.toContain('repair');
  expect(doctor(client)).toEqual([]);
});

test('a connected tiebreaker does not replace a lost copy', () => {
  const resource = parsed({ peers: [lost(), TIEBREAKER] });
  expect(mayPromote(resource, false).kind).toBe('alone');
  expect(replicaState(resource)).toMatchObject({ connected: false, synchronized: false, peers: 1 });
  expect(obstacleOf(resource)?.code).toBe('disconnected');
  expect(replicaState(parsed({ peers: [TIEBREAKER] }))).toMatchObject({ connected: false });
});

const SHOWN = `resource "r0" {
    connection { _peer_node_id 0; volume 0 { disk { c-plan-ahead 0; } } }
    connection { _peer_node_id 2; volume 0 { disk { bitmap          \tno; } } }
}`;
const [WITHOUT_TIEBREAKER] = (await createDrbd({
  async run({ args }) {
    const stdout = args[0] === 'show' ? SHOWN : text9({ peers: [{}, { ...TIEBREAKER, ...lost() }] });
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  },
}).query()) as [DrbdResource];

test('the copies are in sync without their tiebreaker', () => {
  expect(replicaState(WITHOUT_TIEBREAKER)).toMatchObject({ connected: true, synchronized: true, peers: 1 });
  expect(faultOf(WITHOUT_TIEBREAKER)).toEqual({
    reason: 'the diskless node n3 is not connected (Connecting)',
  });
  expect(doctor(WITHOUT_TIEBREAKER)).toEqual([
    'warning: DRBD r0: not connected to the diskless node n3 (Connecting)',
  ]);
});

test('a lost diskless node must be confirmed off like any peer, because it may be Primary', () => {
  expect(mayPromote(WITHOUT_TIEBREAKER, false).kind).toBe('alone');
  expect(whyNotResume({ ...WITHOUT_TIEBREAKER, suspended: ['fencing'] }, [])).toContain('n3');
});
