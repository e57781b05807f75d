/** Explains why libvirt refused a stand-in, and whether the guest itself would fail too. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { loadModule } from '#src/conditions/kernel-modules.ts';
import { REFUSAL, type Refusal } from '#src/libvirt/refusal.ts';
import { SCRATCH, STAND_IN } from '#src/libvirt/stand-in-name.ts';
import { lastError } from '#src/libvirt/virsh-errors.ts';
import { error } from './findings.ts';

export type TrialFailure =
  | { readonly kind: 'failed'; readonly findings: readonly GuestFinding[] }
  /** The guest cannot be tried on this host. Repeating the trial does not change that. */
  | { readonly kind: 'unproven'; readonly why: string }
  /** libvirt did not respond, a hook failed, or the trial was canceled. */
  | { readonly kind: 'inconclusive'; readonly why: string };

const CPU_FIX =
  "choose a CPU model that all nodes support, which virsh hypervisor-cpu-baseline computes, or set check='none' in <cpu> to boot without missing features";

export const HOW_TO_EDIT = 'with picket guest edit, or with virsh edit before the guest is added';

/** The first match wins. A localized message may match none. */
const REMEDIES: readonly (readonly [pattern: RegExp, fix: string])[] = [
  [
    /loading shared libraries|symbol lookup error/,
    'reinstall the package of that library, or complete the interrupted update',
  ],
  [/[Mm]aximum CPUs|SMP CPUs/, "reduce the guest's CPU count"],
  [/vhost-vsock/, loadModule('vhost_vsock').text],
  [/vhost-net/, loadModule('vhost_net').text],
  [/\/dev\/net\/tun/, loadModule('tun').text],
  [/creating macvtap.*not supported/, loadModule('macvtap').text],
  [
    /machine type|[Mm]achine '/,
    `install the same version of QEMU on all nodes, or change the guest's machine type ${HOW_TO_EDIT}`,
  ],
  [
    /virt type 'kvm'|\/dev\/kvm|KVM kernel module|domaintype=kvm|[Aa]ccel 'kvm'/,
    'enable virtualization in the firmware of this host, and load the kvm_intel or kvm_amd module with modprobe',
  ],
  [/cpuset|CPU affinity|NUMA node/, 'pin the guest only to CPUs and NUMA nodes that all hosts have'],
  [/\bCPU\b/, CPU_FIX],
  [/filter/, 'copy the filter to this host with virsh nwfilter-dumpxml and virsh nwfilter-define'],
  [/interface MTU|bridge/, 'create the bridge on this host, as on the other nodes'],
  [/[Nn]etwork/, 'define and start the network on this host with virsh net-define and virsh net-start'],
  [/firmware|\.fd\b|romfile|PC BIOS/, 'install the same firmware packages on all nodes'],
  [/virtlogd/, 'run on this host: systemctl start virtlogd.socket'],
  [/No space left|Read-only file system/, 'repair the system disk of this host, or free space on it'],
  [
    /not support|unsupported|QEMU binary|emulator|not a valid device/,
    'install the same virtualization packages on all nodes',
  ],
];
const GENERAL_FIX = "compare this host's libvirt and QEMU setup with that of the other nodes";

/** `template` is the file from which libvirt creates the stand-in's NVRAM, if the definition names one. */
export function explainRefusal({ code, stderr }: Refusal, template: string | undefined): TrialFailure {
  const cause = lastError(stderr) || 'libvirt gave no reason';
  if (/already (?:exists with|active|being|running)|cannot acquire state change lock/.test(cause))
    return { kind: 'inconclusive', why: `an earlier stand-in is still being removed: ${cause}` };
  // The hook may be broken for every domain, or may only be unprepared for the stand-in.
  if (cause.includes('/libvirt/hooks/'))
    return {
      kind: 'inconclusive',
      why: `a libvirt hook must allow the domain ${STAND_IN}, but failed: ${cause}`,
    };
  // The guest has its own disks and NVRAM, so it needs neither the scratch files nor the template.
  if (cause.includes(SCRATCH) || cause.includes('master var store') || (template && cause.includes(template)))
    return { kind: 'unproven', why: `libvirt cannot prepare the stand-in's files: ${cause}` };
  const fix = code === REFUSAL.otherCpu ? CPU_FIX : remedyFor(cause);
  return { kind: 'failed', findings: [error(`a trial start failed: ${cause}`, fix, { cause })] };
}

export function remedyFor(cause: string): string {
  return REMEDIES.find(([pattern]) => pattern.test(cause))?.[1] ?? GENERAL_FIX;
}
