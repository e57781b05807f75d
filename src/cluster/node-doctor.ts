/**
 * The daemon side of `picket doctor`, available on any member. Every member reports its own state and that of its host,
 * and the command line evaluates the results.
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
import { keysOfPeers, peersCutOffBy } from '#src/membership/key-rotation.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { NodeId } from '#src/membership/types.ts';

export interface NodeDoctorDeps extends Pick<NodeContext, 'config' | 'nodeName'> {
  readonly node: Pick<NodeDeps, 'self' | 'checkHost' | 'drbd' | 'inspectHost' | 'rereadKeys' | 'ports'>;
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

/** Timeout for a member's reply: its longest check (HOST_CHECK_MS) plus the round trip. */
const REPLY_TIMEOUT: Millis = 20_000;
/**
 * The time limit for finding stray services. It is shorter than HOST_CHECK_MS. The periodic probes cover the services
 * that are not reached in this time.
 */
const STRAY_SCAN_MS: Millis = 5_000;
const NO_FACTS: MemberLook['host'] = { silent: [] };

export function createNodeDoctor(deps: NodeDoctorDeps): NodeDoctor {
  const { node, configManager } = deps;
  const { clock } = node.ports;
  const began = clock.now();

  async function answer(): Promise<MemberLook> {
    const came = clock.wall();
    // The status is captured first so that it does not reflect the checks themselves.
    const status = JSON.parse(JSON.stringify(deps.status())) as StatusDocument;
    const [host, key, drbd, problems, strays] = await Promise.all([
      node.inspectHost?.() ?? NO_FACTS,
      keyHere(),
      node.drbd?.query(),
      problemsHere(),
      deps.findStrays(STRAY_SCAN_MS),
    ]);
    const started = clock.wall() - (clock.now() - began);
    const isSilent = clock.wall() - came >= HOST_CHECK_MS;
    const late = `the host check timed out after ${HOST_CHECK_MS / 1_000} s; there may be more problems`;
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

  /** Checks whether a daemon started with the current key file could communicate with the other nodes. */
  async function keyHere(): Promise<KeyFacts> {
    const path = deps.config().heartbeat.auth;
    const keys = await node.rereadKeys?.();
    if (keys === undefined) return { path, problem: '', foreign: [] };
    if ('problem' in keys) {
      const { problem, summary, steps } = keys;
      return { path, problem, summary, steps, foreign: [] };
    }
    const foreign = peersCutOffBy(keys, keysOfPeers(deps.membership(), deps.nodeName));
    return { path, problem: '', foreign };
  }

  async function ask(id: NodeId, name: string): Promise<DoctorNode> {
    const unavailable = (absence: Absence, problem: string): DoctorNode => ({
      node: name,
      problem,
      absence,
      look: null,
      clock: null,
    });
    if (id === node.self.id) return { node: name, problem: '', look: await answer(), clock: null };
    const member = deps.membership().agreement.activeView?.members.find((one) => one.id === id);
    if (member === undefined) return unavailable('not-member', 'it is offline');
    const sent = clock.wall();
    const reply = await deps.rpc().ask(member, DOCTOR_QUESTION, {}, REPLY_TIMEOUT);
    const back = clock.wall();
    if (reply instanceof Error) return unavailable('no-response', `it did not respond: ${reply.message}`);
    // An older release treats the query as an unknown command.
    if (!('came' in (reply as object)))
      return unavailable('too-old', 'its version of Picket does not support this check');
    const diagnostics = reply as MemberLook;
    return { node: name, problem: '', look: diagnostics, clock: difference(sent, diagnostics, back) };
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

/** As in NTP, only the round-trip time is known, so either direction may account for all of it. */
function difference(sent: Millis, { came, left }: MemberLook, back: Millis): ClockDifference {
  const roundTrip = back - sent - (left - came);
  return {
    ahead: Math.round((came - sent + (left - back)) / 2),
    unsure: Math.max(0, Math.round(roundTrip / 2)),
  };
}
