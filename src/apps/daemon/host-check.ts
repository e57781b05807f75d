/** Checks this host when a cluster.xml is checked on all nodes. */
import { agents } from '#src/agents/registry.ts';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import { HOST_CHECK_MS } from '#src/cluster/config/host-check.ts';
import type { ConfigProblem, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/order.ts';
import { createProblems } from '#src/config/problems.ts';
import { exposure } from '#src/config/secrets/secrets.ts';
import type { Host } from '#src/host/ports.ts';
import { checkHost, withArea } from '#src/preflight/check-host.ts';
import { readForHost } from './config-reader.ts';

export interface HostCheckOptions {
  /** Name of this host's node in cluster.xml. */
  readonly node: string;
  readonly runDirectory: string;
  /** Path of this host's own cluster.xml. */
  readonly path: string;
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
    if (exposed !== undefined) problems.warning({ at: { line: 1, column: 1 }, path: '/' }, exposed);
    return problems.list.map(withArea);
  }

  return async ({ text, name, only }, before) => {
    const questions = await readForHost({ text, name, node });
    if (!('wanted' in questions)) return questions.problems.map(withArea);
    if (only !== undefined) {
      const news = only === 'new' ? newResources(questions.services, before) : undefined;
      const isMeant = (id: string): boolean => news?.has(id) ?? id.startsWith(`${only}:`);
      const wanted = questions.wanted.filter(({ resource }) => resource !== undefined && isMeant(resource));
      return checkHost(
        { ...questions, uses: [], services: [], wanted },
        { ports, agents, runDirectory },
        HOST_CHECK_MS,
      );
    }
    const found = await checkHost(questions, { ports, agents, runDirectory, before }, HOST_CHECK_MS);
    return questions.secrets.length > 0 ? [...found, ...(await ownFile())] : found;
  };
}

/** The IDs of resources that are new or whose attributes have changed. */
function newResources(next: readonly ServiceConfig[], before: readonly ServiceConfig[]): ReadonlySet<string> {
  const known = new Map(
    before.flatMap(startOrder).map(({ id, attributes }) => [id, JSON.stringify(attributes)]),
  );
  const news = next
    .flatMap(startOrder)
    .filter(({ id, attributes }) => known.get(id) !== JSON.stringify(attributes));
  return new Set(news.map(({ id }) => id));
}
