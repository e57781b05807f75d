/**
 * Reads `drbdadm dump-xml`: DRBD's configuration of a host as drbdadm understands it. Options of `common` are told apart
 * from those of the resources, and with DRBD 9 each connection may have its own. Pure.
 */
import { SaxesParser } from 'saxes';
import { canonicalIp } from '#src/config/address.ts';

export interface DrbdDefinition {
  readonly name: string;
  /** Path of the file that defines it; the usual one when drbdadm does not tell. */
  readonly file: string;
  /** 8 stands for 8.4. A module of that version has the tools speak its own form. */
  readonly version: 8 | 9;
  readonly hosts: readonly DrbdHost[];
  /** Options in force by `section/name`, one map for each connection. */
  readonly connections: readonly DrbdOptions[];
  /** Those of them that the resource or a connection sets itself: `common` does not change them. */
  readonly own: ReadonlySet<string>;
}

export interface DrbdHost {
  /** Names as `uname -n` prints them: none where only the address counts, several for a stacked resource. */
  readonly names: readonly string[];
  readonly ips: readonly string[];
  readonly volumes: readonly DrbdVolume[];
}

export interface DrbdVolume {
  /** 0 for /dev/drbd0. */
  readonly minor: number;
  /** Path of the disk beneath; `none` for a node without one. */
  readonly disk: string;
}

export type DrbdOptions = ReadonlyMap<string, string>;

interface HostDraft {
  readonly names: readonly string[];
  readonly ips: string[];
  readonly volumes: { readonly minor: number; disk: string }[];
}

interface Draft {
  readonly name: string;
  readonly file: string;
  readonly options: Map<string, string>;
  readonly hosts: HostDraft[];
  readonly connections: Map<string, string>[];
}

/** All resources, also those that this host has no part in; undefined for text of another form. Never throws. */
export function parseDefinitions(xml: string): readonly DrbdDefinition[] | undefined {
  const common = new Map<string, string>();
  const found: Draft[] = [];
  const open: string[] = [];
  let section = '';
  let host: HostDraft | undefined;
  let root: string | undefined;
  let broken = false;
  const parser = new SaxesParser();
  parser.on('error', () => {
    broken = true;
  });
  parser.on('opentag', ({ name: tag, attributes }) => {
    root ??= tag;
    const resource = found.at(-1);
    const name = attributes['name'] ?? '';
    switch (tag) {
      case 'resource':
        found.push({ name, file: fileOf(name, attributes), options: new Map(), hosts: [], connections: [] });
        break;
      case 'connection':
        resource?.connections.push(new Map());
        break;
      case 'host':
        host = hostOf(resource, name, open.includes('connection'));
        break;
      case 'device':
        if (/^\d{1,7}$/.test(attributes['minor'] ?? ''))
          host?.volumes.push({ minor: Number(attributes['minor']), disk: '' });
        break;
      case 'section':
        section = name;
        break;
      case 'option': {
        const ofResource = open.includes('connection') ? resource?.connections.at(-1) : resource?.options;
        const options = open.includes('common') ? common : ofResource;
        options?.set(`${section}/${name}`, attributes['value'] ?? '');
        break;
      }
    }
    open.push(tag);
  });
  parser.on('text', (text) => {
    const tag = open.at(-1);
    const volume = host?.volumes.at(-1);
    if (tag === 'disk' && volume !== undefined) volume.disk += text.trim();
    const ip = tag === 'address' ? canonicalIp(text.trim()) : undefined;
    if (ip !== undefined && host?.ips.includes(ip) === false) host.ips.push(ip);
  });
  parser.on('closetag', () => {
    open.pop();
  });
  parser.write(xml.trimStart()).close();
  if (broken || root !== 'config' || found.some(({ name }) => name === '')) return undefined;
  return found.map((draft) => definitionOf(draft, common));
}

/** The host that the element means: a connection names hosts again, as each may have an address for it alone. */
function hostOf(resource: Draft | undefined, name: string, isAgain: boolean): HostDraft | undefined {
  const names = name.split(' ').filter((one) => one !== '');
  if (isAgain) return resource?.hosts.find((one) => names.length > 0 && one.names.join(' ') === name);
  const host: HostDraft = { names, ips: [], volumes: [] };
  resource?.hosts.push(host);
  return host;
}

function fileOf(name: string, attributes: Readonly<Record<string, string>>): string {
  return attributes['conf-file-line']?.replace(/:\d+$/, '') || `/etc/drbd.d/${name}.res`;
}

function definitionOf({ connections, options, ...draft }: Draft, common: DrbdOptions): DrbdDefinition {
  const own = connections.length === 0 ? [new Map<string, string>()] : connections;
  return {
    ...draft,
    version: connections.length === 0 ? 8 : 9,
    connections: own.map((one) => new Map([...common, ...options, ...one])),
    own: new Set([options, ...own].flatMap((one) => [...one.keys()])),
  };
}

/** The value that an option has on all connections, or its values; `fallback` is DRBD's own default. */
export function valuesOf(
  { connections }: DrbdDefinition,
  option: `${string}/${string}`,
  fallback: string,
): readonly string[] {
  return [...new Set(connections.map((options) => options.get(option) ?? fallback))];
}

/** A hint to set the option for all resources, or to change it where this resource overrides it. */
export function setOption(
  { own, file }: Pick<DrbdDefinition, 'own' | 'file'>,
  option: string,
  line: string,
): string {
  const place = own.has(option)
    ? `change it in ${file}`
    : 'put into "common" of /etc/drbd.d/global_common.conf';
  return `${place}: ${line} and run drbdadm adjust all`;
}
