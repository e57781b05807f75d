/**
 * Selects and performs the next step of `picket key rotate`. The new key is random and travels only over the sessions,
 * whose forward secrecy hides it from an eavesdropper who has the old key.
 */

import type { KeyRotateResult } from '#src/api/types/config-results.ts';
import type { KeyRotateCommand, StepResult } from '#src/api/types/rolling.ts';
import type { KeyRequest, KeyState } from '#src/cluster/base/call-schemas.ts';
import { randomKey } from '#src/config/key-file.ts';
import type { OperationTracker } from '../tracker.ts';
import { type MemberState, type Members, namesOf, type RollingDeps, step } from './members.ts';

export interface KeyRotateDeps extends RollingDeps {
  readonly members: Members<KeyRequest, KeyState>;
  readonly operations: Pick<OperationTracker, 'enter'>;
}

type States = readonly MemberState<KeyState>[];

export async function rotateStep(
  deps: KeyRotateDeps,
  { dryRun, started, operation }: KeyRotateCommand,
): Promise<KeyRotateResult> {
  const excluded = await deps.operations.enter('key-rotate', dryRun === true ? undefined : operation);
  if (excluded !== undefined) return excluded;
  const survey = await deps.members.survey();
  if ('state' in survey) return survey;
  const { members, absences } = survey;
  if (absences.length > 0) return step('refused', 'a key rotation requires all nodes', absences);
  if (started === true && members.every(({ marked }) => marked === undefined)) return finish(members);

  const { quorum, heartbeat } = deps.config();
  const fingerprint = distributedKey(members);
  const hasWitnessSwitched =
    fingerprint !== undefined && members.some(({ witness }) => witness === fingerprint);
  const witness = hasWitnessSwitched ? undefined : quorum.witness?.host;
  if (witness !== undefined && fingerprint === undefined && members.every((one) => one.witness === undefined))
    return step(
      'refused',
      `the witness (${witness}) does not respond. Start it, or remove it with picket witness remove`,
    );
  if (dryRun === true) {
    const nodes = members.map(({ name }) => name);
    const plan = {
      nodes,
      file: heartbeat.auth,
      resumes: fingerprint !== undefined,
      ...(witness && { witness }),
    };
    return { ...step('planned', 'the key can be rotated'), plan };
  }
  if (fingerprint === undefined) return addKey(deps, members);

  const sender = members.find(({ accepted }) => accepted[0] !== fingerprint);
  if (sender !== undefined) {
    const obstacle = await deps.members.send([sender], { action: 'switch', fingerprint });
    return obstacle ?? step('progress', `${sender.name} sends with the new key`);
  }
  if (witness !== undefined)
    return { ...step('waiting', 'waiting for the witness to use the new key'), needsWitness: true };
  const holder = members.filter(({ marked }) => marked !== undefined).slice(0, 1);
  const obstacle = await deps.members.send(holder, { action: 'retire', fingerprint });
  return obstacle ?? step('progress', `removed the old key from ${namesOf(holder)}`);
}

/** Returns the new key of a rotation in progress, provided that it has reached every node. */
function distributedKey(members: States): number | undefined {
  const key = members.find(({ marked }) => marked !== undefined)?.marked;
  const hasIt = ({ marked, accepted }: KeyState): boolean =>
    marked === key || accepted.every((one) => one === key);
  return members.every(hasIt) ? key : undefined;
}

async function addKey(deps: KeyRotateDeps, members: States): Promise<StepResult> {
  const key = randomKey(
    deps.node.ports.random,
    members.flatMap(({ ids }) => ids),
  );
  if (key === undefined)
    return step(
      'refused',
      'no key ID is free. Remove unused keys from the key files, and run picket reload on each node',
    );
  const hex = Buffer.from(key.secret).toString('hex');
  const obstacle = await deps.members.send(members, { action: 'add', id: key.id, hex });
  return obstacle ?? step('progress', `added a new key on ${namesOf(members)}`);
}

function finish(members: States): StepResult {
  return members.some(({ hasOldSession }) => hasOldSession)
    ? step('waiting', 'waiting for the nodes to finish their requests and reconnect with the new key')
    : step('done', `the cluster key was replaced on ${namesOf(members)}`);
}
