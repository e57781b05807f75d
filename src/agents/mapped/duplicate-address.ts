/**
 * Detects another machine that answers for a service address. The result is only a warning, because the conflict would
 * follow the service to any node.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import type { Attributes } from '../attributes.ts';
import { runProgram } from '../environment.ts';
import { readInterfaces } from '../interfaces.ts';
import { ipOf } from './addresses.ts';
import { isOn } from './attribute-kinds.ts';

/** With the default monitor interval of 10 s, every second monitor sends a probe. */
const PROBE_INTERVAL_MS: Millis = 15_000;
const PROBE_TIMEOUT_MS: Millis = 3_000;
/** ndisc6 prints only the sender. arping prints it in brackets, and may add the recipient after it. */
const SENDER = /^(?:[^[\n]*\[)?([\da-f]{2}(?::[\da-f]{2}){5,})/gm;

/** Returns the address of an `ip` resource unless the detection is turned off. */
export function probedAddress(attributes: Attributes): string | undefined {
  return isOn(attributes['detect_duplicates'], true) ? ipOf(attributes['address'] ?? '') : undefined;
}

export function probeProgram(ip: string): 'arping' | 'ndisc6' {
  return ip.includes(':') ? 'ndisc6' : 'arping';
}

export function detectingDuplicates(agent: Agent): Agent {
  /** The last probe of each address. An empty reason means that no other machine answered. */
  const probes = new Map<string, { readonly at: Millis; readonly reason: string }>();
  return {
    ...agent,
    start(operation) {
      probes.delete(probedAddress(operation.resource.attributes) ?? '');
      return agent.start(operation);
    },
    async monitor(operation, depth) {
      const result = await agent.monitor(operation, depth);
      const ip = probedAddress(operation.resource.attributes);
      if (result.status !== 'running' || operation.periodic !== true || ip === undefined) return result;
      const at = operation.ports.clock.now();
      const last = probes.get(ip);
      if (last === undefined || at - last.at >= PROBE_INTERVAL_MS) {
        const brief = { ...operation, timeout: PROBE_TIMEOUT_MS };
        const found = await findConflict(brief, ip);
        // A single lost reply must not clear the warning.
        probes.set(ip, { at, reason: found === '' && last?.reason ? await findConflict(brief, ip) : found });
      }
      const reason = probes.get(ip)?.reason ?? '';
      return reason === '' ? result : { status: 'degraded', reason };
    },
  };
}

/** Returns an empty string if no other machine answers, or if the probe cannot be sent. */
async function findConflict(operation: Operation, ip: string): Promise<string> {
  const interfaces = (await readInterfaces(operation)) ?? [];
  const nic = interfaces.find(
    ({ flags, addresses }) =>
      !flags.includes('LOOPBACK') && !flags.includes('NOARP') && addresses.some((one) => one.ip === ip),
  )?.name;
  if (nic === undefined) return '';
  // Linux answers ARP on every interface in the network, and each port of a bond may use its own MAC address.
  const isForeign = (mac: string): boolean => !interfaces.some(({ macs }) => macs?.includes(mac));
  const probe = async (...args: readonly string[]): Promise<readonly string[]> => {
    const outcome = await runProgram(operation, probeProgram(ip), args);
    const output = outcome.kind === 'exited' ? outcome.stdout.toLowerCase() : '';
    return [...output.matchAll(SENDER)].map(([, mac = '']) => mac);
  };
  const isIpv6 = ip.includes(':');
  let macs = isIpv6
    ? await probe('-n', '-q', '-m', '-r', '1', '-w', '500', ip, nic)
    : await probe('-D', '-c', '1', '-w', '1', '-I', nic, ip);
  // With -D, arping exits at the first reply, which hides the others if it came from this host. The second form sends the
  // same request and keeps listening, but old versions of arping reject it.
  if (!isIpv6 && macs.length > 0 && !macs.some(isForeign))
    macs = await probe('-b', '-s', '0.0.0.0', '-c', '99', '-w', '1', '-I', nic, ip);
  const [other] = macs.filter(isForeign).toSorted();
  if (other === undefined) return '';
  return `duplicate address: another machine (MAC address ${other}) also answers for ${ip} on ${nic}, so clients may reach it instead of the service. Remove the address from that machine`;
}
