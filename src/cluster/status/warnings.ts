/** All standing warnings of a status document, with their commands and times as far as they are known. Pure. */
import type { StatusDocument, Warning } from '#src/api/types/status.ts';
import { warningsOf } from '#src/cluster/ledger/warning-records.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export function plain(text: string): Warning {
  return { text, steps: [] };
}

/** What the other members have found wrong with themselves. */
export function toldByOthers({
  config,
  self,
  view,
  ledger,
}: {
  readonly config: Pick<ClusterConfig, 'nodes'>;
  readonly self: NodeId;
  readonly view: View | undefined;
  readonly ledger: Ledger;
}): readonly Warning[] {
  const others = config.nodes.filter(
    ({ id }) => id !== self && view?.members.some((member) => member.id === id) === true,
  );
  return others.flatMap(({ id, name }) =>
    warningsOf(ledger, id).map((warning) => {
      const isNamed = warning.text.split(/[^\w.-]+/).includes(name);
      // Its commands are typed there, unless they say otherwise.
      const steps = warning.steps.map((step) => ({ on: name, ...step }));
      return { ...warning, steps, text: isNamed ? warning.text : `${name}: ${warning.text}` };
    }),
  );
}

/** Without those that another member tells of itself: it knows more, such as how often. */
export function untold(found: readonly Warning[], told: readonly Warning[]): readonly Warning[] {
  return found.filter(({ subject }) => subject === undefined || !told.some((one) => one.subject === subject));
}

export function warningFields(
  all: readonly Warning[],
  sinceOf: (text: string) => Millis | undefined = () => undefined,
): Pick<StatusDocument, 'warnings' | 'advice'> {
  const known = all.flatMap(({ text: warning, since = sinceOf(warning), subject: _, ...more }) =>
    more.steps.length > 0 || since !== undefined
      ? [{ warning, ...more, ...(since !== undefined && { since }) }]
      : [],
  );
  return {
    warnings: all.map(({ text }) => text),
    ...(known.length > 0 && {
      advice: known,
    }),
  };
}
