/**
 * Steps: commands that Picket proposes, as data. The code that later accepts or refuses a command also makes the step that
 * proposes it, so that status, `picket explain`, the API and error messages agree, and the simulator's operator can type it.
 */

export interface Step {
  /** Program and arguments as typed: `['picket', 'confirm-down', 'n2']`. */
  readonly command: readonly string[];
  /** Name of the node on which to type it; absent where any member will do. */
  readonly on?: string;
  /** Condition that a person has to check first, as Picket can't see it; absent where nothing can go wrong. */
  readonly condition?: StepCondition;
}

export type StepCondition =
  /** The node has no power, and stays off. */
  | { readonly kind: 'node-is-off'; readonly node: string }
  /** Nothing of the service runs on any of these nodes. */
  | { readonly kind: 'service-is-stopped'; readonly service: string; readonly nodes: readonly string[] }
  /** Something outside of Picket is repaired; in words that follow `when`. */
  | { readonly kind: 'repaired'; readonly what: string };

/** A command to run on a particular node. */
export function run(on: string, ...command: readonly string[]): Step {
  return { command, on };
}

export function whenRepaired(what: string, step: Step): Step {
  return { ...step, condition: { kind: 'repaired', what } };
}

/** What a person has to see to before the command is right: `when you have made sure that n2 is off`. */
export function conditionText(condition: StepCondition): string {
  switch (condition.kind) {
    case 'node-is-off':
      return `when you have made sure that ${condition.node} is off`;
    case 'service-is-stopped':
      return `when you have made sure that nothing of ${condition.service} runs on ${condition.nodes.join(' or ')}`;
    case 'repaired':
      return `when ${condition.what}`;
  }
}

/** The command line, each argument quoted where a shell needs it. */
export function commandLine({ command }: Pick<Step, 'command'>): string {
  return command.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quoted(word))).join(' ');
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
