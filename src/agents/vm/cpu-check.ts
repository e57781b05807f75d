/** Prevents a host-passthrough guest from continuing on a CPU that lacks one of its features, where it would crash. */
import { type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { lacksFeatures, restartRemedy } from '#src/conditions/cpu-text.ts';
import type { MigrationTarget } from '#src/config/agent.ts';
import {
  featuresOf,
  guestFeatures,
  ignoredFeatures,
  isPassthrough,
  lostFeatures,
  queryHostCpu,
} from '#src/libvirt/cpu-features.ts';
import { parseDomain } from '#src/libvirt/domain-xml.ts';
import { type RunningCpu, runningCpu } from '#src/libvirt/running-cpu.ts';
import { callVirsh, DEFINE_MS, type Virsh } from '#src/libvirt/virsh.ts';
import { type Guest, isHere } from './guest.ts';
import { routesTo } from './migrate-command.ts';
import { migrationSettings } from './settings.ts';

const RETRY_MS: Millis = 3_000;

/** Why the guest must not migrate. It queries the target's libvirt, so the target may run any version of Picket. */
export async function cpuObjection(guest: Guest, target: MigrationTarget): Promise<string | undefined> {
  const { clock } = guest.operation.ports;
  let result = await compareCpus(guest, target);
  // With migrate="fallback", an objection restarts the guest. A slow query is repeated once, and a failed one twice.
  const end = clock.now() + 2 * RETRY_MS;
  while (result instanceof Error && clock.now() < end && isHere(await guest.observe())) {
    await guest.wait(RETRY_MS);
    if (guest.cancelled() || guest.left() <= 0) break;
    result = await compareCpus(guest, target);
  }
  return result instanceof Error ? result.message : result;
}

/** Returns the objection, or an error if the CPUs could not be compared. */
async function compareCpus(guest: Guest, target: MigrationTarget): Promise<string | Error | undefined> {
  const { operation, driver } = guest;
  const { attributes } = operation.resource;
  const node = target.nodeName;
  const own = await uncheckedCpu(guest);
  if (own instanceof Error) return new Error(`cannot determine the guest's CPU features: ${own.message}`);
  if (own === undefined) return undefined;
  let why: Error | undefined;
  for (const { uri } of routesTo(target, migrationSettings(attributes, driver), driver)) {
    const there = await queryHostCpu(virshOn(guest, uri), own.domain);
    const lost = await lostFeatures(own.domain, own.host, there, ignoredFeatures(attributes));
    if (lost instanceof Error) why ??= new Error(`cannot check the CPU of ${node} (${uri}): ${lost.message}`);
    else if (lost.length === 0) return undefined;
    else return `${lacksFeatures(node, lost)} (${restartRemedy(operation.service, node).text})`;
  }
  return why;
}

/** Undefined unless the guest has a CPU that libvirt does not check when the guest continues on another host. */
async function uncheckedCpu(guest: Guest): Promise<RunningCpu | Error | undefined> {
  if (guest.driver.ownsGuests) return undefined;
  return runningCpu(guest.operation, patientVirsh(guest), guest.name, isPassthrough);
}

/** Allows libvirt the time to probe a new QEMU. */
function patientVirsh(guest: Guest): Virsh {
  return (args, input) => guest.call(args, args[0] === 'domcapabilities' ? DEFINE_MS : undefined, input);
}

function virshOn({ operation, left }: Guest, uri: string): Virsh {
  return async (args, input) => {
    const answer = await callVirsh(operation, uri, args, Math.min(DEFINE_MS, left()), undefined, input);
    const changed = answer.kind === 'silent' ? answer.changedKey : undefined;
    return changed === undefined
      ? answer
      : { ...answer, message: `the SSH host key of ${changed} has changed` };
  };
}

/** Lists the guest's features in a file next to the image of its memory, for the host that restores it. Never rejects. */
export async function saveFeatures(guest: Guest, image: string): Promise<void> {
  const { log, ports } = guest.operation;
  const own = await uncheckedCpu(guest);
  const features = own instanceof Error ? own : own && (await guestFeatures(own.domain, own.host));
  const warn = (error: unknown): void => log.warn({ image, error }, "cannot record the guest's CPU features");
  if (features instanceof Error) warn(features);
  await (Array.isArray(features)
    ? ports.files.writeDurably(`${image}.cpu`, new TextEncoder().encode(features.join(' ')))
    : ports.files.remove(`${image}.cpu`)
  ).catch(warn);
}

/** Returns the saved features that this host is known to lack, and removes their file. Never rejects. */
export async function lostByRestore(guest: Guest, image: string): Promise<readonly string[]> {
  const { ports, resource } = guest.operation;
  const saved = (await readTextOrEmpty(ports.files, `${image}.cpu`)).match(/\S+/g);
  if (saved === null) return [];
  // An earlier version would leave this file next to a newer image.
  await ports.files.remove(`${image}.cpu`).catch(() => undefined);
  const defined = await guest.call(['dumpxml', '--inactive', guest.name]);
  const domain = defined.kind === 'done' ? parseDomain(defined.stdout) : undefined;
  const host = domain && (await queryHostCpu(patientVirsh(guest), domain));
  const offered = host instanceof Error ? host : host && (await featuresOf(host));
  if (offered === undefined || offered instanceof Error) return [];
  return saved.filter((name) => ![...offered, ...ignoredFeatures(resource.attributes)].includes(name));
}
