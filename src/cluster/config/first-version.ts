/**
 * Configuration work of the coordinator before the first start. It finds the version that a new cluster begins with:
 * the highest one. After a cold start it takes up a newer file, when all members have the same one.
 */

import type { ConfigName } from '#src/cluster/base/configuration.ts';
import { shortDigest } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import { type Millis, pause } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { checksum } from '#src/wire/checksum.ts';
import type { ConfigLook, LocalConfig } from './local-config.ts';

export interface FirstDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  /** Path of cluster.xml, the same on all nodes. */
  readonly path: string;
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly localConfig: Pick<LocalConfig, 'look' | 'textOf' | 'file'>;
  /** Asks a member; an Error when it does not answer. Never rejects. */
  readonly ask: (node: NodeId, step: string, argument: object, timeout: Millis) => Promise<unknown>;
  readonly deadtime: () => Millis;
  /** Records a version that all members have: it is in force from now on. */
  readonly settle: (name: ConfigName) => Promise<unknown>;
  /** Puts a text in force like a push. */
  readonly push: (text: string, who: string, why: string) => Promise<unknown>;
  readonly nothingRuns: () => boolean;
  readonly stopped: () => boolean;
}

/** Attempts to ask a member that does not answer: an older version of Picket never does. */
const TRIES = 3;
const LOOK_AGAIN_MS: Millis = 2_000;

interface Looked {
  readonly node: NodeId;
  readonly look: ConfigLook;
}

/** Why no version can be in force, with the way out; undefined when that is settled, or can't be found out now. */
export async function findFirst(deps: FirstDeps): Promise<Advice | undefined> {
  const all = await looks(deps);
  if (all === undefined) return undefined;
  const highest = Math.max(...all.map(({ look }) => look.inUse.version));
  const top = all.filter(({ look }) => look.inUse.version === highest);
  const [first] = top;
  if (first === undefined) return undefined;
  const { digest, meaning } = first.look.inUse;
  // Two versions of Picket may parse one text differently.
  const differs = ({ look: { inUse } }: Looked): boolean =>
    inUse.digest !== digest && inUse.meaning !== meaning;
  if (top.some(differs)) return conflict(highest, top, deps);
  if (all.every(({ look }) => look.inUse.digest === digest)) await deps.settle(first.look.inUse);
  else await take(deps, first.node, digest, 'the highest version when the cluster first met');
  return undefined;
}

/** Takes up a newer file when the cluster starts again, all members have the same one, and nothing runs. */
export async function takeNewFiles(deps: FirstDeps): Promise<void> {
  const { file } = deps.localConfig;
  if (file === undefined) return;
  const all = await looks(deps);
  if (all?.every(({ look }) => look.file?.digest === file.digest) !== true || !deps.nothingRuns()) return;
  await take(deps, deps.self, file.digest, 'the same newer file on all nodes when the cluster started');
}

/** The versions of all members; undefined when one of them does not answer, or the view is over. */
async function looks(deps: FirstDeps): Promise<readonly Looked[] | undefined> {
  const found = await Promise.all(deps.members.map((node) => lookAt(deps, node)));
  const known = found.filter((one) => one !== undefined);
  return deps.stopped() || known.length < found.length ? undefined : known;
}

async function lookAt(deps: FirstDeps, node: NodeId): Promise<Looked | undefined> {
  if (node === deps.self) return { node, look: deps.localConfig.look() };
  for (let tries = 0; tries < TRIES && !deps.stopped(); tries++) {
    const look = await deps.ask(node, 'look', {}, deps.deadtime());
    if (!(look instanceof Error)) return { node, look: look as ConfigLook };
    deps.log.warn({ node, reason: look.message }, 'a member does not tell which cluster.xml it uses');
    await pause(deps.clock, LOOK_AGAIN_MS);
  }
  return undefined;
}

function conflict(version: number, all: readonly Looked[], { nodeName, path }: FirstDeps): Advice {
  const list = all.map(({ node, look }) => `${nodeName(node)} ${shortDigest(look.inUse.digest)}`).join(', ');
  const different = [...Map.groupBy(all, ({ look }) => look.inUse.digest).values()].flatMap(
    ([one]) => one ?? [],
  );
  const condition = { kind: 'repaired', what: 'this file is the right one' } as const;
  const pushes = different.map(({ node }) => {
    const on = nodeName(node);
    return advise`on ${on}: ${{ ...picket('config', 'push', path), on, condition }}`;
  });
  const what = `cluster.xml has version ${version} on several nodes, with different content (${list})`;
  return advise`${what}: put the right one in force, ${joined(pushes, ', or ')}`;
}

async function take(deps: FirstDeps, node: NodeId, digest: string, why: string): Promise<void> {
  const { self, localConfig, ask, nodeName } = deps;
  const answer = node === self ? undefined : await ask(node, 'fetch', { digest }, deps.deadtime());
  const text =
    answer === undefined ? await localConfig.textOf(digest) : (answer as { readonly text?: string }).text;
  if (text !== undefined && checksum(text) === digest) await deps.push(text, nodeName(node), why);
}
