/** Parses a cluster.xml and collects the checks to run on this host. It may run in a worker thread. */
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems } from '#src/config/reading/problems.ts';
import { type HostQuestions, questionsOf } from '#src/preflight/questions.ts';

export interface HostText {
  readonly text: string;
  /** The file name used in problem reports. */
  readonly name: string;
  /** Name of this host's node in the file. */
  readonly node: string;
}

/** The checks to run, or only a list of problems if the file is invalid or does not list this host. */
export type ForHost = HostQuestions | { readonly problems: readonly ConfigProblem[] };

export function questionsFor({ text, name, node }: HostText): ForHost {
  const { config, fencePlaces, problems, root } = loadConfig(text, name, agents, true);
  if (config === undefined || fencePlaces === undefined) return { problems };
  const questions = questionsOf({ text, file: name, config, fencePlaces, root }, agents, node);
  if (questions.node !== undefined) return questions;
  const found = createProblems(name);
  found.warning({ at: { line: 1, column: 1 }, path: '/' }, `${node} is not listed in this file`);
  return { problems: found.list };
}
