/**
 * The daemon side of `picket doctor`, available on any member. Every member repeats its inspections, publishes the
 * resulting conditions, and reports its status and the facts about its host.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { ClockDifference, DoctorNode, MemberLook } from '#src/api/types/doctor.ts';
import type { NeededPort } from '#src/api/types/host-facts.ts';
import type { PortTest } from '#src/api/types/shared-status.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Millis, pause, waitAtMost } from '#src/base/ports.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import type { PortReply } from '#src/cluster/base/call-schemas.ts';
import type { CallHandlers } from '#src/cluster/base/calls.ts';
import { HOST_CHECK_MS } from '#src/cluster/config/host-check.ts';
import type { Area } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import type { NodeId } from '#src/membership/types.ts';
import { clocksDiffer } from '#src/preflight/host-problems.ts';
import { detectFirewall } from '#src/reporting/links/firewall.ts';
import { createPortResponder } from '#src/reporting/links/port-tests.ts';
import type { PartContext } from '../part.ts';
import { blockedStoragePorts } from './between-members.ts';
import { type HostWatch, INSPECTION_MS, STRAY_SCAN_MS } from './host-watch.ts';
import { testMemberPorts } from './member-ports.ts';

type NodeDoctor = HandlersOf<'doctor'> &
  CallHandlers<'doctor' | 'doctor-publish' | 'check-devices' | 'ports'>;

/** The time limit for checking the fence devices. It is shorter than the timeout of the call. */
const DEVICES_MS: Millis = 8_000;
const NO_FACTS: MemberLook['host'] = { silent: [] };

type Unchecked = readonly [area: Area, message: string];

export function createNodeDoctor(deps: PartContext, watch: HostWatch): NodeDoctor {
  const { self, core, state: node } = deps;
  const { clock, commands, probes } = deps.ports;

  async function answer(): Promise<MemberLook> {
    const came = clock.wall();
    // The status is captured first so that it does not reflect the checks themselves.
    const status = JSON.parse(JSON.stringify(deps.status())) as StatusDocument;
    const unchecked: Unchecked[] = [];
    async function inTime<T>(
      area: Area,
      subject: string,
      work: Promise<{ readonly facts: T } | undefined>,
    ): Promise<T | undefined> {
      const result = await waitAtMost(clock, INSPECTION_MS, work);
      if (result === undefined)
        unchecked.push([area, `cannot check ${subject}: timed out after ${INSPECTION_MS / 1_000} s`]);
      return result?.facts;
    }
    const { heartbeat } = deps.config();
    const [host = NO_FACTS, key, drbd, checks, copies] = await Promise.all([
      inTime('storage', 'the clock, the disks and the shared volumes', watch.system.run(true)),
      inTime('key file', heartbeat.auth, watch.key.run(true)),
      inTime('storage', 'DRBD', watch.drbd.run(true)),
      inTime('cluster.xml', 'the requirements of cluster.xml', watch.checks.run(true)),
      watch.strays.run(true),
    ]);
    const { problems = [], isLate } = checks ?? {};
    const { strays = [], isComplete } = copies?.facts ?? {};
    const late = `the host check timed out after ${HOST_CHECK_MS / 1_000} s; there may be more problems`;
    if (isLate) unchecked.push(['cluster.xml', late]);
    if (!isComplete)
      unchecked.push([
        'services',
        `cannot check every service for a second copy: timed out after ${STRAY_SCAN_MS / 1_000} s`,
      ]);
    const [slowest, secrets] = await Promise.all([core.slowestWrite(), core.secrets()]);
    const facts = {
      status,
      host: withUnchecked({ ...host, ...(slowest && { slowest }) }, unchecked),
      key: key ?? { path: heartbeat.auth, problem: '', foreign: [] },
      problems,
      ...drbd,
      ...(strays.length > 0 && { strays }),
    };
    return {
      came,
      started: node.startedAt,
      ...mapTexts(facts, createRedactor(secrets).redact),
      left: clock.wall(),
    };
  }

  async function ask(id: NodeId, name: string): Promise<DoctorNode> {
    const sent = clock.wall();
    const reply = await deps.rpc().ask(id, 'doctor', {});
    if (reply instanceof Error) {
      const offline = reply.kind === 'not-member' && { problem: 'it is offline' };
      return { node: name, ...reply.absent, ...offline, look: null, clock: null };
    }
    const offset = id === self ? null : difference(sent, reply, clock.wall());
    return { node: name, problem: '', look: reply, clock: offset };
  }

  /** Makes the members publish their results, and replaces each status with one that includes them. */
  async function published(
    nodes: readonly DoctorNode[],
    blocked: readonly PortTest[],
  ): Promise<readonly DoctorNode[]> {
    const silent = nodes.flatMap(({ node, problem, absence }) =>
      absence === 'no-response' ? { node, problem } : [],
    );
    const skewed = nodes.flatMap((one) => (one.clock && clocksDiffer(one.clock) ? one.node : []));
    return Promise.all(
      nodes.map(async (one) => {
        const id = deps.config().nodes.find(({ name }) => name === one.node)?.id;
        if (one.look === null || id === undefined) return one;
        const reply = await deps.rpc().ask(id, 'doctor-publish', { silent, skewed, blocked });
        return reply instanceof Error ? one : { ...one, look: { ...one.look, status: reply.status } };
      }),
    );
  }

  async function answerDevices(): Promise<{ readonly silent: readonly string[] }> {
    const connections = waitAtMost(
      clock,
      DEVICES_MS,
      Promise.all([
        deps.use('links', (part) => part.refresh()),
        deps.rpc().ask(deps.self, 'check-migration', {}),
      ]),
    );
    const silent = (await core.refreshDevices(DEVICES_MS)).map(
      ({ node: target, device }) =>
        `fence device ${device} of ${target} has not responded yet, so fencing may fail`,
    );
    await connections;
    return { silent };
  }

  /** Makes a member check the fence devices, and returns the checks that timed out. */
  async function checkDevices(id: NodeId): Promise<readonly string[]> {
    const reply = await deps.rpc().ask(id, 'check-devices', {});
    if (!(reply instanceof Error)) return reply.silent;
    return reply.absent.absence === 'no-response'
      ? [`cannot check the fence devices: ${deps.nodeName(id)} ${reply.clause}`]
      : [];
  }

  const answerPorts = probes ? createPortResponder(probes, clock, portsHere) : async () => ({});

  async function portsHere(): Promise<PortReply> {
    const [others = [], firewall] = await Promise.all([
      deps.neededPorts?.(deps.config(), deps.core.drbdStatus),
      detectFirewall(commands),
    ]);
    const { peers, config } = node;
    const own = config.nodes.find(({ id }) => id === self)?.addresses ?? [];
    const sessions = own.map(({ ip: host, port }, link): NeededPort => {
      // A link without heartbeats has its own finding.
      const sources = deps
        .config()
        .nodes.filter(({ id }) => peers.find((peer) => peer.id === id)?.links[link]?.up === true)
        .map(({ name, addresses }) => ({ node: name, host: addresses[link]?.ip }));
      return { purpose: 'sessions', host, port, test: 'connect', sources };
    });
    return { needed: [...sessions, ...others], firewall };
  }

  return {
    doctor: answer,
    async 'doctor-publish'(found) {
      await watch.compare(found);
      // The core receives the warnings of the parts with each timer.
      await pause(clock, 1);
      await core.publishWarnings();
      const { redact } = createRedactor(await core.secrets());
      return { status: mapTexts(JSON.parse(JSON.stringify(deps.status())) as StatusDocument, redact) };
    },
    'check-devices': answerDevices,
    ports: answerPorts,
    async look() {
      const all = deps.config().nodes;
      // All members check the fence devices first, so that every member's status includes all results.
      const silent = await Promise.all(all.map(({ id }) => checkDevices(id)));
      const [nodes, ports] = await Promise.all([
        Promise.all(
          all.map(async ({ id, name }, index) => withSilentDevices(await ask(id, name), silent[index])),
        ),
        testMemberPorts(deps),
      ]);
      const blocked = blockedStoragePorts(ports);
      const alerts = deps.config().alerts?.length ?? 0;
      // Only the second pass finds the warnings that the other members have published in the first.
      const current = await published(await published(nodes, blocked), blocked);
      return { nodes: current, guests: guestsOf(deps.config()).size, alerts, ...(ports && { ports }) };
    },
  };
}

function withSilentDevices(member: DoctorNode, devices: readonly string[] = []): DoctorNode {
  if (member.look === null) return member;
  const host = withUnchecked(
    member.look.host,
    devices.map((message) => ['fencing', message]),
  );
  return { ...member, look: { ...member.look, host } };
}

function withUnchecked(host: MemberLook['host'], unchecked: readonly Unchecked[]): MemberLook['host'] {
  if (unchecked.length === 0) return host;
  const silent = [...unchecked.map(([, message]) => message), ...host.silent];
  return { ...host, silent, silentAreas: [...unchecked.map(([area]) => area), ...(host.silentAreas ?? [])] };
}

/** As in NTP, only the round-trip time is known, so either direction may account for all of it. */
function difference(sent: Millis, { came, left }: MemberLook, back: Millis): ClockDifference {
  const roundTrip = back - sent - (left - came);
  return {
    ahead: Math.round((came - sent + (left - back)) / 2),
    unsure: Math.max(0, Math.round(roundTrip / 2)),
  };
}
