/**
 * Reads a command line of `picket` that the page may give. The page sends what an administrator would type, so that both
 * mean the same; whatever changes files, or runs on one host only, is for a terminal. Pure.
 */

import type {
  ConfirmDownCommand,
  FenceCommand,
  RestrictCommand,
  ServiceCommand,
} from '#src/api/types/commands.ts';
import { SERVICE_COMMANDS } from '#src/api/types/service-verbs.ts';

export type Order =
  | { readonly kind: 'service'; readonly command: Omit<ServiceCommand, 'who'> }
  | { readonly kind: 'restrict'; readonly command: Omit<RestrictCommand, 'who'> }
  | {
      readonly kind: 'fence';
      readonly node: string;
      readonly action: Exclude<FenceCommand['action'], 'configured'>;
    }
  | { readonly kind: 'fence-test'; readonly node: string }
  | { readonly kind: 'confirm-down'; readonly command: Omit<ConfirmDownCommand, 'who'> }
  | { readonly kind: 'use-data'; readonly resource: string; readonly node: string };

/** Undefined for a line that is none of the page's. */
export function readOrder([program, name, ...rest]: readonly string[]): Order | undefined {
  if (program !== 'picket' || name === undefined) return undefined;
  const options = new Set(rest.filter((word) => word.startsWith('-')));
  const words = rest.filter((word) => !word.startsWith('-'));
  const order = read(name, words, options);
  // An option that nobody has asked for would be dropped in silence.
  return options.size === 0 ? order : undefined;
}

/** Takes from `options` what it understands. */
function read(name: string, words: readonly string[], options: Set<string>): Order | undefined {
  const [first, second, third, ...more] = words;
  if (name === 'drbd' && first === 'use-data' && second !== undefined && third !== undefined)
    return more.length > 0 ? undefined : { kind: 'use-data', resource: second, node: third };
  if (third !== undefined) return undefined;
  const service = SERVICE_COMMANDS.find(([verb]) => verb === (name === 'repair' ? 'convalesce' : name));
  if (service !== undefined) {
    const [verb, , takesNode] = service;
    if (first === undefined || (second !== undefined && !takesNode)) return undefined;
    if (verb === 'migrate' && second === undefined) return undefined;
    const id = first.includes(':') ? first : `service:${first}`;
    const word = verb === 'disable' && options.delete('--although-unclear') ? { althoughUnclear: true } : {};
    return {
      kind: 'service',
      command: { verb, service: id, ...(second !== undefined && { node: second }), ...word },
    };
  }
  if (second !== undefined) return undefined;
  return first === undefined ? forCluster(name) : (forCluster(name, first) ?? forNode(name, first, options));
}

function forCluster(name: string, word?: string): Order | undefined {
  if (name === 'maintenance' && (word === 'on' || word === 'off'))
    return { kind: 'restrict', command: { verb: `maintenance-${word}` } };
  if ((name === 'lock' || name === 'unlock') && word === undefined)
    return { kind: 'restrict', command: { verb: name } };
  return undefined;
}

function forNode(name: string, node: string, options: Set<string>): Order | undefined {
  switch (name) {
    case 'online':
      return { kind: 'restrict', command: { verb: name, node } };
    case 'standby':
    case 'reboot':
      return {
        kind: 'restrict',
        command: { verb: name, node, ...(options.delete('--stop') && { stop: true }) },
      };
    case 'fence': {
      if (options.delete('--test')) return { kind: 'fence-test', node };
      const isOff = options.delete('--off');
      return { kind: 'fence', node, action: isOff ? 'off' : 'reboot' };
    }
    case 'confirm-down': {
      const word = options.delete('--although-power-is-on') ? { althoughPowerIsOn: true } : {};
      return { kind: 'confirm-down', command: { node, ...word } };
    }
    default:
      return undefined;
  }
}
