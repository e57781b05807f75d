/**
 * Converts haresources entries to resources: scripts in /etc/ha.d/resource.d with their arguments, IP addresses, and
 * init scripts. The arguments of Heartbeat's own scripts follow the usage messages of those scripts.
 */
import { canonicalIp, ipv4Bits } from '#src/base/address.ts';
import { didYouMean } from '#src/base/suggest.ts';

/** A resource before it gets its final name. */
export interface ScriptResource {
  readonly type: 'drbd' | 'lvm' | 'fs' | 'clusterfs' | 'netfs' | 'ip' | 'script' | 'systemd' | 'ocf';
  /** The preferred name. A number is appended if it is already in use. */
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
}

export type ScriptResult =
  | { readonly resource: ScriptResource; readonly note?: string }
  | { readonly problem: string }
  /** The entry is skipped, for the reason in `note`. */
  | { readonly note: string };

/** Scripts that only pass their arguments to the OCF agent of the same name, with the agent's parameters in order. */
const OCF: Readonly<Record<string, { readonly parameters: readonly string[]; readonly required: number }>> = {
  Delay: { parameters: ['startdelay', 'stopdelay'], required: 0 },
  ICP: { parameters: ['driveid', 'device'], required: 2 },
  IPsrcaddr: { parameters: ['ipaddress'], required: 1 },
  LinuxSCSI: { parameters: ['scsi'], required: 1 },
  MailTo: { parameters: ['email', 'subject'], required: 1 },
  Raid1: { parameters: ['raidconf', 'raiddev'], required: 2 },
  ServeRAID: { parameters: ['serveraid', 'mergegroup'], required: 2 },
  WinPopup: { parameters: ['hostfile'], required: 0 },
  Xinetd: { parameters: ['service'], required: 1 },
  apache: { parameters: ['configfile'], required: 0 },
  db2: { parameters: ['instance'], required: 1 },
  ids: { parameters: ['informixdir', 'informixserver', 'onconfig'], required: 0 },
  portblock: { parameters: ['protocol', 'portno', 'action'], required: 3 },
};

/** Heartbeat's own test for a bare IP address, which is shorthand for IPaddr. */
const BARE_ADDRESS = /^\d[^.]*\.\d[^.]*\.\d[^.]*\.\d/;

const READERS: Readonly<Record<string, (values: readonly string[]) => ScriptResult>> = {
  AudibleAlarm: (nodes) =>
    resource('ocf', 'AudibleAlarm', {
      agent: 'AudibleAlarm',
      ...(nodes.length === 0 ? {} : { nodelist: nodes.join(' ') }),
    }),
  IPaddr: readIp,
  IPaddr2: readIp,
  IPv6addr: readIp,
  SendArp: ([value = '']) => {
    const [ip, nic] = value.split('/');
    if (!ip || !nic) return { problem: 'SendArp expects ip-address/interface' };
    return resource('ocf', `SendArp-${ip}`, { agent: 'SendArp', ip, nic });
  },
  Filesystem: readFilesystem,
  LVM: ([group]) =>
    group === undefined
      ? { problem: 'LVM expects a volume group' }
      : resource('lvm', group.replace(/^\/dev\//, ''), { vg_name: group.replace(/^\/dev\//, '') }),
  drbddisk: ([name]) =>
    name === undefined
      ? {
          problem:
            'drbddisk without a name selects all DRBD resources; specify the one that this service needs with drbddisk::NAME',
        }
      : resource('drbd', name, { resource: name }),
  drbdupper: () => ({
    problem: 'drbdupper (a stacked DRBD resource) has no equivalent; add the resource manually',
  }),
  WAS: ([value]) => {
    const key = value !== undefined && /^\d+$/.test(value) ? 'port' : 'config';
    return resource('ocf', 'WAS', { agent: 'WAS', ...(value === undefined ? {} : { [key]: value }) });
  },
  OCF: ([agent = '...', instance = '...']) => ({
    problem: `OCF reads its parameters from /etc/ha.d/conf/OCF/${agent}/${instance}; manually add <ocf agent="${agent}" .../> with these parameters`,
  }),
  ldirectord: ([file]) =>
    resource('ocf', 'ldirectord', {
      agent: 'ldirectord',
      ...(file === undefined ? {} : { configfile: file.startsWith('/') ? file : `/etc/ha.d/${file}` }),
    }),
  LVSSyncDaemonSwap: () => ({
    note: 'LVSSyncDaemonSwap is skipped: there is no equivalent agent. To preserve connections during a failover, start both sync daemons at boot on every node (ipvsadm --start-daemon master, and backup)',
  }),
  'hto-mapfuncs': () => ({ problem: 'hto-mapfuncs is not a resource' }),
};

/** Heartbeat's own scripts, by lowercase name. */
const OWN: ReadonlyMap<string, string> = new Map(
  [...Object.keys(READERS), ...Object.keys(OCF)].map((name) => [name.toLowerCase(), name]),
);

/** Converts a haresources entry. With `systemd`, scripts other than Heartbeat's become systemd units. */
export function convertScript(word: string, systemd: boolean): ScriptResult {
  const [written = '', ...values] = BARE_ADDRESS.test(word) ? ['IPaddr', word] : word.split('::');
  const script = ownScript(written, values);
  // With several arguments a trailing comma may be valid, because the last argument can be text or a list.
  if (word.endsWith(',') && values.length <= 1) {
    const [first = ''] = word.split(/,|::/);
    return { problem: `${first} is followed by a comma; separate resources with spaces only` };
  }
  // Xen's manuals used this script in haresources, often as one renamed copy per node.
  if (/^xendomains[\w.-]*$/i.test(written))
    return {
      problem: `${written} starts and migrates guests without Picket. Remove it from haresources. In the generated cluster.xml, add <vm name="..."/> for each guest in its XENDOMAINS_AUTO directory (by default /etc/xen/auto), after the resources that the guest depends on`,
    };
  if (script !== undefined) {
    const result = readOwn(script, values);
    if (written === script || !('resource' in result)) return result;
    return { ...result, note: `"${written}" is treated as Heartbeat's "${script}" script` };
  }
  if (!/^[\w.@+-]+$/.test(written)) {
    const [name = ''] = written.split(':');
    const own = OWN.get(name.toLowerCase());
    const message = `"${name || '::'}" is neither an address nor a script`;
    return {
      problem: own === undefined ? message : `${message}; use two colons after ${own}, as in ${own}::...`,
    };
  }
  if (values.length > 0) {
    const near = didYouMean(written, OWN.values());
    const hint = near === undefined ? '' : `${near} Otherwise `;
    return {
      problem: `the script ${written} has arguments, which init scripts do not support: ${hint}write a wrapper script that passes them, and use the wrapper here`,
    };
  }
  if (systemd) return resource('systemd', written, { unit: `${written}.service` });
  return resource('script', written, { file: `/etc/init.d/${written}` });
}

/** Whether the word can only be a script, and not the name of a node. */
export function isScript(word: string): boolean {
  return BARE_ADDRESS.test(word) || word.includes('::');
}

/**
 * Finds Heartbeat's own script with that name. Case is ignored only if the entry has arguments or uppercase letters,
 * because an init script has neither. For example, `xinetd` is the init script, not Heartbeat's `Xinetd`.
 */
function ownScript(written: string, values: readonly string[]): string | undefined {
  const name = OWN.get(written.toLowerCase());
  return name === written || values.length > 0 || written !== written.toLowerCase() ? name : undefined;
}

function readOwn(script: string, values: readonly string[]): ScriptResult {
  const given = values.slice(0, values.findLastIndex((value) => value !== '') + 1);
  const ocf = Object.hasOwn(OCF, script) ? OCF[script] : undefined;
  if (ocf !== undefined) return readOcf(script, given, ocf);
  // An IPv6 address may end with the separator.
  const read = READERS[script];
  return read === undefined ? { problem: `${script} is unknown` } : read(read === readIp ? values : given);
}

function readOcf(
  script: string,
  values: readonly string[],
  { parameters, required }: { readonly parameters: readonly string[]; readonly required: number },
): ScriptResult {
  if (values.length < required || values.length > parameters.length) {
    const usage = parameters.map((name, index) => (index < required ? name : `[${name}]`)).join('::');
    return { problem: `${script} expects ${usage}` };
  }
  const named = values.flatMap((value, index) =>
    value === '' ? [] : [[parameters[index] ?? '', value] as const],
  );
  return resource('ocf', script, { agent: script, ...Object.fromEntries(named) });
}

/** `ADDRESS[/BITS[/INTERFACE[:LABEL]][/BROADCAST]]`, for IPv4 and IPv6. */
function readIp(values: readonly string[]): ScriptResult {
  // An IPv6 address may contain the separator.
  const value = values.join('::');
  const [text = '', mask, third, fourth] = value.split('/');
  if (text === '') return { problem: 'IPaddr expects address[/netmask[/interface[:label]][/broadcast]]' };
  const ip = canonicalIp(text);
  if (ip === undefined) return { problem: `"${text}" is not an IP address; host names are not resolved` };
  const bits = mask === undefined || mask === '' ? undefined : prefixLength(mask, ip.includes(':'));
  if (bits === null) return { problem: `"${mask}" is not a valid netmask for ${ip}` };
  const name = ip.replaceAll(':', '-').replace(/^-+/, '');
  const isNic = third !== undefined && third !== '' && !/^\d/.test(third);
  const broadcast = (isNic ? fourth : third) || undefined;
  const [nic, label] = (isNic ? third : '').split(':');
  if (broadcast === undefined && !label)
    return resource('ip', name, {
      address: bits === undefined ? ip : `${ip}/${bits}`,
      ...(nic ? { prefer_interface: nic } : {}),
    });
  return resource('ocf', `ip-${name}`, {
    agent: 'IPaddr2',
    ip,
    ...(bits === undefined ? {} : { cidr_netmask: bits }),
    ...(nic ? { nic } : {}),
    ...(label ? { iflabel: label } : {}),
    ...(broadcast === undefined ? {} : { broadcast }),
  });
}

/** Converts `24` or `255.255.255.0` to `24`. Returns null for an invalid mask. */
function prefixLength(mask: string, isIpv6: boolean): string | null {
  if (/^\d{1,3}$/.test(mask)) return Number(mask) <= (isIpv6 ? 128 : 32) ? mask : null;
  if (isIpv6 || canonicalIp(mask) === undefined) return null;
  const bits = ipv4Bits(mask);
  return /^1*0*$/.test(bits) ? String(bits.lastIndexOf('1') + 1) : null;
}

/** Sets force_unmount, because Filesystem always killed the processes using the file system when it stopped. */
function readFilesystem([device, mountpoint, fstype, options]: readonly string[]): ScriptResult {
  if (!device || !mountpoint) return { problem: 'Filesystem expects device::directory[::fstype[::options]]' };
  const name = mountpoint.replace(/^\//, '').replaceAll(/[^\w.-]+/g, '-') || 'root';
  const rest = { ...(options ? { options } : {}), force_unmount: '1' };
  const kind = fstype ? { fstype } : {};
  if (fstype === 'gfs2' || fstype === 'ocfs2')
    return resource('clusterfs', name, { device, mountpoint, ...kind, ...rest });
  const server = /^(?:\/\/(?<share>[^/]+)\/|(?<host>[^/:]+|\[[^\]]+\]):)(?<path>.+)$/.exec(device)?.groups;
  if (server !== undefined && (fstype === undefined || /^(nfs4?|cifs)$/.test(fstype))) {
    const isShare = server['share'] !== undefined;
    const host = server['share'] ?? server['host'] ?? '';
    const type = fstype || (isShare ? 'cifs' : 'nfs');
    return resource('netfs', name, { host, export: server['path'] ?? '', mountpoint, fstype: type, ...rest });
  }
  const isBind = fstype === 'none' || /(^|,)r?bind(,|$)/.test(options ?? '');
  if (isBind || !/^(\/|-[LU]|LABEL=|UUID=)/.test(device)) {
    const attributes = { agent: 'Filesystem', device, directory: mountpoint, fstype: fstype || 'auto' };
    return resource('ocf', `fs-${name}`, options ? { ...attributes, options } : attributes);
  }
  return resource('fs', name, { device, mountpoint, ...kind, ...rest });
}

function resource(
  type: ScriptResource['type'],
  name: string,
  attributes: Readonly<Record<string, string>>,
): ScriptResult {
  const safe = name.replaceAll(/[^\w.@+-]+/g, '-').replace(/^[^\w]+/, '') || type;
  return { resource: { type, name: safe.slice(0, 56), attributes } };
}
