/**
 * The Ethernet frames that test a guests' network. A probe is a UDP datagram, because br_netfilter applies the host's
 * firewall only to IP. MAC addresses and keys are hex digits.
 */
import { createHash, createHmac, timingSafeEqual } from 'node:crypto';

export interface Probe {
  readonly node: number;
  /** The receiver accepts only increasing rounds, so a replayed probe has no effect. */
  readonly round: number;
  /** Whether the sender receives the probes of the receiver. */
  readonly acknowledges: boolean;
}

/** The offsets in a probe. The payload has the node (1 byte), the flag (1) and the round (6). */
const [ETHER_TYPE, IP, UDP, PAYLOAD, TAG, END] = [12, 14, 34, 42, 50, 66];
/** From 192.0.2.1 to 192.0.2.2, which are reserved for documentation, with a TTL of 64 and a valid checksum. */
const IP_HEADER = '45000034000040004011b6b5c0000201c0000202';
/** From port 49152 to 9 (discard). Nothing replies, so a stateful firewall treats each probe as a new connection. */
const UDP_HEADER = 'c000000900200000';
const ARP_FOR_IPV4 = '0806000108000604';
const SHORTEST_FRAME = 60;

/** Returns a locally administered address. It is stable, so that a switch learns only one for each port. */
export function probeAddress(...identity: readonly string[]): string {
  return `02${createHash('sha256').update(identity.join('\n')).digest('hex').slice(0, 10)}`;
}

export function encodeProbe(from: string, to: string, probe: Probe, key: string): Uint8Array {
  const frame = Buffer.alloc(END);
  frame.write(`${to}${from}0800`, 'hex');
  frame.write(IP_HEADER, IP, 'hex');
  frame.write(UDP_HEADER, UDP, 'hex');
  frame.set([probe.node, Number(probe.acknowledges)], PAYLOAD);
  frame.writeUIntBE(probe.round, PAYLOAD + 2, 6);
  frame.set(tagOf(frame, key), TAG);
  return frame;
}

/** Returns undefined for anything but an authentic probe for the address `to`. */
export function decodeProbe(
  bytes: Uint8Array,
  to: string,
  keyOf: (node: number) => string | undefined,
): Probe | undefined {
  const frame = Buffer.from(bytes);
  if (frame.length < END || frame.toString('hex', 0, 6) !== to) return undefined;
  const node = frame.readUInt8(PAYLOAD);
  const key = keyOf(node);
  if (key === undefined || !timingSafeEqual(tagOf(frame, key), frame.subarray(TAG, END))) return undefined;
  return { node, round: frame.readUIntBE(PAYLOAD + 2, 6), acknowledges: frame[PAYLOAD + 1] === 1 };
}

/**
 * The source address is omitted, because a bond in the mode balance-tlb or balance-alb may rewrite it. A masquerading
 * rule may rewrite the IP and UDP headers.
 */
function tagOf(frame: Buffer, key: string): Uint8Array {
  const hmac = createHmac('sha256', key).update(frame.subarray(0, 6)).update(frame.subarray(PAYLOAD, TAG));
  return hmac.digest().subarray(0, END - TAG);
}

/** An ARP probe (RFC 5227) has no sender address, so it needs no configuration and changes no ARP cache. */
export function encodeArpProbe(from: string, ip: string): Uint8Array {
  const frame = Buffer.alloc(SHORTEST_FRAME);
  frame.write(`ffffffffffff${from}${ARP_FOR_IPV4}0001${from}`, 'hex');
  frame.set(ip.split('.').map(Number), 38);
  return frame;
}

export function decodeArpReply(bytes: Uint8Array): { readonly mac: string; readonly ip: string } | undefined {
  const frame = Buffer.from(bytes);
  if (frame.length < 42 || frame.toString('hex', ETHER_TYPE, 22) !== `${ARP_FOR_IPV4}0002`) return undefined;
  return { mac: frame.toString('hex', 6, 12), ip: frame.subarray(28, 32).join('.') };
}
