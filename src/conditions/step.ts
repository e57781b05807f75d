/**
 * A step is a suggested command, as data. The code that accepts or refuses a command also creates the step that suggests
 * it, so status, `picket explain`, the API and error messages agree, and the simulated operator can run it.
 */

export interface Step {
  /** The program and its arguments: `['picket', 'confirm-down', 'n2']`. */
  readonly command: readonly string[];
  /** The node on which to run the command; absent if any member will do. */
  readonly on?: string;
  /** A precondition that Picket cannot verify, so the operator must; absent if the command is always safe. */
  readonly condition?: StepCondition;
}

export type StepCondition =
  /** The node is powered off and stays off. */
  | { readonly kind: 'node-is-off'; readonly node: string }
  /** No part of the service is running on any of these nodes. */
  | { readonly kind: 'service-is-stopped'; readonly service: string; readonly nodes: readonly string[] }
  /** Something outside Picket has been repaired. `what` is a clause that follows "when". */
  | { readonly kind: 'repaired'; readonly what: string };

/** A command to run on a particular node. */
export function run(on: string, ...command: readonly string[]): Step {
  return { command, on };
}

export function whenRepaired(what: string, step: Step): Step {
  return { ...step, condition: { kind: 'repaired', what } };
}

/** Describes a precondition: `when you have verified that n2 is powered off`. */
export function conditionText(condition: StepCondition): string {
  switch (condition.kind) {
    case 'node-is-off':
      return `when you have verified that ${condition.node} is powered off`;
    case 'service-is-stopped':
      return `when you have verified that no part of ${condition.service} is running on ${condition.nodes.join(' or ')}`;
    case 'repaired':
      return `when ${condition.what}`;
  }
}

/** The command line, with shell quoting where an argument needs it. */
export function commandLine({ command }: Pick<Step, 'command'>): string {
  return command
    .map((argument) => (/^[\w@%+=:,./-]+$/.test(argument) ? argument : quoted(argument)))
    .join(' ');
}

function quoted(argument: string): string {
  return `'${argument.replaceAll("'", String.raw`'\''`)}'`;
}
