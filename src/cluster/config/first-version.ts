/**
 * The coordinator's configuration work before the first service starts. A new cluster starts with the highest version
 * among its nodes. After a cold start, a newer file is applied if all members have the same one.
 */

import { checksum } from '#src/base/checksum.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import type { ConfigVersions } from '#src/cluster/base/call-schemas.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { ConfigName } from '#src/cluster/base/configuration.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { shortDigest } from '#src/cluster/ledger/config-record.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { LocalConfig } from './local-config.ts';

export interface FirstDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  /** Path of cluster.xml, the same on all nodes. */
  readonly path: string;
  readonly self: NodeId;
  readonly members: readonly NodeId[];
  readonly localConfig: Pick<LocalConfig, 'file'>;
  readonly ask: ClusterRpc['ask'];
  /** Records a version that all members have, which makes it active. */
  readonly settle: (name: ConfigName) => Promise<unknown>;
  /** Applies a text in the same way as a push. */
  readonly push: (text: string, who: string, why: string) => Promise<unknown>;
  readonly nothingRuns: () => boolean;
  readonly isRecordInvalid: () => boolean;
  readonly stopped: () => boolean;
}

/** Number of attempts to query an unresponsive member. */
const TRIES = 3;
const RETRY_MS: Millis = 2_000;
const IS_CORRECT = { kind: 'repaired', what: 'this is the correct file' } as const;

interface MemberVersions {
  readonly node: NodeId;
  readonly versions: ConfigVersions;
}

/**
 * Selects and applies the first version of a new cluster. If the nodes' files conflict, resolves with the problem and
 * its remedy. Resolves with undefined if a version was selected, or if a member did not respond.
 */
export async function findFirst(deps: FirstDeps): Promise<Advice | undefined> {
  if (deps.isRecordInvalid()) {
    const push = { ...picket('config', 'push', deps.path), condition: IS_CORRECT };
    return advise`the record of the active cluster.xml is invalid. Apply the correct file: ${push}`;
  }
  const all = await queryMembers(deps);
  if (all === undefined) return undefined;
  const highest = Math.max(...all.map(({ versions }) => versions.inUse.version));
  const top = all.filter(({ versions }) => versions.inUse.version === highest);
  const [first] = top;
  if (first === undefined) return undefined;
  const { digest, meaning } = first.versions.inUse;
  // The digests are also compared, because two releases of Picket may parse the same file differently.
  const differs = ({ versions: { inUse } }: MemberVersions): boolean =>
    inUse.digest !== digest && inUse.meaning !== meaning;
  if (top.some(differs)) return conflict(highest, top, deps);
  if (all.every(({ versions }) => versions.inUse.digest === digest)) await deps.settle(first.versions.inUse);
  else await applyFrom(deps, first.node, digest, 'the highest version when the cluster first formed');
  return undefined;
}

/** Applies a newer file after a cluster restart, if all members have the same one and no service is running. */
export async function takeNewFiles(deps: FirstDeps): Promise<void> {
  const { file } = deps.localConfig;
  if (file === undefined) return;
  const all = await queryMembers(deps);
  if (all?.every(({ versions }) => versions.file?.digest === file.digest) !== true || !deps.nothingRuns())
    return;
  await applyFrom(deps, deps.self, file.digest, 'all nodes had the same newer file when the cluster started');
}

/** Returns the versions of all members, or undefined if a member does not respond or the view has ended. */
async function queryMembers(deps: FirstDeps): Promise<readonly MemberVersions[] | undefined> {
  const found = await Promise.all(deps.members.map((node) => queryMember(deps, node)));
  const known = found.filter((one) => one !== undefined);
  return deps.stopped() || known.length < found.length ? undefined : known;
}

async function queryMember(deps: FirstDeps, node: NodeId): Promise<MemberVersions | undefined> {
  for (let tries = 0; tries < TRIES && !deps.stopped(); tries++) {
    const versions = await deps.ask(node, 'look', {});
    if (!(versions instanceof Error)) return { node, versions };
    deps.log.warn({ node, reason: versions.message }, 'a member did not report its cluster.xml version');
    await pause(deps.clock, RETRY_MS);
  }
  return undefined;
}

function conflict(version: number, all: readonly MemberVersions[], { nodeName, path }: FirstDeps): Advice {
  const list = all
    .map(({ node, versions }) => `${nodeName(node)} ${shortDigest(versions.inUse.digest)}`)
    .join(', ');
  const different = [...Map.groupBy(all, ({ versions }) => versions.inUse.digest).values()].flatMap(
    ([one]) => one ?? [],
  );
  const pushes = different.map(({ node }) => {
    const on = nodeName(node);
    return advise`on ${on}: ${{ ...picket('config', 'push', path), on, condition: IS_CORRECT }}`;
  });
  const what = `cluster.xml version ${version} has different content on different nodes (${list})`;
  return advise`${what}. Apply the correct file ${joined(pushes, ', or ')}`;
}

async function applyFrom(deps: FirstDeps, node: NodeId, digest: string, why: string): Promise<void> {
  const answer = await deps.ask(node, 'fetch', { digest });
  const text = answer instanceof Error ? undefined : answer.text;
  if (text !== undefined && checksum(text) === digest) await deps.push(text, deps.nodeName(node), why);
}
