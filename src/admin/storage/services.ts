/** Changes cluster.xml and waits for services, through the daemon's API. */
import type { EditedText } from '#src/base/xml/edit.ts';
import { type Cluster, fail } from './node.ts';
import { type Step, waitFor } from './plan.ts';

export type Edit = (text: string) => EditedText | { readonly problem: string };

const START_MS = 300_000;

export async function edited({ client }: Cluster, edit: Edit): Promise<string> {
  const result = edit((await client.config.show()).text);
  return 'problem' in result ? fail(`cannot edit cluster.xml: ${result.problem}`) : result.text;
}

/** Throws if the daemon would reject the change. */
export async function checkEdit(cluster: Cluster, edit: Edit): Promise<void> {
  const {
    ok,
    errors = [],
    objections,
  } = await cluster.client.config.diff(await edited(cluster, edit), 'cluster.xml');
  requireOk({ ok, message: 'cannot change cluster.xml', problems: [...errors, ...objections] });
}

export async function applyEdit(cluster: Cluster, why: string, edit: Edit): Promise<void> {
  const { client, who } = cluster;
  requireOk(await client.config.push({ text: await edited(cluster, edit), name: 'cluster.xml', who, why }));
}

export function requireOk({
  ok,
  message,
  problems,
}: {
  readonly ok: boolean;
  readonly message: string;
  readonly problems: readonly string[];
}): void {
  if (!ok) fail([message, ...problems].join('\n  '));
}

/** Without `force`, the step fails if a guest does not shut down, and the guest keeps running. */
export function shutdownStep({ client, who }: Cluster, id: string, force = false): Step {
  return {
    text: `Shut down ${id}`,
    async run(report) {
      const { code, message, forcedOff } = await client.service({
        verb: 'disable',
        service: id,
        who,
        ...(force && { force }),
      });
      if (code !== 'SUCCESS') fail(message);
      if (forcedOff !== undefined) report(message);
    },
  };
}

/** Waits for a service or all of its instances, and returns the nodes on which it runs. */
export async function waitUntilStarted({ client, clock }: Cluster, id: string): Promise<readonly string[]> {
  let owners: readonly string[] = [];
  await waitFor(clock, START_MS, async () => {
    const instances = (await client.status()).services.filter(
      (one) => one.id === id || one.id.startsWith(`${id}@`),
    );
    owners = instances.flatMap(({ owner }) => owner ?? []);
    const late = instances.find(({ state }) => state !== 'started');
    if (late === undefined) return instances.length === 0 ? `${id} is not in cluster.xml` : undefined;
    const problem = `${late.id} has not started: ${late.why || late.state}; see picket why ${late.id}`;
    return ['failed', 'error', 'disabled'].includes(late.state) ? fail(problem) : problem;
  });
  return owners;
}
