/** Checks that DRBD 9's own quorum survives the loss of a copy. DRBD tests it before it calls the fence-peer handler. */
import { type DrbdDefinition, hasCopy, setOption, valuesOf } from '#src/drbd/definitions.ts';
import { type Complaint, error } from '#src/preflight/requirements.ts';

export function quorumComplaints(definition: DrbdDefinition): readonly Complaint[] {
  const copies = definition.hosts.filter(hasCopy).length;
  const setting = (name: string): string => valuesOf(definition, `options/${name}`, 'off')[0] ?? 'off';
  const required = (name: string): number => votesFor(setting(name), copies);
  if (required('quorum') === 0) return [];
  // A diskless node makes up for one missing vote, but only if the number of copies is even.
  const hasTiebreaker = copies % 2 === 0 && definition.hosts.length > copies;
  if (hasTiebreaker && required('quorum') === copies) return [];
  const name = ['quorum', 'quorum-minimum-redundancy'].find((one) => required(one) >= copies);
  if (name === undefined) return [];
  return [
    error(
      `with ${name} ${setting(name)} and ${copies} copies, DRBD stops writing if one copy is lost, so the service cannot fail over`,
      setOption(definition, `options/${name}`, `options { ${name} off; }`),
    ),
  ];
}

/** `setting` is `off`, `majority`, `all` or a number. */
function votesFor(setting: string, copies: number): number {
  if (setting === 'majority') return Math.floor(copies / 2) + 1;
  return setting === 'all' ? copies : Number(setting) || 0;
}
