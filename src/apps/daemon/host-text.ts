/** Reads a cluster.xml and collects the questions to ask this host about it. Pure; may run in a thread of its own. */
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import { createProblems } from '#src/config/problems.ts';
import { type HostQuestions, questionsOf } from '#src/preflight/questions.ts';

export interface HostText {
  readonly text: string;
  /** Names the text in the problems. */
  readonly name: string;
  /** Name of this host's node in the file. */
  readonly node: string;
}

/** The questions; only problems where there is nothing to ask. */
export type ForHost = HostQuestions | { readonly problems: readonly ConfigProblem[] };

export function questionsFor({ text, name, node }: HostText): ForHost {
  const { config, fencePlaces, problems, root } = loadConfig(text, name, agents, true);
  if (config === undefined || fencePlaces === undefined) return { problems };
  const questions = questionsOf({ text, file: name, config, fencePlaces, root }, agents, node);
  if (questions.node !== undefined) return questions;
  const found = createProblems(name);
  found.warning({ at: { line: 1, column: 1 }, path: '/' }, `${node} is no node of this file`);
  return { problems: found.list };
}
