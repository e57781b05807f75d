/** Detects and tests fence devices before cluster.xml exists, from this host or through a peer's shell. */
import * as v from 'valibot';
import { parseJson } from '#src/base/json.ts';
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import { callAgent } from '#src/fencing/agents/calls.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { compatibleDriver } from '#src/fencing/drivers/select.ts';
import { PATH_LINE } from './inventory.ts';
import type { AgentSettings } from './node-fencing.ts';

const ATTRIBUTES = v.record(v.string(), v.string());
const TARGET = v.object({ agent: v.string(), ip: v.string(), port: v.optional(v.number()) });
const DETECTED = v.object({ agent: v.string(), attributes: ATTRIBUTES, description: v.string() });
const TRIED = v.variant('ok', [
  v.object({ ok: v.literal(true), power: v.optional(v.picklist(['on', 'off'])) }),
  v.object({ ok: v.literal(false), why: v.string(), isLoginRejected: v.boolean() }),
]);
const REQUEST = v.union([
  v.object({ detect: v.array(TARGET) }),
  v.object({ node: v.string(), test: v.array(v.object({ agent: v.string(), attributes: ATTRIBUTES })) }),
]);

export type Detected = v.InferOutput<typeof DETECTED>;
export type Tried = v.InferOutput<typeof TRIED>;

/** Neither method rejects or switches any power. */
export interface Probe {
  /** Queries the targets concurrently and without credentials. Returns those that respond, in the same order. */
  detect(targets: readonly v.InferOutput<typeof TARGET>[]): Promise<readonly Detected[]>;
  /**
   * Logs in to each device in turn and reads the power state. The attributes include the address and the password. Devices
   * that share an account belong in one call, because the drivers limit failed logins only within one process.
   */
  test(node: string, devices: readonly AgentSettings[]): Promise<readonly Tried[]>;
}

const TIMEOUT: Millis = 30_000;
/** For each of two protocols, a test is one call and an inspection of up to a minute. */
const REMOTE_TIMEOUT: Millis = 200_000;

export function localProbe(ports: AgentPorts): Probe {
  return {
    async detect(targets) {
      const found = await Promise.all(
        targets.map(async ({ agent, ip, port }) => {
          const address = { ip, ...(port !== undefined && { port }) };
          const result = await compatibleDriver(agent)?.detect?.(ports, address);
          return result === undefined ? [] : [{ agent, ...result }];
        }),
      );
      return found.flat();
    },
    async test(node, devices) {
      const results: Tried[] = [];
      for (const device of devices) results.push(await tryDevice(ports, node, device));
      return results;
    },
  };
}

async function tryDevice(ports: AgentPorts, node: string, settings: AgentSettings): Promise<Tried> {
  const {
    agent,
    attributes: { action: _action, timeout: _timeout, ...attributes },
  } = settings;
  const device = { name: node, agent, action: 'reboot', attributes, timeout: TIMEOUT };
  const answer = await callAgent(ports, device, 'status', node);
  if (answer.kind === 'failed')
    return { ok: false, why: answer.reason, isLoginRejected: answer.failure === 'login' };
  const details = await compatibleDriver(agent)?.inspect?.(ports, device);
  if (details?.right === 'no') {
    const why = `${attributes['username']} has the ${details.privilege} privilege, but power control requires OPERATOR`;
    return { ok: false, why, isLoginRejected: false };
  }
  return { ok: true, ...(answer.kind === 'power' && { power: answer.on ? 'on' : 'off' }) };
}

/** Runs `picket probe-device` on another host. A host whose Picket lacks that command detects nothing. */
export function remoteProbe(host: string, shell: Shell): Probe {
  async function ask(request: object): Promise<unknown> {
    // The request may contain a password, so it is passed on standard input.
    const script = `${PATH_LINE}picket probe-device 2>/dev/null <<'END'\n${JSON.stringify(request)}\nEND`;
    try {
      return parseJson<unknown>((await shell.run(script, REMOTE_TIMEOUT)).stdout);
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      return undefined;
    }
  }
  const failure: Tried = { ok: false, why: `cannot run the test on ${host}`, isLoginRejected: false };
  return {
    detect: async (detect) => v.parse(v.fallback(v.array(DETECTED), []), await ask({ detect })),
    test: async (node, test) =>
      v.parse(
        v.fallback(
          v.array(TRIED),
          test.map(() => failure),
        ),
        await ask({ node, test }),
      ),
  };
}

/** Executes a request from `remoteProbe`. Returns undefined if the text is not such a request. */
export async function answerProbe(probe: Probe, text: string): Promise<string | undefined> {
  const { success, output } = v.safeParse(REQUEST, parseJson<unknown>(text));
  if (!success) return undefined;
  return JSON.stringify(
    await ('detect' in output ? probe.detect(output.detect) : probe.test(output.node, output.test)),
  );
}
