/** Lets libvirt and QEMU judge whether a guest can start on this host, by starting its stand-in and opening its network disks. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { type Millis, waitAtMost } from '#src/base/ports.ts';
import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { QEMU_URI } from '#src/libvirt/host-uri.ts';
import { withRelaxedCpu } from '#src/libvirt/relaxed-cpu.ts';
import { callVirsh, QUERY_MS } from '#src/libvirt/virsh.ts';
import { error } from '#src/preflight/guests/findings.ts';
import { otherHooks } from '#src/preflight/guests/host-check.ts';
import { type TrialPorts, trialsOf } from '#src/preflight/guests/stand-in-removal.ts';
import { explainRefusal, type TrialFailure } from '#src/preflight/guests/trial-errors.ts';
import type { Provided } from '#src/preflight/provided.ts';
import { openImages, type Recheck, recheckOf } from './network-disks.ts';
import { standInFor } from './stand-in.ts';
import { hasPlainPorts } from './stand-in-devices.ts';
import { CANCELED, CREATE_MS, launchStandIn } from './stand-in-launch.ts';

/** `omitted` names the parts of the definition that neither the trial nor a direct check covers. */
export type TrialVerdict =
  { readonly kind: 'proven'; readonly omitted: readonly string[]; readonly recheck?: Recheck } | TrialFailure;

/** The results of one batch of trials, by stand-in. Guests with the same virtual hardware then share one trial. */
export type TrialCache = Map<string, TrialFailure | undefined>;

/** Includes the wait for other trials. */
const TRIAL_MS: Millis = 5 * 60_000;

/**
 * Trials on one host run one at a time. A canceled trial returns immediately, and its stand-in is removed in the
 * background. Never rejects.
 */
export async function trialStart(
  ports: TrialPorts,
  uri: string,
  definition: string,
  provided: Provided,
  cancel?: AbortSignal,
  batch?: TrialCache,
): Promise<TrialVerdict> {
  const cache: TrialCache = batch ?? new Map();
  const domain = readTree(withRelaxedCpu(definition));
  if (domain?.name !== 'domain') return { kind: 'unproven', why: "the guest's definition is not valid" };
  const { type = '' } = domain.attributes;
  if (['xen', 'kvm', 'qemu'].includes(type) && (type === 'xen') !== uri.startsWith('xen')) {
    const text = `the guest is of type ${type}, but this host uses ${uri}`;
    return {
      kind: 'failed',
      findings: [error(text, 'boot this host with the same hypervisor as the other nodes')],
    };
  }
  if (!/^qemu(?:\+unix)?:\/\/\/system$/.test(uri))
    return { kind: 'unproven', why: `trial starts require the libvirt connection ${QEMU_URI}` };
  const work = trialsOf(ports).queue(async (): Promise<TrialVerdict> => {
    if (cancel?.aborted === true) return CANCELED;
    const networks = provided === 'anything' ? [] : await attachableNetworks(ports, domain, cancel);
    if ('kind' in networks) return networks;
    const standIn = standInFor(
      domain,
      (kind, name) => (kind === 'bridge' ? provided !== 'anything' : networks.includes(name)),
      provided,
    );
    if ('why' in standIn) return { kind: 'unproven', why: standIn.why };
    if (!cache.has(standIn.xml)) {
      const template = find(domain, 'os', 'nvram')[0]?.attributes['template'];
      const result = await launchStandIn(ports, standIn.xml, CREATE_MS, cancel);
      cache.set(
        standIn.xml,
        result?.kind === 'refused'
          ? explainRefusal(result, template)
          : result?.kind === 'silent'
            ? { kind: 'inconclusive', why: result.message }
            : result,
      );
    }
    const failure = cache.get(standIn.xml);
    if (failure?.kind === 'inconclusive') cache.delete(standIn.xml);
    const unopened = failure ?? (await openImages(ports, standIn, cancel, batch));
    if ('kind' in unopened) return unopened;
    const recheck = standIn.images.length > unopened.length && { recheck: recheckOf(ports, standIn) };
    // Most hooks do nothing for the stand-in, so its start does not prove that they work for the guest.
    const hooks = (await otherHooks(ports.files)).map((path) => `the hook ${path}`);
    return { kind: 'proven', omitted: [...standIn.omitted, ...unopened, ...hooks], ...recheck };
  });
  return (await waitAtMost(ports.clock, TRIAL_MS, work, cancel)) ?? CANCELED;
}

/** Adds the findings of a trial to those of the direct checks, unless they are about the same file or network. */
export function mergeFindings(
  direct: readonly GuestFinding[],
  verdict: TrialVerdict,
): readonly GuestFinding[] {
  if (verdict.kind !== 'failed') return direct;
  const known = direct.filter(({ severity }) => severity === 'error').map(({ subject }) => subject);
  const isKnown = ({ cause = '' }: GuestFinding): boolean =>
    (cause.match(/(?<=')[^' ]+(?=')|\/[^':\s]+/g) ?? []).some((name) => known.includes(name));
  return [...direct, ...verdict.findings.filter((finding) => !isKnown(finding))];
}

/** What neither the trial nor the direct checks have covered. Empty unless the guest is treated as able to start. */
export function omittedField(
  direct: readonly string[],
  verdict: TrialVerdict | undefined,
): { readonly omitted?: readonly string[] } {
  if (verdict?.kind !== 'proven' && verdict?.kind !== 'unproven') return {};
  const ofTrial = verdict.kind === 'proven' ? verdict.omitted : ['the virtual hardware and its backends'];
  const omitted = [...new Set([...ofTrial, ...direct])];
  return omitted.length === 0 ? {} : { omitted };
}

/** The guest's libvirt networks, except those that hand out macvtap devices or virtual functions. */
async function attachableNetworks(
  ports: TrialPorts,
  domain: XmlNode,
  cancel: AbortSignal | undefined,
): Promise<readonly string[] | TrialFailure> {
  const sources = find(domain, 'devices', 'interface', 'source');
  const found: string[] = [];
  for (const name of new Set(sources.flatMap(({ attributes }) => attributes['network'] ?? []))) {
    const answer = await callVirsh({ ports }, QEMU_URI, ['net-dumpxml', '--network', name], QUERY_MS, cancel);
    if (answer.kind === 'silent') return { kind: 'inconclusive', why: answer.message };
    const network = answer.kind === 'done' ? readTree(answer.stdout) : undefined;
    // The direct checks report a network that does not exist.
    if (network === undefined) continue;
    if (find(network, 'bridge')[0]?.attributes['name'] !== undefined && hasPlainPorts(network))
      found.push(name);
  }
  return found;
}
