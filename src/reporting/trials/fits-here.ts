/** Implements `guests-fit-here`, which checks whether this host can run guests that are defined elsewhere. */
import type { FitQuestion, GuestFinding, GuestFit, HostFits } from '#src/api/types/guest-checks.ts';
import type { Millis } from '#src/base/ports.ts';
import { textAt } from '#src/base/xml/tree.ts';
import {
  capabilitiesQuery,
  featuresOf,
  guestFeatures,
  hostModel,
  isComparable,
  queryHostCpu,
} from '#src/libvirt/cpu-features.ts';
import { type DomainDefinition, parseDomain } from '#src/libvirt/domain-xml.ts';
import { hostUri } from '#src/libvirt/host-uri.ts';
import { memoizedVirsh } from '#src/libvirt/memoized-virsh.ts';
import { type CpuNotes, runningCpu } from '#src/libvirt/running-cpu.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { type Answer, type Virsh, virshAt } from '#src/libvirt/virsh.ts';
import { unusedDrbd } from '#src/preflight/guests/disk-check.ts';
import { error, warning } from '#src/preflight/guests/findings.ts';
import { fitOf } from '#src/preflight/guests/fit-check.ts';
import type { TrialPorts } from '#src/preflight/guests/stand-in-removal.ts';
import { remedyFor } from '#src/preflight/guests/trial-errors.ts';
import { asWarning } from '#src/preflight/guests/unverified.ts';
import type { Provided } from '#src/preflight/provided.ts';
import type { Examination } from './direct-check.ts';
import {
  mergeFindings,
  omittedField,
  type TrialCache,
  type TrialVerdict,
  trialStart,
} from './trial-start.ts';

/** Without arguments, `picket doctor` waits 60 s for all guests. It waits longer for a single guest. */
const TRIALS_OF_ALL: Millis = 35_000;
const TRIAL_OF_ONE: Millis = 90_000;

/** Refreshes the published result of a guest. Undefined unless this node checks the guest continuously. */
export type Refresh = (
  guest: string,
  trial: (uri: string, definition: string) => Promise<TrialVerdict>,
) => Promise<Examination | undefined>;

/** `node` is this node. `providedTo` is undefined for a guest that is not managed. The core adds `peers`. Never rejects. */
export async function fitsHere(
  ports: TrialPorts,
  { guests }: FitQuestion,
  node: string,
  providedTo: (guest: string) => Provided | undefined = () => undefined,
  trial: typeof trialStart = trialStart,
  notes?: CpuNotes,
  refresh?: Refresh,
): Promise<HostFits> {
  const local = await hostUri(ports.files);
  const virsh = virshAt(ports, local);
  const cached = memoizedVirsh(virsh);
  const late = new AbortController();
  const stopTimer = ports.clock.after(guests.length > 1 ? TRIALS_OF_ALL : TRIAL_OF_ONE, () => late.abort());
  const trials: TrialCache = new Map();
  const fits: GuestFit[] = [];
  for (const guest of guests) {
    const domain = parseDomain(guest.definition);
    if (domain === undefined) continue;
    const { name } = domain;
    const provided = guest.planned ?? providedTo(name) ?? { volumes: guest.volumes ?? [], directories: [] };
    const attempt: Parameters<Refresh>[1] = (uri, definition) =>
      trial(ports, uri, definition, provided, late.signal, trials);
    const capable = await virsh(capabilitiesQuery(domain));
    const isOff = capable.kind === 'done' && !(await isRunning(virsh, name));
    const examine = async (): Promise<Examination> => {
      const direct = await fitOf(ports, virsh, domain, guest, provided, node);
      const tried = isOff ? await attempt(local, guest.definition) : undefined;
      const found = tried === undefined ? direct.findings : mergeFindings(direct.findings, tried);
      return { ...direct, verdict: tried, findings: [...machineFindings(capable), ...found] };
    };
    const published = guest.planned === undefined ? await refresh?.(name, attempt) : undefined;
    const { findings, disks, omitted, verdict } = published ?? (await examine());
    const advice =
      published === undefined || verdict?.kind === 'failed'
        ? []
        : [
            ...machineFindings(capable).map(asWarning),
            ...(disks.length === domain.disks.length ? unusedDrbd(disks, guest.drbd).map(asWarning) : []),
          ].filter(({ text }) => !findings.some((one) => one.text === text));
    fits.push({
      name,
      findings: [...findings, ...advice, ...unverifiedBy(name, verdict)],
      ...(published && { isPublished: true }),
      disks,
      cpu: capable.kind === 'done' ? hostCpu(capable.stdout) : '',
      ...(capable.kind === 'done' &&
        (await cpuFeatures(cached, domain, guest.ignoredFeatures, isOff ? undefined : notes))),
      peers: [],
      ...trialNote(verdict),
      ...omittedField(omitted, verdict),
    });
  }
  stopTimer();
  return { guests: fits };
}

async function isRunning(virsh: Virsh, guest: string): Promise<boolean> {
  const listed = await virsh(['list', '--name']);
  return listed.kind === 'done' && guestNames(listed.stdout).includes(guest);
}

function unverifiedBy(guest: string, verdict: TrialVerdict | undefined): readonly GuestFinding[] {
  if (verdict?.kind !== 'inconclusive') return [];
  const text = `the guest was not verified with a trial start: ${verdict.why}`;
  return [
    {
      ...warning('start', text, `repeat the check with picket doctor ${guest}`),
      code: 'check.unavailable',
      unknown: true,
    },
  ];
}

function trialNote(verdict: TrialVerdict | undefined): Pick<GuestFit, 'trial'> {
  if (verdict?.kind === 'unproven') return { trial: `not possible: ${verdict.why}` };
  return verdict?.kind === 'proven' ? { trial: 'passed' } : {};
}

const LATE =
  'retry when the host is less busy, and check for a hang with systemctl status libvirtd (or virtqemud)';

function machineFindings(capable: Answer): readonly GuestFinding[] {
  if (capable.kind === 'done') return [];
  const cause = capable.message.replace(/^invalid argument: /, '');
  return [error(cause, capable.kind === 'silent' && capable.late ? LATE : remedyFor(cause))];
}

/** `notes` is given if the guest runs here, because its CPU may then differ from its definition. */
async function cpuFeatures(
  virsh: Virsh,
  domain: DomainDefinition,
  ignored: readonly string[] | undefined,
  notes: CpuNotes | undefined,
): Promise<Pick<GuestFit, 'features'>> {
  if (!isComparable(domain)) return {};
  const here = await queryHostCpu(virsh, domain);
  const running = notes && (await runningCpu(notes, virsh, domain.name));
  if (here instanceof Error || running instanceof Error) return {};
  const host = await featuresOf(here);
  const guest = await guestFeatures(running?.domain ?? domain, running?.host ?? here, ignored);
  if (host instanceof Error || guest instanceof Error) return {};
  return { features: { host: host.join(' '), guest: guest.join(' ') } };
}

function hostCpu(capabilities: string): string {
  const mode = hostModel(capabilities);
  return mode === undefined ? '' : `${textAt(mode, 'vendor')} ${textAt(mode, 'model')}`.trim();
}
