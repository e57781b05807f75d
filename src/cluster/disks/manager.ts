/** Keeps each writable disk to one user (S1): when the configuration changes, at each start, and in libvirt's hook. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { GuestVerdict } from '#src/api/types/guest-results.ts';
import type { Millis } from '#src/base/ports.ts';
import { startSlices } from '#src/base/time-slices.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { fencesItself } from '#src/cluster/ledger/watchdog-terms.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { type DiskUse, dataFileUses, guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { createLibvirtModel, type LibvirtModel } from '#src/libvirt/model.ts';
import { isStandIn, SCRATCH } from '#src/libvirt/stand-in-name.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import type { Ledger } from '#src/membership/types.ts';
import {
  conflictRemedy,
  type DiskConflict,
  type DiskUser,
  describeConflict,
  pairOf,
  refusalText,
} from '#src/preflight/disks/conflicts.ts';
import { createDiskIdentities, type DiskIdentities } from '#src/preflight/disks/identity.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import { admit, guardDisks } from './admission.ts';
import { createLocalUsers } from './local-users.ts';
import { usesOnlyDrbd } from './only-drbd.ts';
import { createConfiguredUsers } from './recorded-users.ts';
import { createStorageManager, type StorageManager, type StorageManagerDeps } from './storage-manager.ts';
import { createDiskSurvey, type DiskSurvey } from './survey.ts';
import { createDiskWatch, currentUsers, type DiskWatch, type DiskWatchDeps } from './watch.ts';

export interface DiskManagerDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'membership' | 'rpc'>,
    Pick<StorageManagerDeps, 'storageChanged' | 'storageChecked'>,
    Pick<DiskWatchDeps, 'store'> {
  readonly node: Pick<NodeDeps, 'self' | 'agents' | 'ports' | 'guestsDirectory' | 'drbd'>;
  readonly definitionOf: (guest: ResourceConfig) => Promise<string | undefined>;
  /** Why this node's ledger may be outdated. Undefined if it is current. */
  readonly doubt: () => string | undefined;
}

/** No method rejects. */
export interface DiskManager extends DiskWatch, Pick<DiskSurvey, 'answer'> {
  /** Absent on a node without libvirt. */
  readonly storage: StorageManager | undefined;
  readonly identities: DiskIdentities;
  readonly model: LibvirtModel;
  /**
   * False if a waiver of the witness could give a disk two writers, because a peer that boots in isolation may rely on a
   * timeout. Undefined until the guests' definitions have been read.
   */
  allowsWaiver(): boolean | undefined;
  readDefinitions(): Promise<void>;
  guard(agents: AgentRegistry): AgentRegistry;
  /** Admits a start that libvirt's hook has intercepted. */
  claimForHook(guest: string, disks: readonly DiskUse[]): Promise<GuestVerdict>;
  /** Describes the conflicts that the configuration would introduce. */
  objections(next: ClusterConfig): Promise<readonly string[]>;
  /**
   * Checks each definition against the current users. Disabled services are included for a guest that is not managed yet,
   * and otherwise only with `withDisabled`. With `areAdded`, each guest is also checked against the earlier ones.
   */
  conflictsOf(
    guests: readonly { readonly name: string; readonly definition: string }[],
    options: { readonly withDisabled?: boolean; readonly areAdded?: boolean },
  ): Promise<readonly (readonly GuestFinding[])[]>;
}

const HEADER_TIMEOUT: Millis = 3_000;
const HOOK_TIMEOUT: Millis = 10_000;
/** The time within which libvirt lists a guest that its hook has admitted. */
const HOOK_GRACE: Millis = 2_000;

export function createDiskManager(deps: DiskManagerDeps): DiskManager {
  const { clock, config } = deps;
  const { self, agents, ports, guestsDirectory } = deps.node;
  const ledger = (): Ledger => deps.membership().agreement.ledger;
  const hasLibvirt = guestsDirectory !== undefined;
  const model = createLibvirtModel(ports);

  /** A query would activate libvirt's socket, so a cluster without guests makes none while no guest is running. */
  async function libvirt(): Promise<Virsh | undefined> {
    if (!hasLibvirt) return undefined;
    const [managed] = guestsOf(config()).values();
    if (managed !== undefined) return libvirtOf(ports, managed.resource.attributes);
    const files = await ports.files.list('/run/libvirt/qemu').catch(() => []);
    return files.some((name) => name.endsWith('.xml')) ? libvirtOf(ports, {}) : undefined;
  }

  async function volumePath(pool: string, volume: string): Promise<string | undefined> {
    const found = await (await libvirtOf(ports, {}))(['vol-path', '--pool', pool, '--vol', volume]);
    return found.kind === 'done' ? found.stdout.trim() : undefined;
  }

  const definitionOf = hasLibvirt ? deps.definitionOf : undefined;
  const configured = createConfiguredUsers({ self: self.id, agents, ledger, definitionOf });
  const local = createLocalUsers({
    self,
    clock,
    ledger,
    libvirt,
    dataFiles: (xml) => dataFileUses(ports.commands, xml, HEADER_TIMEOUT),
  });
  const identities = createDiskIdentities({ ...ports, nodeName: self.name, volumePath });
  const sources = { ...deps, self: self.id, ledger, configured, local, identities };
  const survey = createDiskSurvey({ ...sources, validAge: model.validAge });
  const parts = { ...sources, survey };
  const watch = createDiskWatch({
    ...parts,
    isMember: () => deps.membership().agreement.activeView !== undefined,
  });
  const eligible = (of: ClusterConfig) => configured.list(of).filter(({ isEligible }) => isEligible);

  const users = (): readonly DiskUser[] => [
    ...eligible(config()),
    ...local.list(configured.list(config())).filter(({ stage }) => stage === 'running'),
  ];
  const storage = hasLibvirt ? createStorageManager({ ...deps, ledger, identities, users }) : undefined;

  async function configuredConflicts(of: ClusterConfig): Promise<readonly DiskConflict[]> {
    await configured.load(of, true);
    const enabled = eligible(of).filter(({ isEnabled }) => isEnabled);
    return survey.compare(enabled, enabled);
  }

  return {
    ...watch,
    follow() {
      local.follow();
      watch.follow();
    },
    answer: survey.answer,
    storage,
    identities,
    model,
    allowsWaiver() {
      const { nodes, services } = config();
      return !nodes.some(({ id }) => fencesItself(nodes, id)) || usesOnlyDrbd(services, configured.writtenBy);
    },
    readDefinitions: () => configured.load(config(), true),
    guard(registry) {
      const admitting = guardDisks(registry, parts);
      return storage?.guard(admitting) ?? admitting;
    },
    async claimForHook(guest, disks) {
      // Hooks before version 7 also ask about the scratch files of a stand-in.
      if (isStandIn(guest) && disks.every(({ source }) => source.startsWith(`${SCRATCH}/`)))
        return { allowed: true, message: '' };
      const service = guestsOf(config()).get(guest)?.service;
      const user: DiskUser = { id: `vm:${guest}`, service, node: self.name, stage: 'claiming', disks };
      const refused = (reason: string) => ({ allowed: false, message: `Cannot start ${guest}: ${reason}` });
      if (deps.doubt() !== undefined) {
        // Even a service that this node has recorded as disabled may be running elsewhere.
        await configured.load(config());
        const [conflict] = await survey.compare([user], eligible(config()));
        if (conflict !== undefined) return refused(refusalText(conflict));
      }
      const result = await admit(parts, user, { timeout: HOOK_TIMEOUT, inHook: true });
      local.settle(user.id, clock.now() + HOOK_GRACE);
      return result.ok ? { allowed: true, message: 'Its disks have no other user' } : refused(result.reason);
    },
    async objections(next) {
      const found = await configuredConflicts(next);
      if (found.length === 0) return [];
      // A conflict that exists already must not block other changes.
      const known = new Set((await configuredConflicts(config())).map(pairOf));
      const isNew = ({ id }: DiskUser): boolean => !configured.list(config()).some((one) => one.id === id);
      return found
        .filter((conflict) => !known.has(pairOf(conflict)))
        .map((one) => (isNew(one.other) ? reversed(one) : one))
        .map((conflict) => `${conflict.user.id}: ${refusalText(conflict)}`);
    },
    async conflictsOf(guests, { withDisabled, areAdded }) {
      const current = [...(await currentUsers(parts))];
      const disabled = eligible(config()).filter(({ isEnabled }) => !isEnabled);
      const found: (readonly GuestFinding[])[] = [];
      const yieldIfDue = startSlices(clock);
      for (const { name, definition } of guests) {
        const user = guestUser(name, definition);
        const others = guestsOf(config()).has(name) && !withDisabled ? current : [...current, ...disabled];
        found.push(
          (await survey.compare([user], others)).map((conflict) => ({
            ...error(describeConflict(conflict), conflictRemedy(conflict)),
            ...(current.includes(conflict.other) && { unsafe: true }),
          })),
        );
        if (areAdded) current.push(user);
        await yieldIfDue();
      }
      return found;
    },
  };
}

function guestUser(guest: string, definition: string): DiskUser {
  const id = `vm:${guest}`;
  return { id, service: id, stage: 'configured', disks: guestDiskUses(definition) };
}

function reversed({ user, disk, other, otherDisk }: DiskConflict): DiskConflict {
  return { user: other, disk: otherDisk, other: user, otherDisk: disk };
}
