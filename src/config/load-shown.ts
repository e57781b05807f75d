/** Reads a cluster.xml provided by an operator, which may be `picket config show` output with masked secrets. */
import { MASK } from '#src/base/secrets/secret-parts.ts';
import type { AgentRegistry } from './agent.ts';
import { type LoadResult, loadConfig } from './load.ts';
import { sortProblems } from './reading/problems.ts';
import { unmask } from './secrets/masked.ts';
import { secretAttributes } from './secrets/secrets.ts';

export interface ShownResult extends LoadResult {
  /** The text with the secrets restored from the active version. */
  readonly text: string;
  /** Whether the input contained masked values. */
  readonly masked: boolean;
}

/** Like loadConfig. See {@link unmask} for `activeText`. All positions refer to the input text. */
export function loadShown(
  given: string,
  file: string,
  agents: AgentRegistry,
  activeText: string | undefined,
  isNew: boolean,
): ShownResult {
  if (!given.includes(MASK)) return { ...loadConfig(given, file, agents, isNew), text: given, masked: false };
  const { text, masked, problems, asGiven } = unmask(given, file, activeText, secretAttributes(agents));
  const read = loadConfig(text, file, agents, isNew);
  const all = sortProblems([...read.problems.map(asGiven), ...problems]);
  return { ...read, config: problems.length > 0 ? undefined : read.config, problems: all, text, masked };
}
