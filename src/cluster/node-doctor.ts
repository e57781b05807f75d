/**
 * `picket doctor` on the daemons' side: every member tells how it and its host are. Any member may be asked. What is
 * wrong with all that is judged by the command line.
 */

import type { HandlersOf } from '#src/api/operations.ts';
import type { ClockDifference, DoctorNode, KeyFacts, MemberLook, StrayCopy } from '#src/api/types/doctor.ts';
import type { Absence, StatusDocument } from '#src/api/types/status.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { DOCTOR_QUESTION } from '#src/cluster/base/member-questions.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { HOST_CHECK_MS } from '#src/cluster/config/host-check.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import { guestsOf } from '#src/config/guests.ts';
import { mapTexts } from '#src/config/harmless.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import { keysOfPeers, rotationObjections } from '#src/membership/key-rotation.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface NodeDoctorDeps extends Pick<NodeContext, 'config' | 'nodeName'> {
  readonly node: Pick<NodeDeps, 'self' | 'checkHost' | 'drbd' | 'lookAtHost' | 'rereadKeys' | 'ports'>;
  readonly configManager: Pick<ConfigManager, 'localConfig' | 'redact'>;
  readonly membership: () => Pick<Membership, 'agreement' | 'peers' | 'keyOf'>;
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  readonly status: () => StatusDocument;
  readonly findStrays: (limit: Millis) => Promise<readonly StrayCopy[]>;
}

export interface NodeDoctor extends HandlersOf<'doctor'> {
  /** Answers another member. Never rejects. */
  answer(): Promise<MemberLook>;
}

/** Time for a member's answer: its longest look, HOST_CHECK_MS, and the way. */
const ANSWER_WITHIN: Millis = 20_000;
/** Shorter than HOST_CHECK_MS. The periodic probes cover the services that are not reached in this time. */
const STRAY_SCAN_MS: Millis = 5_000;
const NO_FACTS: MemberLook['host'] = { silent: [] };

export function createNodeDoctor(deps: NodeDoctorDeps): NodeDoctor {
  const { node, configManager } = deps;
  const { clock } = node.ports;
  const began = clock.now();

  async function answer(): Promise<MemberLook> {
    const came = clock.wall();
    // Taken before anything is asked: the questions themselves are no news.
    const status = JSON.parse(JSON.stringify(deps.status())) as StatusDocument;
    const [host, key, drbd, problems, strays] = await Promise.all([
      node.lookAtHost?.() ?? NO_FACTS,
      keyHere(),
      node.drbd?.look(),
      problemsHere(),
      deps.findStrays(STRAY_SCAN_MS),
    ]);
    const started = clock.wall() - (clock.now() - began);
    const isSilent = clock.wall() - came >= HOST_CHECK_MS;
    const late = `the check of the host took longer than ${HOST_CHECK_MS / 1_000} s: there may be more`;
    const silentAreas = [...(host.silentAreas ?? []), 'cluster.xml' as const];
    const hasDrbd = drbd !== undefined && !('missing' in drbd);
    const facts = {
      status,
      host: isSilent ? { ...host, silent: [...host.silent, late], silentAreas } : host,
      key,
      problems,
      ...(hasDrbd && { drbd }),
      ...(strays.length > 0 && { strays }),
    };
    return { came, started, ...mapTexts(facts, configManager.redact), left: clock.wall() };
  }

  async function problemsHere(): Promise<readonly ConfigProblem[]> {
    const { text } = configManager.localConfig.current;
    return (await node.checkHost?.({ text, name: 'cluster.xml' }, deps.config().services)) ?? [];
  }

  /** Would a daemon that starts with the key file as it is now understand the others, and they it? */
  async function keyHere(): Promise<KeyFacts> {
    const path = deps.config().heartbeat.auth;
    const keys = await node.rereadKeys?.();
    if (keys === undefined) return { path, problem: '', foreign: [] };
    if ('problem' in keys) {
      const { problem, summary, steps } = keys;
      return { path, problem, summary, steps, foreign: [] };
    }
    const foreign = keysOfPeers(deps.membership(), deps.nodeName).filter(
      (peer) => rotationObjections(keys, keys, [peer]).length > 0,
    );
    return { path, problem: '', foreign: foreign.map(({ name }) => name) };
  }

  async function ask(id: NodeId, name: string): Promise<DoctorNode> {
    const told = (absence: Absence, problem: string): DoctorNode => ({
      node: name,
      problem,
      absence,
      look: null,
      clock: null,
    });
    if (id === node.self.id) return { node: name, problem: '', look: await answer(), clock: null };
    const member = deps.membership().agreement.activeView?.members.find((one) => one.id === id);
    if (member === undefined) return told('not-member', 'it is no member now');
    const sent = clock.wall();
    const reply = await deps.rpc().ask(member, DOCTOR_QUESTION, {}, ANSWER_WITHIN);
    const back = clock.wall();
    if (reply instanceof Error) return told('no-response', `it did not answer: ${reply.message}`);
    // An earlier version takes the question for a command that it does not know.
    if (!('came' in (reply as object))) return told('too-old', "its version can't tell");
    const look = reply as MemberLook;
    return { node: name, problem: '', look, clock: difference(sent, look, back) };
  }

  return {
    answer,
    async look() {
      const { nodes } = deps.config();
      return {
        nodes: await Promise.all(nodes.map(({ id, name }) => ask(id, name))),
        guests: guestsOf(deps.config()).size,
      };
    },
  };
}

/** As NTP does: the way there and back is known only as a sum, so each may have taken all of it. */
function difference(sent: Millis, { came, left }: MemberLook, back: Millis): ClockDifference {
  const way = back - sent - (left - came);
  return { ahead: Math.round((came - sent + (left - back)) / 2), unsure: Math.max(0, Math.round(way / 2)) };
}
