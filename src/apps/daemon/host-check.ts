/** Runs the host checks in the reporter, on request and periodically. */
import { agents } from '#src/agents/registry.ts';
import type { Host } from '#src/base/ports.ts';
import { mapInSlices } from '#src/base/time-slices.ts';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import { HOST_CHECK_MS } from '#src/cluster/config/host-check.ts';
import type { ClusterConfig, ConfigProblem } from '#src/config/model.ts';
import { createProblems } from '#src/config/reading/problems.ts';
import { exposure } from '#src/config/secrets/secrets.ts';
import type { AskPorts } from '#src/preflight/ask-host.ts';
import { checkHost, selectRequirements, withArea } from '#src/preflight/check-host.ts';
import { serviceRequirements } from '#src/preflight/collect-requirements.ts';
import { WHOLE_FILE } from '#src/preflight/places.ts';
import type { Requirement } from '#src/preflight/requirements.ts';
import { checkRequirements } from '#src/preflight/service-fitness.ts';
import type { ReportingHost } from '#src/reporting/part.ts';
import { runTask } from './config-reader.ts';
import { type ForHost, type HostText, questionsFor } from './host-text.ts';

export interface HostCheckOptions {
  /** Name of this host's node in cluster.xml. */
  readonly node: string;
  readonly runDirectory: string;
  /** Path of this host's own cluster.xml. */
  readonly path: string;
}

/** See {@link questionsFor}. Never rejects. */
export async function readForHost(task: HostText): Promise<ForHost> {
  const found = await runTask('host', task, () => questionsFor(task));
  return typeof found === 'string' ? { problems: [] } : found;
}

export function createHostCheck(
  ports: Pick<Host, 'clock' | 'commands' | 'files'>,
  { node, runDirectory, path }: HostCheckOptions,
): HostCheck {
  /** Checks the permissions of this host's cluster.xml, which will contain the new version's secrets. */
  async function ownFile(): Promise<readonly ConfigProblem[]> {
    const found = await ports.files.stat(path).catch(() => undefined);
    const exposed = exposure(path, found?.mode ?? 0);
    const problems = createProblems(path);
    if (exposed !== undefined) problems.warning(WHOLE_FILE, exposed);
    return problems.list.map(withArea);
  }

  return async ({ text, name, only }, before, within = HOST_CHECK_MS) => {
    const questions = await readForHost({ text, name, node });
    if (!('wanted' in questions)) return questions.problems.map(withArea);
    const wanted = await selectRequirements(ports.clock, questions, before, only);
    const selected = { ...questions, wanted, ...(only && { uses: [], services: [] }) };
    const found = await checkHost(selected, { ports, agents, runDirectory, before }, within);
    return only === undefined && questions.secrets.length > 0 ? [...found, ...(await ownFile())] : found;
  };
}

export function createRequirementsCheck(
  ports: AskPorts & Pick<Host, 'clock'>,
  node: number,
): NonNullable<ReportingHost['checkRequirements']> {
  const known = new WeakMap<ClusterConfig, Promise<readonly (readonly Requirement[])[]>>();
  return async (config, extra) => {
    const requirements =
      known.get(config) ??
      mapInSlices(ports.clock, config.services, serviceRequirements(config, agents, node));
    known.set(config, requirements);
    return checkRequirements(ports, (await requirements).flat(), extra);
  };
}
