/** Checks the managed guests using the libvirt data from all nodes. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { GuestNode, GuestReport, GuestsResult } from '#src/api/types/guest-results.ts';
import { type Finding, finding } from '#src/conditions/findings.ts';
import { firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { whyUnchecked } from '#src/preflight/guests/unverified.ts';
import { withRemedy } from '#src/preflight/host-problems.ts';
import { asStep, type HealthyArea, type Note } from './finding.ts';

/** `responsive` lists the nodes that have responded to the host checks. */
export function guestFindings(
  { nodes, guests }: GuestsResult,
  responsive: readonly string[],
): readonly Finding[] {
  const isUnused = (node: string): boolean =>
    guests.every((guest) =>
      guest.nodes.some(
        (one) => one.node === node && one.findings.every(({ severity }) => severity !== 'error'),
      ),
    );
  // Another check reports a node that is offline or does not respond at all.
  return [
    ...nodes.flatMap(({ node, problem, absence, findings }) => [
      ...(problem === '' || absence === 'not-member' || absence === 'no-response'
        ? []
        : [unavailable(node, problem, isUnused(node) ? { severity: 'warning' } : {})]),
      ...(absence === 'no-response' && responsive.includes(node)
        ? [
            unavailable(node, `cannot check the guests on ${node}: ${problem}`, {
              severity: 'warning',
              unknown: true,
            }),
          ]
        : []),
      ...findings.map((one) => ofHost(node, one, guests[0]?.name ?? '')),
    ]),
    // A node checks all guests in one request, so the first guest represents the others.
    ...(guests[0]?.nodes.flatMap(unchecked) ?? []),
    ...guests.flatMap(ofGuest),
  ];
}

function unchecked(host: GuestNode): readonly Finding[] {
  const why = whyUnchecked(host);
  if (why === undefined) return [];
  const text = `cannot check the guests on ${host.node}: ${why}`;
  return [unavailable(host.node, text, { steps: [picket('status')], unknown: true })];
}

export function unavailable(node: string, problem: string, more: Partial<Finding>): Finding {
  return finding('check.unavailable', node, problem, [asStep('virsh list --all', node)], {
    area: 'guests',
    ...more,
  });
}

/** `guest` is the name of any guest, for the suggested `picket doctor GUEST` command that shows the details. */
function ofHost(node: string, fault: GuestFinding, guest: string): Finding {
  const { text, steps } = withRemedy(
    node,
    fault,
    guest === '' ? picket('guest', 'list') : picket('doctor', guest),
  );
  return finding('guest.check-failed', node, text, steps, { severity: fault.severity });
}

/** Reports only the worst finding for each guest and node. `picket doctor GUEST` shows all, with their remedies. */
function ofGuest({ name, findings, nodes }: GuestReport): readonly Finding[] {
  const steps = [picket('doctor', name)];
  const summarize = (all: readonly GuestFinding[], node?: string): readonly Finding[] => {
    const worst = all.find(({ severity }) => severity === 'error') ?? all[0];
    if (worst === undefined) return [];
    const others = all.filter(({ severity }) => severity === worst.severity).length - 1;
    const more = others === 0 ? '' : ` (and ${others} more)`;
    const { severity, text: cause, code: raisedAs } = worst;
    return [
      finding('guest.check-failed', node, `${name}: ${cause}${more}`, steps, { severity, cause, raisedAs }),
    ];
  };
  const checked = nodes.filter((one) => whyUnchecked(one) === undefined);
  return [...summarize(findings), ...checked.flatMap((one) => summarize(one.findings, one.node))];
}

export function leaseNotes({ guests }: GuestsResult): readonly Note[] {
  const names = guests.flatMap(({ name, waitsForLease }) => (waitsForLease ? name : []));
  if (names.length === 0) return [];
  const text = `A failover of ${firstOf(names, 5)} waits until the NFS lease of the failed host expires, typically after 90 s`;
  const remedies = ['shorten the lease on the NFS server (on Linux, lease-time in /etc/nfs.conf)'];
  return [{ area: 'guests', nodes: [], text, remedies }];
}

export function healthyGuests({ guests }: GuestsResult): readonly HealthyArea[] {
  if (guests.length === 0) return [];
  const fit = guests.filter(({ nodes }) =>
    nodes.every(({ starts, findings }) => starts && !findings.some(({ unknown }) => unknown)),
  ).length;
  const all = guests.length === 1 ? 'one guest' : `${guests.length} guests`;
  const count = fit === guests.length ? all : `${fit} of ${guests.length} guests`;
  const unwatched = guests.filter((guest) => guest.unwatched === true).map(({ name }) => name);
  const note = `note: without a liveness check or a watchdog device, a hang of ${firstOf(unwatched, 5)} is not detected. Set the alive attribute in cluster.xml`;
  const texts = [`${count} can start on every node`, ...(unwatched.length > 0 ? [note] : [])];
  return texts.map((text) => ({ area: 'guests', text }));
}
