/** The `alive` attribute: its syntax, and one attempt to reach the guest. */
import { canonicalIp, unusableIp } from '#src/base/address.ts';
import type { Millis } from '#src/base/ports.ts';
import type { AttributeFinding, Operation } from '#src/config/agent.ts';
import { isAgentUnresponsive } from '#src/libvirt/refusal.ts';
import type { Answer } from '#src/libvirt/virsh.ts';
import { type Attributes, durationOf, lastLine } from '../attributes.ts';
import { runProgram } from '../environment.ts';
import { wrong } from '../mapped/attribute-kinds.ts';

type Target =
  | { readonly kind: 'agent' }
  | { readonly kind: 'ping'; readonly host: string }
  | { readonly kind: 'tcp'; readonly host: string; readonly port: number };

export type LivenessCheck = Target & {
  /** The value of `alive`. */
  readonly text: string;
  /** 0 if a guest that stops responding is only reported. */
  readonly timeout: Millis;
  readonly bootTimeout: Millis;
};

/** `inconclusive` means that this host could not perform the check. */
export type Attempt =
  { readonly kind: 'responded' } | { readonly kind: 'silent' | 'inconclusive'; readonly why: string };

interface SyntaxProblem {
  readonly problem: string;
  readonly hint: string;
}

const ALIVE_TIMEOUT_MS: Millis = 60_000;
const BOOT_TIMEOUT_MS: Millis = 300_000;
/** A guest that reboots can be silent without disk I/O for about this long. */
const SHORTEST_TIMEOUT_MS: Millis = 20_000;
const CONNECT_MS: Millis = 3_000;
const PING_MS: Millis = 10_000;

const RESPONDED: Attempt = { kind: 'responded' };
const NO_RESPONSE: Attempt = { kind: 'silent', why: 'no response' };
const FORMS = 'use alive="agent", alive="tcp:ADDRESS:PORT" or alive="ping:ADDRESS"';

/** Returns undefined if the guest has no liveness check. */
export function livenessCheck(attributes: Attributes): LivenessCheck | undefined {
  const text = attributes['alive']?.trim() ?? '';
  const target = text === '' ? undefined : parseTarget(text);
  if (target === undefined || 'problem' in target) return undefined;
  return {
    ...target,
    text,
    timeout: durationOf(attributes, 'alive_timeout', ALIVE_TIMEOUT_MS),
    bootTimeout: durationOf(attributes, 'boot_timeout', BOOT_TIMEOUT_MS),
  };
}

/** `hasAgent` is false for a hypervisor without a guest agent. */
export function reviewLiveness(attributes: Attributes, hasAgent: boolean): readonly AttributeFinding[] {
  const text = attributes['alive']?.trim() ?? '';
  if (text === '') return [];
  const target = parseTarget(text);
  if ('problem' in target) return [wrong('alive', `alive="${text}": ${target.problem}`, target.hint)];
  if (target.kind === 'agent' && !hasAgent)
    return [
      wrong('alive', 'alive="agent" requires QEMU', 'use alive="tcp:ADDRESS:PORT" or alive="ping:ADDRESS"'),
    ];
  const timeout = durationOf(attributes, 'alive_timeout', ALIVE_TIMEOUT_MS);
  if (timeout === 0 || timeout >= SHORTEST_TIMEOUT_MS) return [];
  const hint = `use at least ${SHORTEST_TIMEOUT_MS / 1_000}s, or 0 to only show a warning`;
  return [wrong('alive_timeout', 'alive_timeout is so short that a reboot would be treated as a hang', hint)];
}

function parseTarget(text: string): Target | SyntaxProblem {
  if (text === 'agent') return { kind: 'agent' };
  const [, kind, rest = ''] = /^(tcp|ping):(.+)$/.exec(text) ?? [];
  if (kind === undefined) return { problem: 'unknown liveness check', hint: FORMS };
  if (kind === 'ping') {
    const host = parseHost(rest.replace(/^\[(.*)\]$/, '$1'), 'ping:192.0.2.10 or ping:2001:db8::10');
    return typeof host === 'string' ? { kind, host } : host;
  }
  const examples = 'tcp:192.0.2.10:22 or tcp:[2001:db8::10]:22';
  const [, bracketed, plain, digits] = /^(?:\[(.*)\]|([^:]*)):([^:]*)$/.exec(rest) ?? [];
  if (digits === undefined)
    return {
      problem: 'expected an address and a port, with an IPv6 address in brackets',
      hint: `for example, ${examples}`,
    };
  const port = /^\d+$/.test(digits) ? Number(digits) : 0;
  if (port < 1 || port > 65_535)
    return { problem: `"${digits}" is not a port number`, hint: 'use a number from 1 to 65535' };
  const host = parseHost(bracketed ?? plain ?? '', examples);
  return typeof host === 'string' ? { kind: 'tcp', host, port } : host;
}

function parseHost(text: string, examples: string): string | SyntaxProblem {
  const ip = canonicalIp(text);
  const hint = `use the guest's IP address, as in ${examples}`;
  if (ip === undefined)
    return { problem: `"${text}" is not an IP address, and Picket does not resolve host names`, hint };
  const why = unusableIp(ip);
  return why === undefined ? ip : { problem: `cannot use ${text} because ${why}`, hint };
}

/** `virsh` calls the guest's libvirt. Never rejects. */
export async function reachGuest(
  operation: Operation,
  check: LivenessCheck,
  virsh: (args: readonly string[]) => Promise<Answer>,
): Promise<Attempt> {
  switch (check.kind) {
    case 'agent': {
      // libvirt waits up to 5 s for the agent.
      const answer = await virsh(['domtime', operation.resource.name]);
      if (answer.kind === 'done') return RESPONDED;
      return answer.kind === 'refused' && isAgentUnresponsive(answer)
        ? { kind: 'silent', why: 'the guest agent does not respond or is not running' }
        : { kind: 'inconclusive', why: answer.message };
    }
    case 'tcp': {
      const error = await operation.ports.commands.connect(check, CONNECT_MS, operation.cancel);
      if (error === undefined) return RESPONDED;
      if (error.code === 'ECONNREFUSED') return { kind: 'silent', why: 'connection refused' };
      // EHOSTUNREACH means that the guest does not reply to ARP or neighbor discovery.
      const isSilent = error.code === 'ETIMEDOUT' || error.code === 'EHOSTUNREACH';
      return isSilent ? NO_RESPONSE : { kind: 'inconclusive', why: error.message };
    }
    case 'ping': {
      // With a deadline, ping repeats the request until the first reply.
      const args = ['-n', '-c', '1', '-i', '0.5', '-w', '2', check.host];
      const outcome = await runProgram({ ...operation, timeout: PING_MS }, 'ping', args);
      if (outcome.kind === 'not-started') return { kind: 'inconclusive', why: outcome.reason };
      if (outcome.kind !== 'exited') return { kind: 'inconclusive', why: 'ping did not finish' };
      if (outcome.code === 0) return RESPONDED;
      // ping also exits with 1 if it could not send, but then it prints an error.
      const error = lastLine(outcome.stderr);
      if (outcome.code === 1 && error === '') return NO_RESPONSE;
      return { kind: 'inconclusive', why: error || `ping failed with exit code ${outcome.code}` };
    }
  }
}
