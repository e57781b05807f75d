/** Checks what a stand-in must not take and what has no fixed path: USB devices, huge pages, swtpm and addresses. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import { canonicalIp } from '#src/base/address.ts';
import { readTextOrEmpty } from '#src/base/ports.ts';
import { find, type XmlNode } from '#src/base/xml/tree.ts';
import { memoryOf } from '#src/libvirt/domain-xml.ts';
import { hostPathsOf, isOptional } from '#src/libvirt/host-paths.ts';
import { ask } from '../ask-host.ts';
import { inspectPaths } from '../paths.ts';
import type { Provided } from '../provided.ts';
import type { HostPorts } from './disk-check.ts';
import { error } from './findings.ts';
import { unverified } from './unverified.ts';

export interface Inspected {
  readonly findings: readonly GuestFinding[];
  /** Paths whose appearance or disappearance changes the findings. */
  readonly paths: readonly string[];
}

/** Never rejects. */
export async function inspectResources(
  ports: HostPorts,
  domain: XmlNode | undefined,
  provided: Provided,
): Promise<Inspected> {
  const usb = await usbDevices(ports, domain);
  const findings = [
    ...usb.findings,
    ...(await iommuFindings(ports, domain)),
    ...(await tpmFindings(ports, domain)),
    ...(provided === 'anything' ? [] : await hugePageFindings(ports, domain)),
    ...(provided === 'anything' ? [] : await listenFindings(ports, domain, provided.addresses ?? [])),
  ];
  return { findings, paths: usb.paths };
}

/** Xen manages the IOMMU itself, so its host has no groups. */
async function iommuFindings(
  { files }: HostPorts,
  domain: XmlNode | undefined,
): Promise<readonly GuestFinding[]> {
  if (domain === undefined || domain.attributes['type'] === 'xen') return [];
  const isMissing = async (path: string): Promise<boolean> =>
    (await files.stat(path).catch(() => null)) === undefined;
  const fix = "enable VT-d or AMD-Vi in this host's firmware, and on Intel, boot with intel_iommu=on";
  const findings: GuestFinding[] = [];
  for (const { what, path } of hostPathsOf(domain))
    if (
      path.startsWith('/sys/bus/pci/') &&
      !(await isMissing(path)) &&
      (await isMissing(`${path}/iommu_group`))
    )
      findings.push(error(`${what} has no IOMMU group`, fix));
  return findings;
}

const FIND_USB = 'grep -ls "^PRODUCT=$1/" /sys/bus/usb/devices/*/uevent; exit 0';

async function usbDevices(ports: HostPorts, domain: XmlNode | undefined): Promise<Inspected> {
  const findings: GuestFinding[] = [];
  const paths: string[] = [];
  for (const source of find(domain, 'devices', 'hostdev', 'source')) {
    const ids = [...find(source, 'vendor'), ...find(source, 'product')].map(({ attributes }) =>
      Number(attributes['id']).toString(16),
    );
    if (ids.length !== 2 || isOptional(source)) continue;
    const found = await ask(ports, 'sh', ['-c', FIND_USB, 'sh', ids.join('/')]);
    if (found === undefined)
      findings.push(unverified('the USB devices', 'the search in /sys/bus/usb failed'));
    paths.push(...(found?.match(/.+/g) ?? []));
    const text = `USB device ${ids.map((id) => id.padStart(4, '0')).join(':')} is not connected to this host`;
    if (found === '')
      findings.push(error(text, "connect one, or give its <source> startupPolicy='optional'"));
  }
  return { findings, paths };
}

/** A new TPM would take seconds to generate its keys, and would draw a certificate from the host's authority. */
async function tpmFindings(ports: HostPorts, domain: XmlNode | undefined): Promise<readonly GuestFinding[]> {
  const backends = find(domain, 'devices', 'tpm', 'backend');
  if (!backends.some(({ attributes }) => attributes['type'] === 'emulator')) return [];
  const wanted = ['swtpm', 'swtpm_setup', 'swtpm_ioctl'];
  const programs = await inspectPaths(ports, wanted);
  if (programs.size < wanted.length) return [unverified('swtpm', 'the search for its programs failed')];
  const missing = [...programs].filter(([, { is }]) => is === 'missing').map(([name]) => name);
  const text = `the guest's TPM requires programs that are not installed: ${missing.toSorted().join(', ')}`;
  return missing.length === 0 ? [] : [error(text, 'install swtpm and swtpm-tools on this host')];
}

/** The readiness forecast compares the guests' total with all pools. This check covers the page size. */
async function hugePageFindings(
  { files }: HostPorts,
  domain: XmlNode | undefined,
): Promise<readonly GuestFinding[]> {
  const findings: GuestFinding[] = [];
  for (const { attributes } of find(domain, 'memoryBacking', 'hugepages', 'page')) {
    const size = memoryOf({ attributes, text: attributes['size'] ?? '' });
    const pool = `/sys/kernel/mm/hugepages/hugepages-${size}kB`;
    const count = async (name: string): Promise<number> =>
      Number(await readTextOrEmpty(files, `${pool}/${name}`));
    if ((await count('nr_hugepages')) + (await count('nr_overcommit_hugepages')) > 0) continue;
    const fix = `reserve them in ${pool}/nr_hugepages and on the kernel command line`;
    findings.push(error(`this host has no huge pages of ${size} KiB`, fix));
  }
  const isMemfd = find(domain, 'memoryBacking', 'source')[0]?.attributes['type'] === 'memfd';
  if (isMemfd || find(domain, 'memoryBacking', 'hugepages').length === 0) return findings;
  const mounts = await readTextOrEmpty(files, '/proc/mounts');
  if (mounts === '') return [...findings, unverified('hugetlbfs', '/proc/mounts is unreadable')];
  if (mounts.includes(' hugetlbfs ')) return findings;
  const fix = 'run on this host: systemctl start dev-hugepages.mount. Then restart libvirt';
  return [...findings, error('the guest uses huge pages, but hugetlbfs is not mounted', fix)];
}

async function listenFindings(
  ports: HostPorts,
  domain: XmlNode | undefined,
  provided: readonly string[],
): Promise<readonly GuestFinding[]> {
  const given = find(domain, 'devices', 'graphics').flatMap((graphics) => [
    graphics.attributes['listen'],
    ...find(graphics, 'listen').map(({ attributes }) => attributes['address']),
  ]);
  const wanted = [...new Set(given.flatMap((address) => canonicalIp(address ?? '') ?? []))].filter(
    (address) => !/^(?:0\.0\.0\.0|127\..*|::1?)$/.test(address),
  );
  if (wanted.length === 0) return [];
  const listed = await ask(ports, 'ip', ['-o', 'address']);
  if (listed === undefined) return [unverified("the console's address", 'ip address failed')];
  const local = [...provided, ...(listed.match(/(?<= inet6? )[^/ ]+/g) ?? [])].map((one) => canonicalIp(one));
  return wanted
    .filter((address) => !local.includes(address))
    .map((address) =>
      error(
        `the guest's console listens on ${address}, which is not an address of this host`,
        "remove the address from the guest's <graphics>, and set vnc_listen or spice_listen in each host's qemu.conf",
      ),
    );
}
