/** Repeats the direct checks of a guest only after a change of the guest or the host, after a fault, and at long intervals. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { CommandOutcome, Commands, Millis } from '#src/base/ports.ts';
import type { StandbyInput } from '#src/cluster/reporter/standby.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { isReadOnly } from '#src/preflight/guests/disk-check.ts';
import { type StandbyFit, standbyFit } from '#src/preflight/guests/fit-check.ts';
import { readOnlyPaths } from '#src/preflight/guests/host-obstacles.ts';
import { providedFor } from '#src/preflight/provided.ts';
import type { PartContext } from '../part.ts';
import { createHostObserver } from './host-observer.ts';
import type { TrialVerdict } from './trial-start.ts';

export interface CheckInput extends StandbyInput {
  readonly virsh: Virsh;
  readonly here: CoreState['guests'];
}

export interface Checked extends StandbyFit {
  readonly definition: string;
  /** The digest of the definition, the host's software, and the last failure of the guest here. */
  readonly inputs: string;
  readonly digest: string;
  readonly failure: Millis | undefined;
  /** The state of the paths before the check. */
  readonly observed: string;
  readonly at: Millis;
}

/** The result of all checks of a guest on this host. `findings` includes those of a failed trial. */
export interface Examination extends Pick<StandbyFit, 'findings' | 'disks' | 'omitted'> {
  readonly verdict?: TrialVerdict | undefined;
}

export interface DirectCheck {
  /** Returns the current result, or why there is none. `isRequested` repeats the checks in any case. */
  run(
    input: CheckInput,
    last: Checked | undefined,
    failure: Millis | undefined,
    isRequested: boolean,
  ): Promise<Checked | string>;
  /** Discards the observations that the guests share. */
  expire(): void;
}

const RECHECK: Millis = 60 * 60_000;
/** The interval while a finding's repair would not be visible in the guest's paths. */
const RECHECK_FAILED: Millis = 20_000;
export const LIBVIRT_SILENT = 'libvirt does not respond';
const DRBD_AGE: Millis = 60_000;

/** The paths of `all` guests are inspected together. */
export function createDirectCheck(
  { self, config, ports }: Pick<PartContext, 'self' | 'config' | 'ports'>,
  all: () => Iterable<{ readonly direct?: Checked | undefined }>,
): DirectCheck {
  const { clock } = ports;
  const host = createHostObserver(ports);
  let drbd = { until: 0, outcomes: new Map<string, Promise<CommandOutcome>>() };

  /** Each guest's check queries every DRBD resource, which would take 900 processes for 30 guests. */
  const run: Commands['run'] = (command) => {
    if (command.file !== 'drbdadm') return ports.commands.run(command);
    if (clock.now() >= drbd.until) drbd = { until: clock.now() + DRBD_AGE, outcomes: new Map() };
    return drbd.outcomes.getOrInsertComputed(command.args.join(' '), () => ports.commands.run(command));
  };

  async function checkDirectly(
    input: CheckInput,
    last: Checked | undefined,
    failure: Millis | undefined,
    isRequested: boolean,
  ): Promise<Checked | string> {
    const { guest, digest } = input;
    const current = last?.digest === digest ? last : undefined;
    const definition = current?.definition ?? input.definition;
    if (definition === undefined) return 'the definition has not arrived from the other nodes';
    const inputs = `${digest} ${failure} ${await host.software(definition)}`;
    const before = current && (await observe(current));
    if (typeof before === 'string') return before;
    if (!isRequested && current?.inputs === inputs && before?.join(' ') === current.observed) {
      const readOnly = await Promise.all(current.writable.map((one) => isReadOnly(ports, one)));
      const isWritable =
        !readOnly.includes(true) && (await readOnlyPaths(host.files, current.written)).length === 0;
      // These checks cover what a trial omits, so they must be at least as recent.
      const interval = Math.min(intervalOf(current, before), config().trialInterval ?? Infinity);
      if (isWritable && clock.now() - current.at < interval) return current;
    }
    let isSilent = false;
    const virsh: Virsh = async (...args) => {
      const answer = await input.virsh(...args);
      isSilent ||= answer.kind === 'silent';
      return answer;
    };
    const node = nameOfNode(config().nodes, self);
    const fit = await standbyFit(
      { ...ports, commands: { run } },
      virsh,
      definition,
      providedFor(config(), guest),
      node,
    );
    if (isSilent) return LIBVIRT_SILENT;
    if (fit === undefined) return 'the stored definition is invalid';
    const states = before ?? (await observe(fit));
    if (typeof states === 'string') return states;
    // The paths of a new definition are known only after its check, and may have changed in between. Unless the check
    // and the paths agree that nothing is missing, the result matches no later observation, so the check is repeated.
    const isDoubtful = before === undefined && (preventsStart(fit.findings) || lacksPath(fit, states));
    const observed = isDoubtful ? '' : states.join(' ');
    return { ...fit, definition, inputs, digest, failure, observed, at: clock.now() };
  }

  async function observe(fit: StandbyFit): Promise<readonly string[] | string> {
    const others = (): readonly string[] =>
      [...all()].flatMap(({ direct }) => (direct === undefined ? [] : pathsOf(direct)));
    const found = await host.paths(pathsOf(fit), others);
    return 'silent' in found ? `the storage of ${found.silent} does not respond` : found;
  }

  return {
    run: checkDirectly,
    expire() {
      host.expire();
      drbd.until = 0;
    },
  };
}

function pathsOf({ required, indicators }: StandbyFit): readonly string[] {
  return [...required, ...indicators];
}

export function preventsStart(findings: readonly GuestFinding[]): boolean {
  return findings.some(({ stops, severity }) => stops === 'start' && severity === 'error');
}

function lacksPath({ required }: StandbyFit, states: readonly string[]): boolean {
  return states.slice(0, required.length).includes('missing');
}

function intervalOf(fit: StandbyFit, states: readonly string[]): Millis {
  const hasFinding = fit.findings.some(({ stops }) => stops === 'start');
  return hasFinding && !lacksPath(fit, states) ? RECHECK_FAILED : RECHECK;
}
