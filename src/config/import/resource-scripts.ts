/**
 * Converts words of haresources to resources: the scripts of /etc/ha.d/resource.d with their arguments, IP addresses,
 * and the init scripts of the host. The arguments of Heartbeat's own scripts are those that the scripts print as their
 * usage.
 */
import { canonicalIp, ipv4Bits } from '#src/config/address.ts';
import { didYouMean } from '#src/config/suggest.ts';

/** A resource before it gets its final name. */
export interface ScriptResource {
  readonly type: 'drbd' | 'lvm' | 'fs' | 'clusterfs' | 'netfs' | 'ip' | 'script' | 'systemd' | 'ocf';
  /** Wanted name; it gets a number when it is taken. */
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
}

export type ScriptResult =
  | { readonly resource: ScriptResource; readonly note?: string }
  | { readonly problem: string }
  /** The word is left out, for the reason in `note`. */
  | { readonly note: string };

/** Scripts that only hand their arguments to the OCF agent of the same name, with the agent's parameters in order. */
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

/** A word that is a bare IP address, by Heartbeat's own test: it means IPaddr. */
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
    if (!ip || !nic) return { problem: 'SendArp takes: ip-address/interface' };
    return resource('ocf', `SendArp-${ip}`, { agent: 'SendArp', ip, nic });
  },
  Filesystem: readFilesystem,
  LVM: ([group]) =>
    group === undefined
      ? { problem: 'LVM takes: volume-group' }
      : resource('lvm', group.replace(/^\/dev\//, ''), { vg_name: group.replace(/^\/dev\//, '') }),
  drbddisk: ([name]) =>
    name === undefined
      ? {
          problem:
            'drbddisk without a name means all of them; name the one that this service needs: drbddisk::NAME',
        }
      : resource('drbd', name, { resource: name }),
  drbdupper: () => ({
    problem: 'drbdupper (a stacked DRBD resource) has no counterpart; write the resource by hand',
  }),
  WAS: ([value]) => {
    const key = value !== undefined && /^\d+$/.test(value) ? 'port' : 'config';
    return resource('ocf', 'WAS', { agent: 'WAS', ...(value === undefined ? {} : { [key]: value }) });
  },
  OCF: ([agent = '...', instance = '...']) => ({
    problem: `OCF takes its parameters from /etc/ha.d/conf/OCF/${agent}/${instance}; write <ocf agent="${agent}" .../> with them by hand`,
  }),
  ldirectord: ([file]) =>
    resource('ocf', 'ldirectord', {
      agent: 'ldirectord',
      ...(file === undefined ? {} : { configfile: file.startsWith('/') ? file : `/etc/ha.d/${file}` }),
    }),
  LVSSyncDaemonSwap: () => ({
    note: 'LVSSyncDaemonSwap is left out: no agent does its work. To keep connections at a failover, let every node run both sync daemons from its boot on (ipvsadm --start-daemon master, and backup)',
  }),
  // Of Xen, not of Heartbeat: its manuals had it here.
  xendomains: () => ({
    problem:
      'xendomains starts every guest that is linked in /etc/xen/auto. Take the word out of haresources; in the cluster.xml that is written then, put <vm name="..."/> for each guest behind what it stands on',
  }),
  'hto-mapfuncs': () => ({ problem: 'hto-mapfuncs is no resource' }),
};

/** Heartbeat's own scripts, by their names in small letters. */
const OWN: ReadonlyMap<string, string> = new Map(
  [...Object.keys(READERS), ...Object.keys(OCF)].map((name) => [name.toLowerCase(), name]),
);

/** Converts a word of haresources. `systemd`: scripts other than Heartbeat's become systemd units, not init scripts. */
export function convertScript(word: string, systemd: boolean): ScriptResult {
  const [written = '', ...values] = BARE_ADDRESS.test(word) ? ['IPaddr', word] : word.split('::');
  const script = ownScript(written, values);
  // Only without further arguments the comma is a mistake: the last of several is a text or a list.
  if (word.endsWith(',') && values.length <= 1) {
    const [first = ''] = word.split(/,|::/);
    return { problem: `behind ${first} stands a comma: only blanks are between the words of a line` };
  }
  if (script !== undefined) {
    const result = readOwn(script, values);
    if (written === script || !('resource' in result)) return result;
    return { ...result, note: `"${written}" is read as "${script}", Heartbeat's own script` };
  }
  if (!/^[\w.@+-]+$/.test(written)) {
    const [name = ''] = written.split(':');
    const own = OWN.get(name.toLowerCase());
    const message = `"${name || '::'}" is neither an address nor a script`;
    return {
      problem: own === undefined ? message : `${message}: behind ${own} stand two colons, ${own}::...`,
    };
  }
  if (values.length > 0) {
    const near = didYouMean(written, OWN.values());
    const hint = near === undefined ? '' : `${near} Else `;
    return {
      problem: `the script ${written} takes arguments, which an init script can't have: ${hint}write a script of its own that calls it with them, and name that here`,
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
 * Heartbeat's own script of that name. In another letter case it is one if it has arguments, which an init script can't
 * have, or capitals, which none has: `xinetd` is not `Xinetd`.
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
    return { problem: `${script} takes: ${usage}` };
  }
  const named = values.flatMap((value, index) =>
    value === '' ? [] : [[parameters[index] ?? '', value] as const],
  );
  return resource('ocf', script, { agent: script, ...Object.fromEntries(named) });
}

/** `ADDRESS[/BITS[/INTERFACE[:LABEL]][/BROADCAST]]`, for IPv4 and IPv6. */
function readIp(values: readonly string[]): ScriptResult {
  // An IPv6 address may hold the separator.
  const value = values.join('::');
  const [text = '', mask, third, fourth] = value.split('/');
  if (text === '') return { problem: 'IPaddr takes: address[/netmask[/interface[:label]][/broadcast]]' };
  const ip = canonicalIp(text);
  if (ip === undefined) return { problem: `"${text}" is no IP address; names are not looked up` };
  const bits = mask === undefined || mask === '' ? undefined : prefixLength(mask, ip.includes(':'));
  if (bits === null) return { problem: `"${mask}" is no netmask for ${ip}` };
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

/** `24` or `255.255.255.0` as `24`; null for what is neither. */
function prefixLength(mask: string, isIpv6: boolean): string | null {
  if (/^\d{1,3}$/.test(mask)) return Number(mask) <= (isIpv6 ? 128 : 32) ? mask : null;
  if (isIpv6 || canonicalIp(mask) === undefined) return null;
  const bits = ipv4Bits(mask);
  return /^1*0*$/.test(bits) ? String(bits.lastIndexOf('1') + 1) : null;
}

/** Converts Filesystem, which always killed what still used the file system at a stop: hence force_unmount. */
function readFilesystem([device, mountpoint, fstype, options]: readonly string[]): ScriptResult {
  if (!device || !mountpoint) return { problem: 'Filesystem takes: device::directory[::fstype[::options]]' };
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
