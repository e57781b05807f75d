/**
 * `picket drbd set-link`: moves the DRBD resources to another link while they are in use, one at a time.
 *
 * Both files are changed before the connection, so `drbdadm adjust` completes an interrupted move. That command
 * disconnects in an orderly way, which marks the Secondary as Outdated and does not call the fence-peer handler. The
 * kernel refuses such a disconnect between two Primaries.
 */
import { type DrbdResource, HostError } from '#src/base/ports.ts';
import { listed } from '#src/conditions/format.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { withReplicationLink } from '#src/config/edit/replication-role.ts';
import { awaitsCopy, isIncomplete } from './designs/design.ts';
import { countOf, type Endpoint, replaced, withNodeIds } from './designs/drbd-addresses.ts';
import { addressOn, addressText } from './designs/drbd-file.ts';
import {
  adjust,
  backed,
  CONNECT_MS,
  type Copy,
  minorsOf,
  type Replicated,
  replicatedResources,
  withCurrentStatus,
} from './designs/replicas.ts';
import { surveyNodes } from './inventory.ts';
import { type Cluster, fail, filesAt, type Node, namesOf } from './node.ts';
import { nodesWhere, onEach, type Plan, type Step, settled, waitFor } from './plan.ts';
import { lacksDisk } from './replacement-survey.ts';
import { followResync } from './resync.ts';
import { applyEdit, checkEdit, type Edit } from './services.ts';
import { hostOf, isConnected, isStandAlone, isUpToDate, statusOf } from './tools/drbd.ts';

/** One node's part of a move. */
interface Side extends Copy {
  readonly file: string;
  readonly mode: number;
  /** The text of the file at the time of the plan. */
  readonly original: string;
  /** The addresses of both nodes in that file. */
  readonly endpoints: readonly Endpoint[];
}

export async function planSetLink(cluster: Cluster, link: string): Promise<Plan> {
  await requireWorkingLink(cluster, link);
  const edit: Edit = (text) => withReplicationLink(text, link);
  const hasRole = cluster.config.replicationLink === link;
  if (!hasRole) await checkEdit(cluster, edit);
  const steps: Step[] = [];
  const [moved, skipped]: [string[], string[]] = [[], []];
  for (const resource of replicatedResources(await surveyNodes(cluster))) {
    const disk = { tags: backed(resource.copies).map(({ volume }) => volume.tags) };
    if (awaitsCopy(disk))
      skipped.push(
        `DRBD ${resource.name} cannot be moved until its snapshot is complete or deleted; see picket status`,
      );
    if (isIncomplete(disk)) continue;
    // One resource that needs an operator must not keep the others on the wrong link.
    try {
      const move = await planMove(cluster, resource, link);
      steps.push(...move);
      if (move.length > 0) moved.push(resource.name);
    } catch (error) {
      if (!(error instanceof HostError)) throw error;
      skipped.push(`DRBD ${resource.name} cannot be moved: ${error.message}`);
    }
  }
  if (!hasRole)
    steps.push({
      text: `Give link ${link} the role replication in cluster.xml`,
      run: () => applyEdit(cluster, `replication link ${link}`, edit),
      commits: true,
    });
  const gap = 'While a disk reconnects and resyncs, its guest keeps running but cannot fail over or migrate.';
  const message = skipped.length > 0 ? skipped.join('\n') : `Replication and migration use link ${link}`;
  return {
    steps,
    warnings: steps.length > 0 ? [...(moved.length > 0 ? [gap] : []), ...skipped] : [],
    result: () => ({ ok: skipped.length === 0, message, link, moved }),
  };
}

/** On a link that drops large packets, DRBD would connect and then lose its peer at the first write. */
async function requireWorkingLink({ config, client, nodes, local }: Cluster, link: string): Promise<void> {
  const addresses = nodes.filter(({ id }) => id !== local.id).map((node) => addressOn(config, node, link));
  const status = await client.status();
  if (missingDetails(status))
    fail(
      `cannot verify that link ${link} is up, because the detailed status is unavailable. See picket status`,
    );
  for (const node of status.nodes) {
    const down = node.links.find(({ name, up }) => name === link && !up);
    if (down !== undefined) fail(`link ${link} is down on ${node.name}: ${down.reason}. See picket status`);
  }
  for (const ip of addresses) {
    const passes = async (bytes: number): Promise<boolean> =>
      (await local.attempt(['ping', '-n', '-c', '1', '-w', '5', '-s', String(bytes), ip])).code === 0;
    // A firewall may block ping altogether, which proves nothing.
    if (!(await passes(9_000)) && (await passes(56)))
      fail(
        `link ${link} drops large packets. Set the same MTU on all of its interfaces and switches, and verify it with: ping -s 9000 ${ip}`,
      );
  }
}

async function planMove(cluster: Cluster, resource: Replicated, link: string): Promise<readonly Step[]> {
  const { name } = resource;
  const sides = await settled(resource.copies.map((copy) => readSide(cluster, resource, copy, link)));
  const endpoints = sides[0]?.endpoints ?? [];
  const unchanged = sides.filter((side) => side.endpoints.some(({ from, to }) => from !== to));
  const stale = await usingOtherAddresses(sides, name, 'to');
  const isUp = sides.every(({ status }) => status !== undefined);
  const isWaiting = isUp && !sides.every(({ status }) => isConnected(status));
  if (unchanged.length + stale.length === 0 && !isWaiting) return [];
  for (const side of unchanged) movedText(side, side.original);
  requireMovable(name, sides);
  const alone = sides.find(({ status }) => status !== undefined && isStandAlone(status));
  if (alone !== undefined)
    fail(
      `it is StandAlone on ${alone.name}. Run drbdadm adjust ${name} there, or after a split brain: picket drbd resolve ${name}`,
    );
  const ips = listed(endpoints.map(({ to }) => to));

  async function reconnect(key: 'from' | 'to'): Promise<void> {
    const states = await withCurrentStatus(sides, name);
    const outdated = await usingOtherAddresses(sides, name, key);
    if (outdated.length > 0) requireMovable(name, states);
    // The Secondary disconnects first. The Primary then records the Outdated peer before it loses the connection.
    const isPrimary = ({ id }: Node): number =>
      Number(states.some((copy) => copy.id === id && copy.status?.role === 'Primary'));
    for (const side of outdated.toSorted((a, b) => isPrimary(a) - isPrimary(b))) await adjust(side, name);
  }

  // Several resources may share a file, so the text is read again.
  const rewrite = async (side: Side, change: (text: string) => string): Promise<void> =>
    side.write(
      side.file,
      change(await withNodeIds(side, name, (await side.text(side.file)) ?? '')),
      side.mode,
    );
  const undo = async (): Promise<void> => {
    await settled(sides.map((side) => rewrite(side, (text) => replaced(text, side.endpoints, 'to', 'from'))));
    await reconnect('from');
  };
  const steps = onEach(
    unchanged,
    `Set the addresses of DRBD ${name} to ${ips} in ${unchanged[0]?.file}`,
    (side) => rewrite(side, (text) => movedText(side, text)),
    // Only a move that began in this run is known to have a working previous state.
    unchanged.length === sides.length ? { undo } : {},
  ).concat(
    sides.every(({ status }) => status === undefined)
      ? []
      : {
          text: `Reconnect DRBD ${name} over link ${link}`,
          async run() {
            await reconnect('to');
            await waitFor(cluster.clock, CONNECT_MS, async () =>
              !isUp || (await withCurrentStatus(sides, name)).every(({ status }) => isConnected(status))
                ? undefined
                : `DRBD ${name} did not connect. Allow TCP port ${endpoints[0]?.port} between ${ips}`,
            );
          },
        },
    isUp ? resync(cluster, name, sides) : [],
  );
  // A failure must not revert the resources that have already moved.
  return steps.map((step, index) => (index === 0 ? { ...step, commits: true } : step));
}

function resync(cluster: Cluster, name: string, sides: readonly Side[]): Step {
  return {
    text: `Wait until DRBD ${name} is in sync`,
    commits: true,
    async run(report) {
      for (const side of sides) await followResync(cluster, side, name, minorsOf(side), report);
    },
  };
}

async function readSide(
  { config }: Cluster,
  { name, copies }: Replicated,
  copy: Copy,
  link: string,
): Promise<Side> {
  const definition =
    copy.definitions.find((one) => one.name === name) ??
    fail(`it is not defined on ${copy.name}. Run: picket node rebuild ${copy.name}`);
  const { file, hosts } = definition;
  const manual = `Change its addresses in ${file} manually`;
  if (copies.length !== 2 || hosts.length !== 2)
    fail(`it does not have exactly two hosts in this cluster. ${manual}`);
  const endpoints = copies.map((node) => {
    const { ips: [from, second] = [], port } = hostOf(definition, node) ?? {};
    if (from === undefined || port === undefined || second !== undefined)
      fail(`it does not have exactly one address for ${node.name}. ${manual}`);
    const to = addressOn(config, node, link);
    const rival = copy.definitions.find((other) => other.name !== name && hostOf(other, node)?.port === port);
    if (from !== to && rival !== undefined) fail(`DRBD ${rival.name} also uses TCP port ${port}. ${manual}`);
    return { port, from, to };
  });
  const [entry] = await filesAt(copy, file);
  return { ...copy, file, mode: entry?.mode ?? 0o600, original: (await copy.text(file)) ?? '', endpoints };
}

/** Throws unless an orderly disconnect leaves the Primary with usable data. */
function requireMovable(name: string, copies: readonly Pick<Copy, 'name' | 'status'>[]): void {
  const where = (matches: (status: DrbdResource) => boolean): typeof copies =>
    copies.filter(({ status }) => status !== undefined && matches(status));
  const primaries = where(({ role }) => role === 'Primary');
  if (primaries.length > 1)
    fail(
      `it is Primary on ${namesOf(primaries)}. Wait until its guest has migrated. For shared storage, first stop its service with picket disable`,
    );
  const suspended = where(({ suspended }) => suspended.length > 0);
  if (suspended.length > 0) fail(`its I/O is suspended on ${namesOf(suspended)}. See picket status`);
  const unusable = where(
    (status) => lacksDisk(status.disks) || (status.role === 'Primary' && !isUpToDate(status)),
  );
  if (unusable.length > 0)
    fail(`its disk on ${namesOf(unusable)} is not up to date. See drbdadm status ${name}`);
}

/** The sides on which the resource is up, but not configured with these addresses in the kernel. */
function usingOtherAddresses(
  sides: readonly Side[],
  name: string,
  key: 'from' | 'to',
): Promise<readonly Side[]> {
  return nodesWhere(sides, async (side) => {
    const status = await statusOf(side, name);
    if (status === undefined) return false;
    const shown = isStandAlone(status) ? '' : await side.run(['drbdsetup', 'show', name]);
    return side.endpoints.some((one) => countOf(shown, one[key], one.port) === 0);
  });
}

/** Only the addresses are replaced, because one invalid file would make drbdadm refuse every resource. */
function movedText({ name, file, endpoints }: Side, text: string): string {
  const settings = text.replaceAll(/#.*/g, '');
  for (const { from, port } of endpoints)
    if (countOf(settings, from, port) !== 1)
      fail(
        `cannot identify the address ${addressText(from, port)} in ${file} on ${name}. Change it manually`,
      );
  return replaced(text, endpoints, 'from', 'to');
}
