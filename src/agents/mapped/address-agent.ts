/** Extends the OCF agent IPaddr2 with link monitoring and an optional delay after a stop. */
import { carrierFault } from '#src/base/carrier.ts';
import { parseDuration } from '#src/base/duration.ts';
import type { Interface, Interfaces } from '#src/base/ports.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { readInterfaces } from '../interfaces.ts';
import { recheck } from '../recheck.ts';
import { ipOf } from './addresses.ts';
import { isOn } from './attribute-kinds.ts';
import { given } from './mapped-type.ts';

/** How long to wait for a link on an interface that the start has brought up. */
const LINK_TIMEOUT_MS: Millis = 5_000;
const POLL_MS: Millis = 200;

/** The same agent with `monitor_link` and `sleeptime`. */
export function withLink(agent: Agent): Agent {
  return {
    ...agent,
    start: async (operation) => {
      const before = monitorsLink(operation) ? ((await readInterfaces(operation)) ?? []) : [];
      const result = await agent.start(operation);
      if (result.ok) return monitorsLink(operation) ? startedWithLink(operation, before) : result;
      if (!result.reason.includes('[findif]')) return result;
      // IPaddr2 reports only that its interface lookup failed.
      const ip = addressOf(operation) ?? '';
      const why = `this node has no interface in the network of ${ip} (or prefer_interface names a missing interface)`;
      return { ...result, reason: `${why}: ${result.reason}` };
    },
    stop: async (operation) => {
      const { clock } = operation.ports;
      const end = clock.now() + operation.timeout;
      const wanted =
        parseDuration(given(operation.resource.attributes, 'sleeptime') ?? '0', 'rgmanager') ?? 0;
      // Nothing to wait for when the address was not here.
      const there = wanted > 0 && interfaceOf(operation, await readInterfaces(operation)) !== undefined;
      const result = await agent.stop(operation);
      if (there && result.ok) await pause(clock, Math.min(wanted, end - clock.now()), operation.cancel);
      return result;
    },
    monitor: async (operation, depth) => {
      const result = await agent.monitor(operation, depth);
      // A probe only locates the address, so the link state is irrelevant.
      if (result.status !== 'running' || !monitorsLink(operation) || operation.probe === true) return result;
      return recheck(operation, async () => {
        const problem = linkProblem(operation, await readInterfaces(operation));
        return problem === '' ? result : { status: 'failed', reason: problem };
      });
    },
  };
}

function monitorsLink({ resource }: Operation): boolean {
  return isOn(resource.attributes['monitor_link'], true);
}

/** Fails the start if there is no link, so that the service moves to a node where the address is reachable. */
async function startedWithLink(operation: Operation, before: Interfaces): Promise<OperationResult> {
  const { clock } = operation.ports;
  const began = clock.now();
  for (;;) {
    const all = await readInterfaces(operation);
    const found = interfaceOf(operation, all);
    const problem = linkProblem(operation, all);
    if (problem === '') return { ok: true };
    const wasUp = before.some(({ name, flags }) => name === found?.name && flags.includes('UP'));
    if (wasUp || clock.now() - began >= LINK_TIMEOUT_MS || operation.cancel.aborted)
      return { ok: false, reason: problem, timedOut: false };
    await pause(clock, POLL_MS, operation.cancel);
  }
}

/** Returns the link problem, or an empty string if none is known. For a bridge, the uplink ports are checked. */
function linkProblem(operation: Operation, all: Interfaces = []): string {
  const found = interfaceOf(operation, all);
  if (found === undefined) return '';
  const ip = addressOf(operation);
  if (found.addresses.some((one) => one.ip === ip && one.refused))
    return `${ip} is disabled because another host on the network of ${found.name} already uses it`;
  if (!found.flags.includes('LOWER_UP')) return `interface ${found.name} has no link`;
  return carrierFault(all, found.name);
}

/** Returns the interface that has the address, or undefined if there is none or the query failed. */
function interfaceOf(operation: Operation, all: Interfaces = []): Interface | undefined {
  const ip = addressOf(operation);
  return all.find(({ addresses }) => addresses.some((one) => one.ip === ip));
}

function addressOf({ resource }: Operation): string | undefined {
  return ipOf(resource.attributes['address'] ?? '');
}
