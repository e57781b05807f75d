/** Implements the requests of a reporting part, and confines the part to its own calls and records. */
import { flag, list, number, object, oneOf, optional, text } from '#src/api/types/schema.ts';
import { BLOCKED } from '#src/base/ports.ts';
import type { CallName } from '#src/cluster/base/calls.ts';
import { ProbeFinding } from '#src/cluster/base/probe-report.ts';
import { result } from '#src/cluster/base/result.ts';
import { conforms, strict } from '#src/cluster/base/validation.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { type Actions, PARTS, type PartName, type PartRules } from '#src/cluster/reporter/contract.ts';
import { deviceObstacles } from '#src/cluster/services/device-obstacles.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { keysOfPeers } from '#src/membership/key-rotation.ts';
import type { NodeParts } from './node-parts.ts';

/** The limits on a part's memos keep a leak out of the core. A memo that exceeds them is discarded. */
const MAX_MEMOS = 100;
const MAX_MEMO_CHARACTERS = 4_000_000;
/** No view can form once the ledger exceeds FRAME_LIMIT, and a restart would not shrink the ledger. */
const MAX_RECORD_CHARACTERS = 2_000_000;
/** The core keeps thousands of events in memory. */
const MAX_EVENT_CHARACTERS = 50_000;
/** A heartbeat must fit in one packet. */
const MAX_ANNOUNCED = 8;
const MAX_FIREWALL_CHARACTERS = 100;
const Announced = object({
  blocked: list(object({ node: number(), link: number(), result: strict(oneOf(BLOCKED)), udp: flag() })),
  firewall: optional(text()),
});

/** Throws for a value that JSON cannot represent, which would otherwise happen in the core's own code. */
function sizeOf(values: Iterable<readonly [string, unknown]>): number {
  return [...values].reduce((sum, [key, value]) => sum + key.length + JSON.stringify(value).length, 0);
}

export function actionsOf(part: PartName, parts: NodeParts, coordinator: Coordinator | undefined): Actions {
  const { node, membership, configManager, rpc } = parts;
  const { standbyInputs, standbyResults } = parts.guests;
  const { calls, sends = [], owns }: PartRules = PARTS[part];

  function own<Name extends CallName>(name: Name): Name {
    if (![...calls, ...sends].includes(name)) throw new Error(`${part} must not send the call ${name}`);
    return name;
  }

  function asOperator<Command>(command: Command): Command {
    if (part !== 'guests') throw new Error(`${part} must not execute an operator's command`);
    return command;
  }

  return {
    ...parts.guests.actions,
    commitEdit: (request) => parts.guests.actions.commitEdit(asOperator(request)),
    applyConfig: (command) => configManager.apply(asOperator(command)),
    emit(event, scope) {
      if (JSON.stringify(event).length > MAX_EVENT_CHARACTERS)
        throw new Error(`the event ${event.name} is too large`);
      node.events.emit(event, scope);
    },
    remember(key, json) {
      const memos = new Map(parts.reports.memos.get(part)).set(key, json);
      const size = [...memos].flat().reduce((sum, text) => sum + text.length, 0);
      if (memos.size > MAX_MEMOS || size > MAX_MEMO_CHARACTERS) memos.delete(key);
      parts.reports.memos.set(part, memos);
    },
    async write(epoch, values) {
      const foreign = [...values.keys()].find((key) => owns?.(key) !== true);
      if (foreign !== undefined) throw new Error(`${part} must not write the record ${foreign}`);
      const stored = [...membership.agreement.intendedLedger.values()].flatMap(({ key, value }) =>
        owns?.(key) ? [[key, value] as const] : [],
      );
      const size = sizeOf(new Map([...stored, ...values]));
      if (size > MAX_RECORD_CHARACTERS && size > sizeOf(stored))
        throw new Error(`the records of ${part} are too large`);
      const isStored = sameEpoch(parts.epoch(), epoch) && (await membership.agreement.replicate(values));
      if (isStored && part === 'verify') coordinator?.differencesChanged();
      return isStored;
    },
    async ask(to, name, argument, timeout) {
      const reply = await rpc.ask(to, own(name), argument as never, timeout);
      return reply instanceof Error ? { kind: reply.kind, detail: reply.detail } : { reply };
    },
    forward: (name, argument) => rpc.forward(own(name), argument as never),
    annotate: (message) => coordinator?.annotate(result('SUCCESS', message)).message ?? message,
    placement(id) {
      if (coordinator === undefined) return undefined;
      const { services } = coordinator;
      const entry = services.index.entry(id);
      // A running service would move together with its group, whereas a waiting one joins its group.
      const ranks = services.ranks(id, { withGroup: (entry?.owner ?? 0) !== 0 });
      return { entry, ranks, waits: services.stopWaits(id) ?? services.unplaced(id) };
    },
    drbdStatus: node.drbd.freshStatus,
    secrets: configManager.secrets,
    peerKeys: () => keysOfPeers(membership, parts.nodeName),
    slowestWrite: () => node.slowestWrite?.(),
    refreshFitness: () => parts.watches.fitness.refresh(),
    publishWarnings: () => parts.watches.publishWarnings(),
    standbyInputs: (guests) => standbyResults.swept().then(() => standbyInputs(guests)),
    publishStandby(report) {
      if (part !== 'trials') throw new Error(`${part} must not publish the results of the standby checks`);
      standbyResults.accept(report);
    },
    publishProbes(findings) {
      if (part !== 'networks' || !findings.every((one) => conforms(ProbeFinding, one)))
        throw new Error(`${part} must not publish these results of the network probes`);
      parts.watches.probed(findings);
    },
    findStrays: parts.findStrays,
    refreshDevices: (limit) => parts.watches.devices.refresh(limit),
    announceBlocked({ blocked = [], firewall }) {
      if (part !== 'links' || !conforms(Announced, { blocked, firewall }))
        throw new Error(`${part} must not announce these ports`);
      membership.network = {
        ...(blocked.length > 0 && { blocked: blocked.slice(0, MAX_ANNOUNCED) }),
        ...(firewall !== undefined && { firewall: firewall.slice(0, MAX_FIREWALL_CHARACTERS) }),
      };
    },
    deviceObstacles: async (moves) =>
      (
        await Promise.all(
          moves.map(({ service, to }) => deviceObstacles({ ...parts, rpc: () => rpc }, [service], [to])),
        )
      ).flat(),
    diskConflicts: (...args) => parts.disks.conflictsOf(...args),
    async hasEditedFile() {
      const { configuration: file } = await configManager.localConfig.reread();
      return file !== undefined && file.digest !== configManager.digest;
    },
    diffConfig: (text) => configManager.diff(text, 'cluster.xml'),
    checkHosts: (what) => Promise.all(configManager.checkAll(what)),
  };
}
