/**
 * Tests the TCP ports between all members for `picket doctor`. The queried node directs the test: each member lists its
 * ports, connects to those of the others, and listens briefly where no service does.
 */
import type { PortReport } from '#src/api/types/doctor.ts';
import type { NeededPort } from '#src/api/types/host-facts.ts';
import type { PortTest } from '#src/api/types/shared-status.ts';
import {
  type Address,
  type Cancel,
  type Clock,
  HostError,
  isBlocked,
  type Millis,
  type ProbeResult,
  type Probes,
} from '#src/base/ports.ts';
import type { PortReply, PortRequest } from '#src/cluster/base/call-schemas.ts';

/** Resolves with undefined if the member does not reply, and with an empty reply if its version lacks this test. */
type AskMember = (node: string, request: PortRequest) => Promise<PortReply | undefined>;

const CONNECT_MS: Millis = 2_000;
/** Closes a temporary listener if the directing node has failed. */
const LISTEN_MS: Millis = 15_000;

/** Returns a member's request handler, which never rejects for a system error. */
export function createPortResponder(
  probes: Probes,
  clock: Clock,
  list: () => Promise<PortReply>,
): (request: PortRequest) => Promise<PortReply> {
  const listeners = new Map<string, Cancel>();

  async function listen(at: Address, key: string): Promise<boolean> {
    try {
      const stop = await probes.listen(at);
      const close = (): void => {
        cancelTimer();
        listeners.delete(key);
        stop();
      };
      const cancelTimer = clock.after(LISTEN_MS, close);
      listeners.set(key, close);
      return true;
    } catch (error) {
      if (error instanceof HostError) return false;
      throw error;
    }
  }

  return async (request) => {
    if (request.step === 'list') return list();
    const { at } = request;
    if (request.step === 'connect') {
      const first = await probes.connect(request.from, at, CONNECT_MS);
      const result = first === 'timed-out' ? await probes.connect(request.from, at, CONNECT_MS) : first;
      return isBlocked(result) ? { result, source: await probes.sourceFor?.(at) } : { result };
    }
    const key = `${at.host} ${at.port}`;
    if (request.step === 'listen') return { isListening: await listen(at, key) };
    listeners.get(key)?.();
    return {};
  };
}

/** During a migration its range is not tested, because a temporary listener could take the port that libvirt chose. */
export async function testPorts(
  members: readonly string[],
  ask: AskMember,
  isMigrating: boolean,
): Promise<PortReport> {
  const replies = new Map(
    await Promise.all(members.map(async (node) => [node, await ask(node, { step: 'list' })] as const)),
  );
  const neededOn = (node: string): readonly NeededPort[] | undefined => replies.get(node)?.needed;
  /** Several guests can need the same port, which has room for only one listener. */
  const running = new Map<string, Promise<readonly ProbeResult[]>>();

  /** The address from which a member has tried to reach a host. */
  const routed = new Map<string, string>();
  const askAndNote: AskMember = async (node, request) => {
    const reply = await ask(node, request);
    if (request.step === 'connect' && reply?.source !== undefined)
      routed.set(`${node} ${request.at.host}`, reply.source);
    return reply;
  };

  async function testPort(to: string, needed: NeededPort) {
    const { purpose, resource, host: address, port, routes } = needed;
    const sources = needed.sources.filter(({ node }) => neededOn(node) !== undefined);
    const test = needed.test === 'reserve' && isMigrating ? 'skip' : needed.test;
    const key = JSON.stringify([to, address, port, sources]);
    const probing = running.getOrInsertComputed(key, () =>
      probe(askAndNote, to, { ...needed, test, sources }),
    );
    const results = await probing;
    const firewall = replies.get(to)?.firewall;
    return sources.map(({ node: from, host, isConnected }, index) => {
      const source = host ?? routed.get(`${from} ${address}`);
      const theirs = neededOn(from)?.find((one) => one.purpose === purpose && one.resource === resource);
      const areWaiting = test === 'waiting' && theirs?.test === 'waiting';
      const result = isConnected ? 'open' : areWaiting ? 'unconnected' : (results[index] ?? 'untested');
      const found: PortTest = {
        ...{ from, to, purpose, address, port, result },
        ...(resource !== undefined && { resource }),
        ...(source !== undefined && { source }),
        ...(firewall !== undefined && { firewall }),
      };
      return { found, group: routes && `${from} ${routes}` };
    });
  }

  const all = await Promise.all(
    members.flatMap((to) => (neededOn(to) ?? []).map((one) => testPort(to, one))),
  );
  const groups = Map.groupBy(all.flat(), ({ group }) => group);
  const silent = members.filter((node) => neededOn(node) === undefined);
  return {
    tests: [...groups].flatMap(([group, entries]) => {
      const tests = entries.map(({ found }) => found);
      return group === undefined ? tests : usedRoute(tests);
    }),
    ...(silent.length > 0 && { silent }),
    tooOld: [],
  };
}

/** A migration uses the first route on which it reaches libvirt, so the other routes may be blocked. */
function usedRoute(tests: readonly PortTest[]): readonly PortTest[] {
  const used = tests.find(({ purpose, result }) => purpose === 'migration' && !isBlocked(result));
  if (used === undefined || tests.filter(({ purpose }) => purpose === 'migration').length === 1) return tests;
  return tests.filter(({ address }) => address === used.address);
}

/** Returns one result for each source, or none if the port must not be probed. */
async function probe(ask: AskMember, to: string, needed: NeededPort): Promise<readonly ProbeResult[]> {
  const { host, port, test, sources } = needed;
  if (test === 'skip' || test === 'waiting' || sources.length === 0) return [];
  const at = { host, port };
  const connect = async ({ node, host: from }: NeededPort['sources'][number]): Promise<ProbeResult> =>
    (await ask(node, { step: 'connect', at, from }))?.result ?? 'untested';
  // Without a listener, only a refusal is ambiguous. Testing that first keeps the service's port free for longer.
  const first =
    test === 'reserve' ? sources.map(() => 'refused' as const) : await Promise.all(sources.map(connect));
  if (test === 'connect' || !first.includes('refused')) return first;
  if ((await ask(to, { step: 'listen', at }))?.isListening !== true)
    return first.map((result) => (result === 'refused' ? 'untested' : result));
  const second = await Promise.all(
    sources.map(async (source, index) =>
      first[index] === 'refused' ? connect(source) : (first[index] ?? 'untested'),
    ),
  );
  await ask(to, { step: 'close', at });
  return second;
}
