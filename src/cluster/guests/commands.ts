/**
 * Operator commands for the guests of the whole cluster. They list the guests in each member's libvirt, check which
 * members could run them, and add a guest to cluster.xml. Any member can handle them, because they make no decision
 * that belongs in the ledger.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import {
  type FitQuestion,
  type GuestFinding,
  type GuestReport,
  type HostFits,
  type HostGuest,
  type HostGuests,
  warning,
} from '#src/api/types/guest-checks.ts';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { GuestsResult } from '#src/api/types/guest-results.ts';
import type { Files, Host } from '#src/base/ports.ts';
import { mapInSlices, startSlices } from '#src/base/time-slices.ts';
import { find, readTree } from '#src/base/xml/tree.ts';
import { askMembers } from '#src/cluster/base/ask-members.ts';
import { CALLS, type CallHandlers } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { DiskManager } from '#src/cluster/disks/manager.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import type { Supervisor } from '#src/cluster/reporter/supervisor.ts';
import { condition } from '#src/conditions/catalog.ts';
import { readinessUnavailable } from '#src/conditions/readiness.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { ignoredFeatures } from '#src/libvirt/cpu-features.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import type { NodeId } from '#src/membership/types.ts';
import { devicesHere, type GuestDevices } from '#src/preflight/guests/devices.ts';
import { findPeers } from '#src/preflight/guests/fit-check.ts';
import { asFindings, checkHost } from '#src/preflight/guests/host-check.ts';
import { guestsHere } from '#src/preflight/guests/inventory.ts';
import { definedBy, type NodeFits, verdictOn, withHostWarnings } from '#src/preflight/guests/verdict.ts';
import { inspectPaths } from '#src/preflight/paths.ts';
import { providedFor } from '#src/preflight/provided.ts';
import { type AddingDeps, addGuestToCluster, errorsIn, scopeOf, withCopyNodes } from './add.ts';
import { addSeveralToCluster } from './add-several.ts';
import { changedGuests } from './changed-guests.ts';
import type { DeviceCheck } from './device-check.ts';
import { refreshFacts } from './managed-facts.ts';
import type { MigrationWatch } from './migration-watch.ts';

export interface GuestCommandsDeps
  extends Pick<AddingDeps, 'configManager' | 'agents'>,
    Pick<MigrationWatch, 'reach'>,
    Pick<NodeContext, 'config' | 'ledger' | 'membership' | 'log' | 'nodeName'> {
  readonly self: NodeId;
  readonly reports: Pick<Supervisor, 'query'>;
  readonly fitsHere: (question: FitQuestion) => Promise<HostFits>;
  readonly devices: Pick<DeviceCheck, 'amend'>;
  readonly disks: Pick<DiskManager, 'checker' | 'refresh'>;
  readonly storedDefinition: (guest: string) => Promise<string | undefined>;
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  readonly ports: Pick<Host, 'clock' | 'commands'> & { readonly files: Pick<Files, 'read' | 'stat'> };
}

export interface GuestCommands
  extends Omit<
    HandlersOf<'guests'>,
    'mayStart' | 'claimDisks' | 'definition' | 'storedState' | 'edit' | 'acceptDevices'
  > {
  readonly handlers: CallHandlers<'guests-here' | 'guests-fit-here' | 'guest-devices' | 'missing-paths'>;
  /** The errors that `picket guest add` would report for the guests that `next` adds or changes, one line each. */
  errorsOfChanged(next: ClusterConfig): Promise<readonly string[]>;
  waits(): readonly Condition[];
}

/** A reporter that hangs must not delay the report for long. */
const RAISE_MS = 4_000;
const NO_DEVICES: GuestDevices = { running: false, disks: [], addresses: [] };

export function createGuestCommands(deps: GuestCommandsDeps): GuestCommands {
  const { clock } = deps.ports;
  const running = new Set<Condition>();

  async function hostFindings(): Promise<readonly GuestFinding[]> {
    const found = await checkHost(deps.ports, withPostcopy());
    const { services } = deps.config();
    if (!services.flatMap(startOrder).some(({ type }) => type === 'drbd')) return found;
    const { text } = deps.configManager().localConfig.current;
    const problems = await deps.reports.query(
      'host',
      (part) => part.problems({ text, name: 'cluster.xml', only: 'drbd' }),
      () => undefined,
    );
    const hasFault = problems?.some((one) => one.severity === 'error' || one.preventsFailover) === true;
    await deps.reports.query(
      'diagnostics',
      (part) => part.refreshChecks(hasFault),
      () => undefined,
      RAISE_MS,
    );
    return [...found, ...asFindings(problems ?? [])];
  }

  function withPostcopy(): readonly string[] {
    const guests = [...guestsOf(deps.config()).values()];
    return guests.flatMap(({ resource: { name, attributes } }) =>
      parseFlag(attributes['postcopy'] ?? '') === true ? [name] : [],
    );
  }

  /** Adds a warning to the report about a new guest for each node whose failure would cause a lack of memory. */
  async function withMemory(
    report: GuestReport,
    definition: string,
    added: GuestAddCommand,
  ): Promise<GuestReport> {
    const view = deps.membership().agreement.activeView;
    const size = parseDomain(definition);
    if (view === undefined || size === undefined) return report;
    const running = report.on.find(({ state }) => state !== 'off')?.node;
    const runsOn = deps.config().nodes.find(({ name }) => name === running)?.id;
    const { name, memoryKiB, hugePages } = size;
    const shortages = await deps.reports.query(
      'readiness',
      (part) =>
        part.memoryWarnings(view, {
          name,
          memoryKiB,
          hugePages,
          domain: added.domain,
          nodes: scopeOf(deps.config(), added).nodes,
          runsOn,
        }),
      () => undefined,
    );
    // An existing guest is better off with protection, but a planned one should be made smaller.
    const severity = added.definition === undefined ? 'warning' : 'error';
    const findings = shortages?.map((one): GuestFinding => ({ ...one, severity })) ?? [
      warning(
        'start',
        `the memory for a failover was not checked, because ${readinessUnavailable(deps.nodeName(deps.self))}`,
        'verify that the other nodes have enough memory for this guest',
      ),
    ];
    return { ...report, findings: [...report.findings, ...findings] };
  }

  /** `added` describes guests that are not in cluster.xml yet. Without names, it applies to all of them. `next` is a planned cluster.xml. */
  async function inspect(
    names: readonly string[],
    added?: GuestAddCommand,
    next?: ClusterConfig,
    testsMigration = true,
  ): Promise<GuestsResult> {
    const services = guestsOf(next ?? deps.config());
    const planned = plannedGuest(added);
    const empty: HostGuests = { problem: '', guests: [] };
    const [replies, facts] = await Promise.all([
      askMembers(deps, 'guests-here', {}, empty),
      (added ?? next) === undefined && services.size > 0 ? refreshFacts(deps, testsMigration) : undefined,
    ]);
    // For `picket guest import`, the planned definition replaces one that libvirt already has.
    const isKept = ({ name }: HostGuest): boolean => name !== planned[0]?.name;
    const hosts = replies.map((host) => ({ ...host, guests: [...host.guests.filter(isKept), ...planned] }));
    // A guest can also be specified by its service name.
    const byService = new Map([...services].toReversed().map(([name, { service }]) => [service, name]));
    const asked = names.map((name) => byService.get(name) ?? name);
    const defined = hosts.flatMap(({ guests }) => guests.map(({ name }) => name));
    const recorded =
      facts === undefined ? [] : [...services.keys()].filter((name) => guestRecord(deps.ledger(), name));
    const all = asked.length > 0 ? asked : [...defined, ...recorded];
    const onlyUnmanaged = added !== undefined && asked.length === 0;
    const wanted = [...new Set(all)].filter((name) => !onlyUnmanaged || !services.has(name)).toSorted();
    const found = new Map(
      await mapInSlices(clock, wanted, (name) => [name, definedBy(name, hosts)] as const),
    );
    // The only libvirt that has a guest may be that of a failed node.
    const stored = new Map<string, HostGuest>();
    for (const name of wanted.filter((one) => services.has(one) && found.get(one) === undefined)) {
      const definition = await deps.storedDefinition(name);
      if (definition !== undefined) stored.set(name, stoppedGuest(name, definition));
    }
    await Promise.all(
      wanted.flatMap((name) => found.get(name) ?? []).map(async (one) => facts?.recordEdit(one)),
    );
    const peers = await findPeers(deps.ports, deps.config());
    const guests = wanted.flatMap((name) => {
      const { definition, runningCpu } = found.get(name) ?? stored.get(name) ?? {};
      if (definition === undefined) return [];
      const kept = services.get(name);
      const attributes = kept?.resource.attributes ?? added?.attributes ?? {};
      const drbd = planned.length > 0 ? [] : (kept?.drbd ?? added?.drbd ?? []);
      const volumes = kept?.volumes ?? added?.volumes?.map((volume) => `/dev/${volume}`) ?? [];
      const cpu = { runningCpu: runningCpu ?? '', ignoredFeatures: ignoredFeatures(attributes) };
      // migration-watch.ts tests the connections of the guests in cluster.xml, also for a plan.
      const isTested = kept !== undefined;
      const routes =
        isTested || !testsMigration || attributes['migrate'] === 'never' ? [] : peers(attributes);
      return [
        {
          definition,
          ...cpu,
          drbd,
          volumes,
          peers: routes,
          ...(next && { planned: providedFor(next, name) }),
        },
      ];
    });
    const fits: readonly NodeFits[] = await askMembers(deps, 'guests-fit-here', { guests }, {});
    const checkDisks = await deps.disks.checker();
    const conflicts = new Map<string, readonly GuestFinding[]>();
    // Of two new guests with the same disk, the earlier one is accepted, so a running guest comes first.
    const isOff = (name: string): number => Number((found.get(name)?.state ?? 'off') === 'off');
    const earlier = new Map<string, string>();
    const yieldIfDue = startSlices(clock);
    for (const name of wanted.toSorted((a, b) => isOff(a) - isOff(b))) {
      const definition = found.get(name)?.definition;
      if (definition === undefined) continue;
      conflicts.set(name, await checkDisks(name, definition, earlier));
      if (added !== undefined) earlier.set(name, definition);
      await yieldIfDue();
    }
    async function reportOn(name: string): Promise<GuestReport> {
      const { definition = '' } = found.get(name) ?? {};
      const known = services.has(name) ? facts?.of(name) : undefined;
      const report = verdictOn(name, services.get(name)?.service ?? null, hosts, fits, {
        ...known,
        // An operator who names a disabled guest needs to know whether it could start.
        isTurnedOff: known?.isTurnedOff === true && names.length === 0,
        stored: stored.get(name),
        conflicts: conflicts.get(name) ?? [],
      });
      if (added !== undefined) return withMemory(withHostWarnings(report, hosts), definition, added);
      return {
        ...report,
        ...(isUnwatched(services.get(name), definition) && { unwatched: true }),
      };
    }
    // Concurrent predictions for many guests would make the reporter appear to hang.
    const reports: GuestReport[] = [];
    for (const name of wanted) {
      reports.push(await reportOn(name));
      await yieldIfDue();
    }
    return {
      nodes: hosts.map(({ node, problem, absence, host = [] }) => ({
        node,
        problem,
        ...(absence && { absence }),
        findings: host,
      })),
      guests: reports,
    };
  }

  async function tracked<T>(
    added: { readonly name: string; readonly who: string } | undefined,
    work: Promise<T>,
  ): Promise<T> {
    const since = clock.wall();
    const until = since + CALLS['guests-here'].timeout + CALLS['guests-fit-here'].timeout;
    const wait = condition('guest.inspecting', { added, since, until });
    running.add(wait);
    try {
      return await work;
    } finally {
      running.delete(wait);
    }
  }

  return {
    look: (names, migration) => tracked(undefined, inspect(names, undefined, undefined, migration)),
    async errorsOfChanged(next) {
      const changed = changedGuests(deps.config(), next);
      if (changed.size === 0) return [];
      const { guests } = await inspect([...changed.keys()], undefined, next);
      return guests.flatMap((report) =>
        errorsIn(report, changed.get(report.name) ?? []).map((error) => `guest ${report.name}: ${error}`),
      );
    },
    devices: async (name) => ({ nodes: await askMembers(deps, 'guest-devices', { name }, NO_DEVICES) }),
    async add(given) {
      const command = await withCopyNodes(deps.ports, deps.config(), given);
      const inspectGuest = async () => (await inspect([command.name], command)).guests[0];
      return tracked(command, addGuestToCluster({ ...deps, inspect: inspectGuest }, command));
    },
    addSeveral: (command) =>
      tracked(
        undefined,
        addSeveralToCluster(deps, command, (shared) => inspect(command.names, shared)),
      ),
    handlers: {
      'guests-here': async () => ({ ...(await guestsHere(deps.ports)), host: await hostFindings() }),
      async 'guests-fit-here'(question) {
        const [fits, reached] = await Promise.all([
          deps.fitsHere(question),
          deps.reach(question.guests.map(({ peers }) => peers)),
          deps.disks.refresh(),
        ]);
        const names = question.guests.map(({ definition }) => parseDomain(definition)?.name);
        const amended = fits.guests.map((fit) => {
          const index = names.indexOf(fit.name);
          return deps.devices.amend(
            { ...fit, peers: reached[index] ?? [] },
            question.guests[index]?.definition ?? '',
          );
        });
        return { ...fits, guests: await Promise.all(amended) };
      },
      async 'missing-paths'({ paths }) {
        const seen = await inspectPaths(deps.ports, paths);
        return { missing: paths.filter((path) => seen.get(path)?.is === 'missing') };
      },
      'guest-devices'({ name }) {
        const guest = guestsOf(deps.config()).get(name)?.resource;
        return guest === undefined ? {} : devicesHere(deps.ports, guest);
      },
    },
    waits: () => [...running],
  };
}

/** A guest that `picket guest create` is about to define is checked as if every node had its definition. */
function plannedGuest(added: GuestAddCommand | undefined): readonly HostGuest[] {
  return added?.definition === undefined ? [] : [stoppedGuest(added.name, added.definition)];
}

function stoppedGuest(name: string, definition: string): HostGuest {
  const uuid = parseDomain(definition)?.uuid ?? '';
  return { name, uuid, definition, state: 'off', autostart: false, transient: false, runningCpu: '' };
}

/** Whether nothing would detect a hang of a managed guest. */
function isUnwatched(guest: KeptGuest | undefined, definition: string): boolean {
  const domain = readTree(definition);
  if (guest === undefined || domain === undefined) return false;
  const { attributes } = guest.resource;
  // rgmanager used "0" for no status program.
  const isSet = (name: string): boolean => !['', '0'].includes(attributes[name]?.trim() ?? '');
  if (isSet('alive') || isSet('status_program')) return false;
  return find(domain, 'devices', 'watchdog').every((device) => device.attributes['action'] === 'none');
}
