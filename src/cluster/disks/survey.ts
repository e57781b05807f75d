/** Collects the users of disks from all nodes, and compares their disks on this host. */
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeId } from '#src/membership/types.ts';
import {
  type DiskConflict,
  type DiskUser,
  findConflicts,
  sourcesOf,
} from '#src/preflight/disks/conflicts.ts';
import { type DiskIdentities, portable } from '#src/preflight/disks/identity.ts';
import type { LocalUsers } from './local-users.ts';
import { type ConfiguredUsers, recordedOn } from './recorded-users.ts';

export interface DiskSurveyDeps extends Pick<NodeContext, 'self' | 'ledger' | 'clock' | 'config' | 'rpc'> {
  readonly configured: ConfiguredUsers;
  readonly local: LocalUsers;
  readonly identities: DiskIdentities;
  /** See LibvirtModel. */
  readonly validAge: () => Millis;
}

/** `maxAge` is the age up to which an earlier result is reused. No method rejects. */
export interface DiskSurvey {
  /** Returns this node's users to another member. */
  answer(maxAge: Millis): Promise<{ readonly users: readonly DiskUser[] }>;
  /** The users that may be running anywhere. With `inHook`, the local libvirt is blocked and is not queried. */
  active(maxAge?: Millis, inHook?: boolean): Promise<readonly DiskUser[]>;
  compare(
    users: readonly DiskUser[],
    others: readonly DiskUser[],
    maxAge?: Millis,
  ): Promise<readonly DiskConflict[]>;
}

/** Concurrent starts share their results. Claims cover whatever Picket or its hook has admitted in the meantime. */
const RECENT: Millis = 1_000;
/** After this, the last known state applies, so that a hung libvirt or storage blocks no other service. */
const REFRESH_WAIT: Millis = 2_000;

export function createDiskSurvey(deps: DiskSurveyDeps): DiskSurvey {
  const { clock, config, configured, local, identities } = deps;
  const here = (): readonly DiskUser[] => local.list(configured.list(config()));
  const lastReplies = new Map<NodeId, readonly DiskUser[]>();

  /** A start needs a new reading, but the periodic check needs one only after a change. */
  const scan = (maxAge: Millis): Promise<void> =>
    local.scan(maxAge > RECENT ? Math.max(maxAge, deps.validAge()) : maxAge);

  async function briefly(...work: readonly Promise<void>[]): Promise<void> {
    await waitAtMost(clock, REFRESH_WAIT, Promise.all(work));
  }

  return {
    async answer(maxAge) {
      await briefly(configured.load(config()), scan(maxAge));
      await briefly(identities.refresh(sourcesOf(here()), maxAge));
      const users = here().map((user) => ({
        ...user,
        disks: user.disks.map((disk) => ({ ...disk, identity: portable(identities.of(disk.source)) })),
      }));
      return { users };
    },
    async active(maxAge = RECENT, inHook = false) {
      const peers = config().nodes.filter(({ id }) => id !== deps.self);
      const [replies] = await Promise.all([
        Promise.all(
          peers.map(async (node) => ({
            node,
            reply: await deps.rpc().ask(node.id, 'disk-users', { maxAge }),
          })),
        ),
        briefly(configured.load(config()), ...(inHook ? [] : [scan(maxAge)])),
      ]);
      const all = configured.list(config());
      const eligible = new Set(all.filter(({ isEligible }) => isEligible).map(({ service }) => service));
      const elsewhere = replies.flatMap(({ node, reply }): readonly DiskUser[] => {
        if (reply instanceof Error) {
          if (reply.absent.absence !== 'no-response') lastReplies.delete(node.id);
          // The node is lost or is not responding.
          const unmanaged = (lastReplies.get(node.id) ?? []).filter(({ service }) => service === undefined);
          const recorded = recordedOn(all, deps.ledger(), node);
          return [
            ...unmanaged,
            ...recorded.map((user) => (eligible.has(user.service) ? user : withoutKernelNames(user))),
          ];
        }
        lastReplies.set(node.id, reply.users);
        return reply.users.map((user) => (eligible.has(user.service ?? '') ? withLocalPaths(user) : user));
      });
      return [...here(), ...elsewhere];
    },
    async compare(users, others, maxAge = RECENT) {
      if (new Set([...users, ...others].map(({ id, service }) => `${id} ${service}`)).size < 2) return [];
      // A disk stays the same while it is open, so the starts of a takeover do not examine each other's disks.
      const isKnown = (source: string): boolean =>
        maxAge > 0 && identities.fingerprintOf(source, local.keptSince(source)) !== undefined;
      await identities.refresh(
        sourcesOf([...users, ...others]).filter((source) => !isKnown(source)),
        maxAge,
      );
      return findConflicts(users, others, identities.of);
    },
  };
}

/** The paths of a service that can fail over to this node refer to the same disks here, even under other IDs. */
function withLocalPaths(user: DiskUser): DiskUser {
  const identified = user.disks.filter(({ identity }) => identity !== undefined);
  return { ...user, disks: [...identified, ...user.disks.map(({ source, access }) => ({ source, access }))] };
}

/** Each kernel numbers its own disks, so such a name does not identify a disk of another host. */
function withoutKernelNames(user: DiskUser): DiskUser {
  return { ...user, disks: user.disks.filter(({ source }) => !/^\/dev\/(?:sd|nvme|md)\w+$/.test(source)) };
}
