/** Parses a clusvcadm command line with rgmanager's options. The last operation takes precedence. */

import type { ServiceVerb } from '#src/api/types/commands.ts';
import { findNode } from '#src/config/node-names.ts';
import { serviceId } from '#src/config/services/no-service.ts';
import { getopt } from './getopt.ts';

export type Request =
  | { readonly kind: 'usage'; readonly messages: readonly string[] }
  | { readonly kind: 'version' }
  /** -l, -u and -S take effect immediately, and later options are ignored. */
  | { readonly kind: 'lock'; readonly what: 'lock' | 'unlock' | 'query'; readonly quiet: boolean }
  | { readonly kind: 'conflict'; readonly message: string }
  | {
      readonly kind: 'order';
      readonly verb: ServiceVerb;
      /** rgmanager's description of the operation. */
      readonly action: string;
      /** Name of the service with its prefix. */
      readonly service: string;
      readonly node: string | undefined;
      /** -F: choose the node according to the failover domain. */
      readonly byDomain: boolean;
      readonly quiet: boolean;
    };

const OPTIONS = 'lSue:M:d:r:n:c:m:FvR:s:Z:U:qh?';

const ORDERS: Readonly<Record<string, readonly [verb: ServiceVerb, action: string]>> = {
  e: ['enable', 'trying to enable'],
  d: ['disable', 'disabling'],
  r: ['relocate', 'relocate'],
  M: ['migrate', 'migrate'],
  s: ['stop', 'stopping'],
  R: ['restart', 'trying to restart'],
  c: ['convalesce', 'convalescing'],
  Z: ['freeze', 'freezing'],
  U: ['thaw', 'unfreezing'],
};

export function readRequest(args: readonly string[]): Request {
  let order: readonly [option: string, service: string] | undefined;
  let node: string | undefined;
  let quiet = false;
  let byDomain = false;
  for (const { option, value = '', message } of getopt('clusvcadm', args, OPTIONS).options) {
    switch (option) {
      case 'l':
        return { kind: 'lock', what: 'lock', quiet };
      case 'u':
        return { kind: 'lock', what: 'unlock', quiet };
      case 'S':
        return { kind: 'lock', what: 'query', quiet };
      case 'v':
        return { kind: 'version' };
      case 'F':
        byDomain = true;
        break;
      case 'n':
      case 'm':
        node = value;
        break;
      case 'q':
        quiet = true;
        break;
      case 'h':
      case '?':
        return { kind: 'usage', messages: message === undefined ? [] : [message] };
      default:
        order = [option, value];
    }
  }
  if (order === undefined || order[1] === '') return { kind: 'usage', messages: [] };
  if (byDomain && node !== undefined)
    return { kind: 'conflict', message: "Cannot use '-F' with '-n' or '-m'" };
  const [verb, action] = ORDERS[order[0]] ?? [];
  if (verb === undefined || action === undefined) return { kind: 'usage', messages: [] };
  if (verb === 'migrate' && node === undefined)
    return { kind: 'conflict', message: 'Migration requires a target cluster member' };
  return { kind: 'order', verb, action, service: serviceId(order[1]), node, byDomain, quiet };
}

export type NodeMatch =
  | { readonly kind: 'found'; readonly node: string; readonly lines: readonly string[] }
  | { readonly kind: 'none'; readonly lines: readonly string[] };

/**
 * Resolves `-n NAME`, ignoring case. It tries an exact match, then a unique match without the domain, then a unique
 * prefix. (rgmanager chose the name with the most letters in common.)
 */
export function matchNode(wanted: string, members: readonly string[]): NodeMatch {
  const named = findNode(
    members.map((name) => ({ name })),
    wanted,
  );
  if (named !== undefined) return { kind: 'found', node: named.name, lines: [] };
  const lines = [`'${wanted}' not in membership list`];
  const low = wanted.toLowerCase();
  const whole = members.filter((member) => {
    const name = member.toLowerCase();
    return name.startsWith(`${low}.`) || low.startsWith(`${name}.`);
  });
  const close = whole.length > 0 ? whole : members.filter((name) => name.toLowerCase().startsWith(low));
  const [only] = close;
  if (only === undefined) return { kind: 'none', lines: [...lines, `No matches for '${wanted}' found`] };
  if (close.length > 1) {
    return { kind: 'none', lines: [...lines, `More than one possible match for '${wanted}' found`] };
  }
  return { kind: 'found', node: only, lines: [...lines, `Closest match: '${only}'`] };
}
