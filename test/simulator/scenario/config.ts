/** Loads a scenario's cluster.xml with the real parser and the resource types from agents.ts. */
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { simulatedAgents } from '#test/simulator/daemon.ts';
import { withPlainSettings } from './plain-settings.ts';

const REGISTRY = simulatedAgents();

/** Throws an error that lists all problems if the XML is invalid. */
export function readSimulationConfig(xml: string, file: string): { readonly config: ClusterConfig } {
  const { config, problems } = loadConfig(xml, file, REGISTRY);
  if (config === undefined) throw new Error(formatProblems(problems).join('\n'));
  return { config };
}

/** Reads the cluster of a scenario, which has only the optional mechanisms that it asks for. */
export function readScenarioConfig(xml: string, file: string): { readonly config: ClusterConfig } {
  return readSimulationConfig(withPlainSettings(xml), file);
}
