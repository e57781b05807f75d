/**
 * `picket guest edit`. An edit changes the ledger's record, and not a libvirt. To the nodes, it is then a change by
 * another node, which they apply to their libvirt (cluster/guests/sync-rules.ts), even after a reboot.
 */
import type { GuestEditCommand } from '#src/api/types/guest-commands.ts';
import type { GuestEditResult } from '#src/api/types/guest-results.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { checksum } from '#src/base/checksum.ts';
import { createQueue } from '#src/base/queue.ts';
import { usageRecord } from '#src/cluster/ledger/guest-records.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Methods } from '#src/cluster/reporter/contract.ts';
import { guestsOf } from '#src/config/guests.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { virshAt } from '#src/libvirt/virsh.ts';
import type { NodeId } from '#src/membership/types.ts';
import {
  checkDefinition,
  type DefinitionCheck,
  newObstacles,
  sweepCheckedCopy,
} from '#src/preflight/guests/definition-check.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import { providedFor } from '#src/preflight/provided.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { PartContext } from '../part.ts';
import { locate, openConsoles, revertedImages, textProblems } from './edit-rules.ts';

export interface GuestEditor {
  start(): void;
  readonly methods: Pick<Methods<'guests'>, 'edit' | 'guest-check-definition'>;
}

/** Without `definition`, the edit is refused, and `problems` are the reasons. Otherwise they are warnings. */
interface Checked {
  readonly definition?: string;
  readonly problems: readonly string[];
  readonly cannotStart?: boolean;
}

export function createGuestEditor(deps: PartContext): GuestEditor {
  const { config, ledger, nodeName, core, ports } = deps;
  const enqueue = createQueue();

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
    const members = deps.state.view?.members.map((member) => member.id) ?? [];
    for (const node of members.toSorted((a, b) => rank(a) - rank(b))) {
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
    const versions = [stored, edited].map((definition) => ({ name: guest, definition }));
    const [known = [], found = []] = await core.diskConflicts(versions, { withDisabled: true });
    return found
      .filter(({ text }) => !known.some((one) => one.text === text))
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
      message,
      problems: checked?.problems ?? [],
      definition: checked?.definition ?? '',
      changed: false,
      ...(checked?.cannotStart && { cannotStart: true }),
    });
    const service = guestsOf(config()).get(name)?.service ?? '';
    const unrecorded = service === '' ? undefined : await core.synchronize(name);
    const stored = await core.definition(name);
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
    const { code, message } = await core.commitEdit(request);
    if (code !== 'SUCCESS') return result(code, message);
    // Otherwise a `virsh edit` right after this command would be based on the previous definition.
    await core.synchronize(name);
    return { ...result(code, message, checked), changed: true };
  }

  return {
    start() {
      if (deps.hasLibvirt === true)
        void enqueue(() => sweepCheckedCopy(ports.files, virshAt(ports, QEMU_URI)));
    },
    methods: {
      edit,
      'guest-check-definition': ({ guest, text, withSchema, stored }) =>
        enqueue(async () => {
          const attributes = guestsOf(config()).get(guest)?.resource.attributes ?? {};
          const virsh = await libvirtOf(ports, attributes);
          const checked = await checkDefinition(virsh, text, withSchema);
          if (checked.verdict !== 'accepted' || stored === undefined) return checked;
          const change = { stored, edited: checked.text };
          const obstacles = await newObstacles(ports, virsh, providedFor(config(), guest), change);
          return { ...checked, obstacles };
        }),
    },
  };
}
