/**
 * Operator commands for the guests of the whole cluster. They list the guests in each member's libvirt, check which
 * members could run them, and add a guest to cluster.xml. Any member can handle them, because they make no decision
 * that belongs in the ledger.
 */

import type { HandlersOf } from '#src/api/operations.ts';
import type { GuestAddCommand, GuestsResult } from '#src/api/types/guest-commands.ts';
import { askMembers } from '#src/cluster/base/ask-members.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  type FenceQuestion,
  type GuestQuestion,
  isGuestQuestion,
} from '#src/cluster/base/member-questions.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { DiskManager } from '#src/cluster/disks/manager.ts';
import type { FenceTests } from '#src/cluster/fence-devices/fence-tests.ts';
import { memoryWarnings } from '#src/cluster/readiness/new-guest.ts';
import { createSurvey } from '#src/cluster/readiness/survey.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { parseFlag } from '#src/config/attribute-values.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import { startOrder } from '#src/config/order.ts';
import { find, readTree } from '#src/config/xml/tree.ts';
import type { Files, Host, Millis } from '#src/host/ports.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { domainInterfaces } from '#src/libvirt/guest-interfaces.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import type { NodeId } from '#src/membership/types.ts';
import { devicesHere, type GuestDevices } from '#src/preflight/guests/devices.ts';
import { findPeers, fitsHere } from '#src/preflight/guests/fit-check.ts';
import type {
  FitQuestion,
  GuestFinding,
  GuestReport,
  HostFits,
  HostGuest,
  HostGuests,
} from '#src/preflight/guests/guest-types.ts';
import { asFindings, checkHost } from '#src/preflight/guests/host-check.ts';
import { guestsHere } from '#src/preflight/guests/inventory.ts';
import { definedBy, judge, type NodeFits, withHostWarnings } from '#src/preflight/guests/judge.ts';
import { type AddingDeps, addGuestToCluster } from './add.ts';

export interface GuestCommandsDeps
  extends Pick<AddingDeps, 'configManager' | 'agents'>,
    Pick<NodeContext, 'config' | 'membership' | 'log'> {
  readonly self: NodeId;
  readonly disks: Pick<DiskManager, 'checker'>;
  readonly node: Pick<NodeDeps, 'checkHost'>;
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  /** The fence tests, which handle the remaining queries from members. */
  readonly tests: () => Pick<FenceTests, 'answer'>;
  readonly ports: Pick<Host, 'clock' | 'commands'> & { readonly files: Pick<Files, 'read' | 'stat'> };
}

export interface GuestCommands extends Omit<HandlersOf<'guests'>, 'mayStart' | 'claimDisks'> {
  /** Handles a query from another member, including queries about fencing. Never rejects. */
  answer(question: GuestQuestion | FenceQuestion, argument: unknown): Promise<object>;
  waits(): readonly Condition[];
}

const LIST_TIMEOUT: Millis = 60_000;
const DEVICES_TIMEOUT: Millis = 20_000;
const FIT_TIMEOUT: Millis = 180_000;

export function createGuestCommands(deps: GuestCommandsDeps): GuestCommands {
  const { clock } = deps.ports;
  const running = new Set<Condition>();

  async function answerHere(question: GuestQuestion, argument: unknown): Promise<object> {
    switch (question) {
      case 'guests-here':
        return { ...(await guestsHere(deps.ports)), host: await hostFindings() };
      case 'guests-fit-here': {
        const own = deps.config().nodes.find(({ id }) => id === deps.self)?.name;
        return fitsHere(deps.ports, argument as FitQuestion, own ?? '');
      }
      case 'guest-devices': {
        const guest = guestsOf(deps.config()).get((argument as { readonly name: string }).name)?.resource;
        return guest === undefined ? {} : devicesHere(deps.ports, guest);
      }
    }
  }

  async function hostFindings(): Promise<readonly GuestFinding[]> {
    const found = await checkHost(deps.ports, withPostcopy());
    const { services } = deps.config();
    if (!services.flatMap(startOrder).some(({ type }) => type === 'drbd')) return found;
    const { text } = deps.configManager().localConfig.current;
    const problems = await deps.node.checkHost?.({ text, name: 'cluster.xml', only: 'drbd' }, services);
    return [...found, ...asFindings(problems ?? [])];
  }

  function withPostcopy(): readonly string[] {
    const guests = [...guestsOf(deps.config()).values()];
    return guests.flatMap(({ resource: { name, attributes } }) =>
      parseFlag(attributes['postcopy'] ?? '') === true ? [name] : [],
    );
  }

  function askAll<T extends object>(question: GuestQuestion, argument: object, timeout: Millis, empty: T) {
    return askMembers(deps, {
      question,
      argument,
      timeout,
      empty,
      local: () => answerHere(question, argument),
    });
  }

  /** Adds a warning to the report about a new guest for each node whose failure would cause a lack of memory. */
  function withMemory(report: GuestReport, definition: string, added: GuestAddCommand): GuestReport {
    const { agreement } = deps.membership();
    const view = agreement.activeView;
    const size = parseDomain(definition);
    if (view === undefined || size === undefined) return report;
    const config = deps.config();
    const ports = { clock, log: deps.log };
    const survey = createSurvey({
      config,
      view,
      ledger: committedLedger(agreement),
      agents: deps.agents,
      ports,
    });
    const running = report.on.find(({ state }) => state !== 'off')?.node;
    const runsOn = config.nodes.find(({ name }) => name === running)?.id;
    // An existing guest is better off with protection, but a planned one should be made smaller.
    const severity = added.definition === undefined ? 'warning' : 'error';
    const shortages = memoryWarnings(survey, { ...size, domain: added.domain, runsOn });
    return {
      ...report,
      findings: [...report.findings, ...shortages.map((one): GuestFinding => ({ ...one, severity }))],
    };
  }

  /** `added` describes a guest that is not in cluster.xml yet. */
  async function inspect(names: readonly string[], added?: GuestAddCommand): Promise<GuestsResult> {
    const planned = plannedGuest(added);
    const replies = await askAll<HostGuests>('guests-here', {}, LIST_TIMEOUT, { problem: '', guests: [] });
    const hosts = replies.map((host) => ({ ...host, guests: [...host.guests, ...planned] }));
    const services = guestsOf(deps.config());
    // A guest can also be specified by its service name.
    const asked = names.map((name) => [...services].find(([, { service }]) => service === name)?.[0] ?? name);
    const all = asked.length > 0 ? asked : hosts.flatMap(({ guests }) => guests.map(({ name }) => name));
    const wanted = [...new Set(all)].toSorted();
    const peers = await findPeers(deps.ports, deps.config());
    const guests = wanted.flatMap((name) => {
      const { definition, runningCpu } = definedBy(name, hosts) ?? {};
      if (definition === undefined) return [];
      const kept = services.get(name);
      const attributes = kept?.resource.attributes ?? added?.attributes ?? {};
      const drbd = planned.length > 0 ? [] : (kept?.drbd ?? added?.drbd ?? []);
      const volumes = kept?.volumes ?? added?.volumes?.map((volume) => `/dev/${volume}`) ?? [];
      return [{ definition, runningCpu: runningCpu ?? '', drbd, volumes, peers: peers(attributes) }];
    });
    const fits: readonly NodeFits[] = await askAll<Partial<HostFits>>(
      'guests-fit-here',
      { guests },
      FIT_TIMEOUT,
      {},
    );
    const checkDisks = await deps.disks.checker();
    const conflicts = new Map<string, readonly GuestFinding[]>();
    for (const name of wanted)
      conflicts.set(name, await checkDisks(name, definedBy(name, hosts)?.definition ?? ''));
    return {
      nodes: hosts.map(({ node, problem, absence, host = [] }) => ({
        node,
        problem,
        ...(absence && { absence }),
        findings: host,
      })),
      guests: wanted.map((name) => {
        const definition = definedBy(name, hosts)?.definition ?? '';
        const alone = judge(name, services.get(name)?.service ?? null, hosts, fits);
        const report = { ...alone, findings: [...(conflicts.get(name) ?? []), ...alone.findings] };
        if (added !== undefined) return withMemory(withHostWarnings(report, hosts), definition, added);
        const onlyWarns = services.has(name) && deps.config().onNetworkLoss === undefined;
        return {
          ...report,
          ...(isUnwatched(services.get(name), definition) && { unwatched: true }),
          ...(onlyWarns &&
            domainInterfaces(definition).interfaces.length > 0 && { staysWithoutUplink: true }),
        };
      }),
    };
  }

  async function tracked<T>(
    added: { readonly name: string; readonly who: string } | undefined,
    work: Promise<T>,
  ): Promise<T> {
    const since = clock.wall();
    const until = since + LIST_TIMEOUT + FIT_TIMEOUT;
    const wait = condition('guest.inspecting', { added, since, until });
    running.add(wait);
    try {
      return await work;
    } finally {
      running.delete(wait);
    }
  }

  return {
    look: (names) => tracked(undefined, inspect(names)),
    async devices(name) {
      const empty: GuestDevices = { running: false, disks: [], addresses: [] };
      return { nodes: await askAll('guest-devices', { name }, DEVICES_TIMEOUT, empty) };
    },
    add: (command) =>
      tracked(
        command,
        addGuestToCluster(
          {
            ...deps,
            config: deps.config,
            inspect: async () => (await inspect([command.name], command)).guests[0],
          },
          command,
        ),
      ),
    answer: async (question, argument) =>
      isGuestQuestion(question) ? answerHere(question, argument) : deps.tests().answer(question, argument),
    waits: () => [...running],
  };
}

/** A guest that `picket guest create` is about to define is checked as if every node had its definition. */
function plannedGuest(added: GuestAddCommand | undefined): readonly HostGuest[] {
  if (added?.definition === undefined) return [];
  const { name, definition } = added;
  const uuid = parseDomain(definition)?.uuid ?? '';
  return [{ name, uuid, definition, state: 'off', autostart: false, transient: false, runningCpu: '' }];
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
