/**
 * Operator commands for the guests of the whole cluster. They list the guests in each member's libvirt, check which
 * members could run them, and add a guest to cluster.xml. Any member can handle them, because they make no decision
 * that belongs in the ledger.
 */
import type { GuestFinding, HostGuest, HostGuests } from '#src/api/types/guest-checks.ts';
import type { GuestAddCommand } from '#src/api/types/guest-commands.ts';
import type { GuestReport, GuestsResult } from '#src/api/types/guest-results.ts';
import { waitAtMost } from '#src/base/ports.ts';
import { mapInSlices } from '#src/base/time-slices.ts';
import { find, readTree } from '#src/base/xml/tree.ts';
import { askMembers } from '#src/cluster/base/ask-members.ts';
import { guestRecord } from '#src/cluster/ledger/guest-records.ts';
import { readinessUnavailable } from '#src/conditions/readiness.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { ignoredFeatures } from '#src/libvirt/cpu-features.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { devicesHere, type GuestDevices } from '#src/preflight/guests/devices.ts';
import { warning } from '#src/preflight/guests/findings.ts';
import { findPeers } from '#src/preflight/guests/fit-check.ts';
import { asFindings, checkHost } from '#src/preflight/guests/host-check.ts';
import { guestsHere } from '#src/preflight/guests/inventory.ts';
import { definedBy, type NodeFits, verdictOn, withHostWarnings } from '#src/preflight/guests/verdict.ts';
import { providedFor } from '#src/preflight/provided.ts';
import type { Part, PartContext } from '../part.ts';
import { addGuestToCluster, errorsIn, scopeOf, withCopyNodes } from './add.ts';
import { addSeveralToCluster } from './add-several.ts';
import { changedGuests } from './changed-guests.ts';
import { createGuestEditor } from './edit.ts';
import { refreshFacts } from './managed-facts.ts';

/** Slow host checks must not delay the report for long. */
const RAISE_MS = 4_000;
/** Each pause costs the core a copy of its state. */
const SLICE_MS = 500;
const NO_DEVICES: GuestDevices = { running: false, disks: [], addresses: [] };

export function createGuestCommands(context: PartContext): Part<'guests'> {
  const { clock, core, state } = context;
  const deps = { ...context, ledger: () => state.committed };
  const editor = createGuestEditor(deps);

  async function hostFindings(): Promise<readonly GuestFinding[]> {
    const found = await checkHost(deps.ports, withPostcopy());
    const { services } = deps.config();
    if (!services.flatMap(startOrder).some(({ type }) => type === 'drbd')) return found;
    const problems = await deps.checkHost?.(
      { text: state.configText, name: 'cluster.xml', only: 'drbd' },
      services,
    );
    const hasFault = problems?.some((one) => one.severity === 'error' || one.preventsFailover) === true;
    const refreshed = deps.use('diagnostics', (part) => part.refreshChecks(hasFault));
    if (refreshed !== undefined) await waitAtMost(clock, RAISE_MS, refreshed);
    return [...found, ...asFindings(problems ?? [])];
  }

  function withPostcopy(): readonly string[] {
    const guests = [...guestsOf(deps.config()).values()];
    return guests.flatMap(({ resource: { name, attributes } }) =>
      parseFlag(attributes['postcopy'] ?? '') === true ? [name] : [],
    );
  }

  /** Adds a warning to the report about a new guest for each node whose failure would cause a lack of memory. */
  function withMemory(report: GuestReport, definition: string, added: GuestAddCommand): GuestReport {
    const { view } = state;
    const size = parseDomain(definition);
    if (view === undefined || size === undefined) return report;
    const running = report.on.find(({ state }) => state !== 'off')?.node;
    const runsOn = deps.config().nodes.find(({ name }) => name === running)?.id;
    const { name, memoryKiB, hugePages } = size;
    const shortages = deps.use('readiness', (part) =>
      part.memoryWarnings(view, {
        name,
        memoryKiB,
        hugePages,
        domain: added.domain,
        nodes: scopeOf(deps.config(), added).nodes,
        runsOn,
      }),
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
    const found = new Map(wanted.map((name) => [name, definedBy(name, hosts)]));
    // The only libvirt that has a guest may be that of a failed node.
    const absent = wanted.filter((name) => services.has(name) && found.get(name) === undefined);
    const stored = new Map(
      [...(await core.storedDefinitions(absent))].map(([name, text]) => [name, stoppedGuest(name, text)]),
    );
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
    // Of two new guests with the same disk, the earlier one is accepted, so a running guest comes first.
    const isOff = (name: string): number => Number((found.get(name)?.state ?? 'off') === 'off');
    const ordered = wanted.toSorted((a, b) => isOff(a) - isOff(b)).flatMap((name) => found.get(name) ?? []);
    const conflicts = await core.diskConflicts(ordered, { areAdded: added !== undefined });
    function reportOn(name: string): GuestReport {
      const { definition = '' } = found.get(name) ?? {};
      const known = services.has(name) ? facts?.of(name) : undefined;
      const report = verdictOn(name, services.get(name)?.service ?? null, hosts, fits, {
        ...known,
        // An operator who names a disabled guest needs to know whether it could start.
        isTurnedOff: known?.isTurnedOff === true && names.length === 0,
        stored: stored.get(name),
        conflicts: conflicts[ordered.findIndex((one) => one.name === name)] ?? [],
      });
      if (added !== undefined) return withMemory(withHostWarnings(report, hosts), definition, added);
      return {
        ...report,
        ...(isUnwatched(services.get(name), definition) && { unwatched: true }),
      };
    }
    // Without pauses, the predictions for many guests would make the reporter appear to hang.
    const reports = await mapInSlices(clock, wanted, reportOn, SLICE_MS);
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

  return {
    start: editor.start,
    methods: {
      ...editor.methods,
      look: (names, migration) => inspect(names, undefined, undefined, migration),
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
        return addGuestToCluster({ ...deps, inspect: inspectGuest }, command);
      },
      addSeveral: (command) => addSeveralToCluster(deps, command, (shared) => inspect(command.names, shared)),
      'guests-here': async () => ({ ...(await guestsHere(deps.ports)), host: await hostFindings() }),
      'guest-devices'({ name }) {
        const guest = guestsOf(deps.config()).get(name)?.resource;
        return guest === undefined ? {} : devicesHere(deps.ports, guest);
      },
    },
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
