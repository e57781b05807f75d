/** Judges what libvirt of all nodes says about the managed guests. Pure. */

import type { GuestsResult } from '#src/api/types/guest-commands.ts';
import { legacy } from '#src/conditions/legacy.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Finding as GuestFinding, GuestReport } from '#src/preflight/guests/guest-types.ts';
import { asStep, type Finding, stepIn, type Well } from './finding.ts';

export function guestFindings({ nodes, guests }: GuestsResult): readonly Finding[] {
  // A node that is away, or does not answer at all, is told of once.
  return [
    ...nodes.flatMap(({ node, problem, absence = legacy.absenceOf(problem), findings }) => [
      ...(problem === '' || absence === 'not-member' || absence === 'no-response'
        ? []
        : [silent(node, problem)]),
      ...findings.map((one) => ofHost(node, one, guests[0]?.name ?? '')),
    ]),
    ...guests.flatMap(ofGuest),
  ];
}

function silent(node: string, problem: string): Finding {
  const steps = [asStep('virsh list --all', node)];
  return { area: 'guests', severity: 'error', nodes: [node], text: problem, steps };
}

/** A way out in words is part of the text; `guest`: one that `picket doctor` can be asked about. */
function ofHost(node: string, { severity, text, fix }: GuestFinding, guest: string): Finding {
  const typed = fix.split('; ').map((words) => stepIn(words, node));
  const about = { area: 'guests', severity, nodes: [node] } as const;
  if (typed.every((one) => one.length > 0)) return { ...about, text, steps: typed.flat() };
  return {
    ...about,
    text: `${text} (${fix})`,
    steps: [guest === '' ? picket('guest', 'list') : picket('doctor', guest)],
  };
}

/** One finding for a guest and a node: `picket doctor GUEST` has the rest, with the ways out. */
function ofGuest({ name, findings, nodes }: GuestReport): readonly Finding[] {
  const steps = [picket('doctor', name)];
  const tell = (all: readonly GuestFinding[], about: readonly string[]): readonly Finding[] => {
    const worst = all.find(({ severity }) => severity === 'error') ?? all[0];
    if (worst === undefined) return [];
    const more = all.length === 1 ? '' : ` (and ${all.length - 1} more)`;
    const text = `${name}: ${worst.text}${more}`;
    return [{ area: 'guests', severity: worst.severity, nodes: about, text, steps }];
  };
  return [...tell(findings, []), ...nodes.flatMap((one) => tell(one.findings, [one.node]))];
}

export function guestsWell({ guests }: GuestsResult): readonly Well[] {
  if (guests.length === 0) return [];
  const count = guests.length === 1 ? 'one guest' : `${guests.length} guests`;
  return [{ area: 'guests', text: `${count} can start on every node` }];
}
