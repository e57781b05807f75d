/** Describes a blocked port and its remedy. */
import type { Blocked } from '#src/base/ports.ts';
import { type Advice, advise } from './advise.ts';
import { inSequence, type Opening, openingSteps } from './firewall.ts';
import { run, type Step } from './step.ts';

/** The first and the last port of libvirt's default range for the memory stream. */
export const MIGRATION_PORTS = [49152, 49215] as const;

export interface BlockedPort {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly attempts: readonly { readonly address: string; readonly result: Blocked }[];
}

/** A blocked port of a migration's memory stream. */
export interface BlockedStream {
  readonly cause: string;
  readonly fix: Advice;
}

/** For example, `n1 cannot connect to n2 on 694/tcp (10.0.0.2: timed out)`. */
export function cannotConnect({ from, to, port, attempts }: BlockedPort): string {
  const results = attempts.map(({ address, result }) => `${address}: ${result.replace('-', ' ')}`);
  return `${from} cannot connect to ${to} on ${port}/tcp (${results.join(', ')})`;
}

/** An instruction to allow the port, with the commands if the firewall is known. */
export function allowPort(opening: Opening): Advice {
  const { node, port, protocol, source, firewall } = opening;
  const steps = openingSteps(opening);
  const from = source === 'any' ? '' : ` from ${source ?? "the nodes' addresses"}`;
  if (steps.length === 0)
    return advise`allow ${port}/${protocol}${from} in the firewalls on and between the nodes (see "Ports" in docs/install.md). To list the rules, run on ${node}: ${listRules(node)}`;
  const save = firewall === 'firewalld' || firewall === 'ufw' ? '' : ', and save the rule for the next boot';
  return advise`allow ${port}/${protocol} in the firewall of ${node}${save}. Run on ${node}: ${inSequence(steps)}`;
}

export function listRules(node: string): Step {
  return run(node, 'nft', 'list', 'ruleset');
}
