/**
 * `picket guest show` and `picket guest edit`. An edit changes the ledger's record, and not a libvirt. To the nodes, it is
 * then a change by another node, which they apply to their libvirt (sync-rules.ts), even after a reboot.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { GuestEditCommand } from '#src/api/types/guest-commands.ts';
import type { GuestDefinition, GuestEditResult } from '#src/api/types/guest-results.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { createQueue } from '#src/base/queue.ts';
import { nearest } from '#src/base/suggest.ts';
import type { ArgumentOf, CallHandlers } from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { NO_VIEW } from '#src/cluster/base/result.ts';
import type { DiskManager } from '#src/cluster/disks/manager.ts';
import { guestRecord, usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { guestsOf, type KeptGuest } from '#src/config/guests.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { NodeId } from '#src/membership/types.ts';
import {
  checkDefinition,
  type DefinitionCheck,
  newObstacles,
} from '#src/preflight/guests/definition-check.ts';
import type { HostPorts } from '#src/preflight/guests/disk-check.ts';
import { type GuestPorts, libvirtOf } from '#src/preflight/guests/local-definition.ts';
import { providedFor } from '#src/preflight/provided.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import { checksum } from '#src/wire/checksum.ts';
import { locate, openConsoles, revertedImages, textProblems } from './edit-rules.ts';
import type { Peers } from './peers.ts';
import { unavailable } from './sync-context.ts';
import type { Synchronizer } from './synchronizer.ts';
import type { TextStore } from './text-store.ts';

export interface GuestEditorDeps extends Pick<NodeContext, 'self' | 'config' | 'ledger' | 'nodeName'> {
  /** The members of the active view, including this node. */
  readonly members: () => readonly NodeId[];
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  /** Passes a checked definition to the coordinator; see edit-commit.ts. */
  readonly commit: (request: ArgumentOf<'guest-edit'>) => Promise<CommandResult>;
  readonly store: Pick<TextStore, 'obtain'>;
  readonly peers: Pick<Peers, 'collect'>;
  readonly synchronizer: Pick<Synchronizer, 'sync'>;
  readonly disks: Pick<DiskManager, 'checker'>;
  readonly ports: GuestPorts & HostPorts;
  /** Masks the passwords of cluster.xml in a message. */
  readonly redact: (text: string) => string;
}

export interface GuestEditor extends Pick<HandlersOf<'guests'>, 'definition' | 'edit'> {
  readonly handlers: CallHandlers<'guest-check-definition'>;
}

/** Without `definition`, the edit is refused, and `problems` are the reasons. Otherwise they are warnings. */
interface Checked {
  readonly definition?: string;
  readonly problems: readonly string[];
  readonly cannotStart?: boolean;
}

export function createGuestEditor(deps: GuestEditorDeps): GuestEditor {
  const { config, ledger, nodeName } = deps;
  const enqueue = createQueue();

  /** Records the changes that operators have made in any libvirt, and updates every libvirt that has the guest. */
  async function synchronize(guest: string): Promise<string | undefined> {
    const own = await deps.synchronizer.sync(guest, 'flush');
    return (await deps.peers.collect(guest)) ?? own.unrecorded;
  }

  async function definition(name: string): Promise<GuestDefinition> {
    const missing = (code: ResultCode, message: string): GuestDefinition => ({
      ok: false,
      code,
      message,
      definition: '',
      digest: '',
    });
    const kept = guestsOf(config()).get(name);
    if (kept === undefined) return missing('NOSERVICE', notManaged(name, [...guestsOf(config()).keys()]));
    if (deps.members().length === 0) return missing('QUORUM', NO_VIEW);
    if (guestRecord(ledger(), name) === undefined) await synchronize(name);
    const record = guestRecord(ledger(), name);
    const obstacle = definedByFile(kept);
    if (record === undefined)
      return missing(
        'FAIL',
        obstacle ?? `no definition of ${name} is stored yet. Define the guest on any node: virsh define FILE`,
      );
    const text = await deps.store.obtain(record.digest);
    if (text === undefined)
      return missing('FAIL', `cannot read the definition of ${name}: ${unavailable(record.by)}`);
    const message = `recorded by ${record.by}`;
    const found = { definition: text, digest: record.digest, ...(obstacle !== undefined && { obstacle }) };
    return { ok: true, code: 'SUCCESS', message, ...found };
  }

  /**
   * The libvirt that runs the guest must accept the definition, or else any one that may run it. The other nodes check
   * the text as that libvirt has completed it, because they will receive that text.
   */
  async function validate(command: GuestEditCommand, id: string, stored: string): Promise<Checked> {
    const { name: guest, text, skipValidate = false } = command;
    const owner = serviceEntry(ledger(), id)?.owner;
    const service = config().services.find((one) => one.id === id);
    const rank = (node: NodeId): number => (node === owner ? 0 : node === deps.self ? 1 : 2);
    const problems: string[] = [];
    let completed: string | undefined;
    let cannotStart = false;
    for (const node of deps.members().toSorted((a, b) => rank(a) - rank(b))) {
      const withSchema = !skipValidate && completed === undefined;
      const argument = { guest, text: completed ?? text, withSchema, stored };
      const reply = await deps.rpc().ask(node, 'guest-check-definition', argument);
      if (node !== owner && service !== undefined && !mayRunOn(service, config(), node)) continue;
      const check: DefinitionCheck =
        reply instanceof Error ? { verdict: 'unknown', text: reply.message } : reply;
      if (check.verdict === 'accepted') {
        completed ??= check.text;
        cannotStart ||= (check.obstacles ?? []).length > 0;
        for (const obstacle of check.obstacles ?? [])
          problems.push(`after this change, ${guest} cannot start on ${nodeName(node)}: ${obstacle}`);
      } else if (check.verdict === 'unknown')
        problems.push(`cannot check the definition on ${nodeName(node)}: ${check.text}`);
      else {
        const where = completed === undefined ? locate(stored, text, check.text) : '';
        problems.push(`${where}libvirt on ${nodeName(node)} rejects the definition: ${check.text}`);
        if (node === owner) return { problems };
        cannotStart = true;
      }
    }
    if (completed !== undefined) return { definition: completed, problems, cannotStart };
    return { problems: problems.length > 0 ? problems : [`no node that may run ${guest} is online`] };
  }

  /** Returns the disk conflicts that the edit would introduce (S1). An existing one must not block other changes. */
  async function newConflicts(guest: string, stored: string, edited: string): Promise<readonly string[]> {
    const conflictsOf = await deps.disks.checker(true);
    const known = (await conflictsOf(guest, stored)).map(({ text }) => text);
    return (await conflictsOf(guest, edited))
      .filter(({ text }) => !known.includes(text))
      .map(({ text, fix }) => `${text}; ${fix}`);
  }

  async function check(command: GuestEditCommand, service: string, stored: string): Promise<Checked> {
    const { name, text } = command;
    const invalid = textProblems(stored, text);
    if (invalid.length > 0) return { problems: invalid };
    const { definition: edited, problems, cannotStart = false } = await validate(command, service, stored);
    if (edited === undefined) return { problems };
    const usage = usageRecord(ledger(), name);
    const entry = serviceEntry(ledger(), service);
    const reverted = revertedImages(stored, edited, usage);
    // An enabled guest would start from that image before an operator could notice the mistake.
    const isHeld = entry !== undefined && needsEnable(entry);
    const remedy = `If that is intended, first run: picket disable ${service}`;
    const errors = [
      // libvirt's additions can exceed the size limit.
      ...textProblems(stored, edited),
      ...(await newConflicts(name, stored, edited)),
      ...(isHeld ? [] : reverted.map((line) => `${line}. ${remedy}`)),
    ];
    if (errors.length > 0) return { problems: errors };
    return {
      definition: edited,
      cannotStart,
      problems: [...problems, ...reverted, ...openConsoles(stored, edited, usage)],
    };
  }

  async function edit(command: GuestEditCommand): Promise<GuestEditResult> {
    const { name, who } = command;
    const result = (code: ResultCode, message: string, checked?: Checked): GuestEditResult => ({
      ok: code === 'SUCCESS',
      code,
      message: deps.redact(message),
      problems: (checked?.problems ?? []).map(deps.redact),
      definition: checked?.definition ?? '',
      changed: false,
      ...(checked?.cannotStart && { cannotStart: true }),
    });
    const service = guestsOf(config()).get(name)?.service ?? '';
    const unrecorded = service === '' ? undefined : await synchronize(name);
    const stored = await definition(name);
    if (!stored.ok) return result(stored.code, stored.message);
    if (stored.obstacle !== undefined) return result('INVAL', stored.obstacle);
    if (unrecorded !== undefined) return result('AGAIN', `cannot edit ${name}: ${unrecorded}`);
    if ((command.expect ?? stored.digest) !== stored.digest)
      return result('AGAIN', `the definition of ${name} has changed since it was read (${stored.message})`);
    const unchanged = `The definition of ${name} is unchanged`;
    if (command.text.trim() === stored.definition.trim())
      return result('SUCCESS', unchanged, { definition: stored.definition, problems: [] });
    const checked = await check(command, service, stored.definition);
    const { definition: text } = checked;
    if (text === undefined) return result('INVAL', `the definition of ${name} was not changed`, checked);
    if (checksum(text) === stored.digest) return result('SUCCESS', unchanged, checked);
    if (command.dryRun) return result('SUCCESS', `The definition of ${name} can be changed`, checked);
    const request = { guest: name, text, replaces: stored.digest, by: nodeName(deps.self), who };
    const { code, message } = await deps.commit(request);
    if (code !== 'SUCCESS') return result(code, message);
    // Otherwise a `virsh edit` right after this command would be based on the previous definition.
    await synchronize(name);
    return { ...result(code, message, checked), changed: true };
  }

  return {
    definition,
    edit,
    handlers: {
      'guest-check-definition': ({ guest, text, withSchema, stored }) =>
        enqueue(async () => {
          const attributes = guestsOf(config()).get(guest)?.resource.attributes ?? {};
          const virsh = await libvirtOf(deps.ports, attributes);
          const checked = await checkDefinition(virsh, text, withSchema);
          if (checked.verdict !== 'accepted' || stored === undefined) return checked;
          const change = { stored, edited: checked.text };
          const obstacles = await newObstacles(deps.ports, virsh, providedFor(config(), guest), change);
          return { ...checked, obstacles };
        }),
    },
  };
}

function notManaged(name: string, managed: readonly string[]): string {
  const bare = name.replace(/^\w+:/, '');
  const meant = managed.includes(bare) ? bare : nearest(bare, managed);
  const hint =
    meant === undefined ? '. For a guest that Picket does not manage, use virsh' : `; did you mean ${meant}?`;
  return `there is no guest ${name} in cluster.xml${hint}`;
}

function definedByFile({ resource: { name, attributes } }: KeptGuest): string | undefined {
  const source = ['xmlfile', 'path'].find((attribute) => (attributes[attribute] ?? '') !== '');
  return source === undefined
    ? undefined
    : `${name} is defined from a file at every start (${source}="${attributes[source]}"). Edit that file on all nodes, and then run: virsh define FILE`;
}
