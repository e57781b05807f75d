/**
 * Parses a host's DRBD configuration from `drbdadm dump-xml`. Options from `common` are distinguished from those of a
 * resource. With DRBD 9, each connection may also have its own.
 */
import { SaxesParser } from 'saxes';
import { canonicalIp } from '#src/config/address.ts';

export interface DrbdDefinition {
  readonly name: string;
  /** The file that defines the resource, or the conventional path if drbdadm does not report it. */
  readonly file: string;
  /** The resource's `template-file`. Its `common` section replaces the global one. */
  readonly template?: string;
  /** 8 means 8.4. With that kernel module, the tools use the 8.4 output format. */
  readonly version: 8 | 9;
  readonly hosts: readonly DrbdHost[];
  /** Effective options by `section/name`, one map per connection. */
  readonly connections: readonly DrbdOptions[];
  /** Options set by the resource or a connection, which override `common`. */
  readonly own: ReadonlySet<string>;
}

export interface DrbdHost {
  /** Host names as printed by `uname -n`. Empty for a floating peer, and several for a stacked resource. */
  readonly names: readonly string[];
  readonly ips: readonly string[];
  /** The TCP port of the first address. */
  readonly port?: number;
  readonly volumes: readonly DrbdVolume[];
}

export interface DrbdVolume {
  /** 0 for /dev/drbd0. */
  readonly minor: number;
  /** Path of the backing disk; `none` for a diskless node. */
  readonly disk: string;
  readonly hasExternalMetadata?: true;
}

export type DrbdOptions = ReadonlyMap<string, string>;

interface HostDraft {
  readonly names: readonly string[];
  readonly ips: string[];
  port?: number;
  readonly volumes: { readonly minor: number; disk: string; hasExternalMetadata?: true }[];
}

interface Draft {
  readonly name: string;
  readonly file: string;
  template?: string;
  readonly options: Map<string, string>;
  readonly hosts: HostDraft[];
  readonly connections: Map<string, string>[];
}

/**
 * Returns all resources, including those of other hosts, or undefined for an unknown format. Never throws. The dump
 * omits the options of template files, so `templates` provides a separate dump of each one by its path.
 */
export function parseDefinitions(
  xml: string,
  templates: ReadonlyMap<string, string> = new Map(),
): readonly DrbdDefinition[] | undefined {
  const dump = parseDump(xml);
  const defaults = new Map([...templates].map(([file, text]) => [file, parseDump(text)?.common]));
  if ([...defaults.values()].includes(undefined)) return undefined;
  return dump?.found.map((draft) =>
    definitionOf(draft, draft.template === undefined ? dump.common : defaults.get(draft.template)),
  );
}

function parseDump(xml: string): { readonly common: DrbdOptions; readonly found: Draft[] } | undefined {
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
      case 'template':
        if (resource !== undefined) resource.template = attributes['file'] ?? '';
        break;
      case 'connection':
        resource?.connections.push(new Map());
        break;
      case 'host':
        host = hostOf(resource, name, open.includes('connection'));
        break;
      case 'address':
        if (host !== undefined && /^\d{1,5}$/.test(attributes['port'] ?? ''))
          host.port ??= Number(attributes['port']);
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
    if (tag?.endsWith('meta-disk') && volume !== undefined && text.trim() !== 'internal')
      volume.hasExternalMetadata = true;
    const ip = tag === 'address' ? canonicalIp(text.trim()) : undefined;
    if (ip !== undefined && host?.ips.includes(ip) === false) host.ips.push(ip);
  });
  parser.on('closetag', () => {
    open.pop();
  });
  // drbdadm never closes its template element.
  parser.write(xml.trimStart().replaceAll(/(<template file="[^"]*")>(?!\s*<\/template>)/g, '$1/>')).close();
  if (broken || root !== 'config' || found.some(({ name }) => name === '')) return undefined;
  return { common, found };
}

/** Returns the host for an element. A connection lists its hosts again, because it may use its own addresses. */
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

function definitionOf(
  { connections, options, ...draft }: Draft,
  common: DrbdOptions = new Map(),
): DrbdDefinition {
  const own = connections.length === 0 ? [new Map<string, string>()] : connections;
  return {
    ...draft,
    version: connections.length === 0 ? 8 : 9,
    connections: own.map((one) => new Map([...common, ...options, ...one])),
    own: new Set([options, ...own].flatMap((one) => [...one.keys()])),
  };
}

/** Whether the host stores the data. A host with `disk none` only votes in DRBD's quorum, or uses the disks of its peers. */
export function hasCopy({ volumes }: DrbdHost): boolean {
  return volumes.every(({ disk }) => disk !== 'none');
}

/** Returns the distinct values of an option across all connections. `fallback` is DRBD's default. */
export function valuesOf(
  { connections }: DrbdDefinition,
  option: `${string}/${string}`,
  fallback: string,
): readonly string[] {
  return [...new Set(connections.map((options) => options.get(option) ?? fallback))];
}

/** The logical sector size that DRBD 9 is configured to use for its device, or 0. */
export function blockSizeOf(definition: DrbdDefinition): number {
  return Number(valuesOf(definition, 'disk/block-size', '0')[0]) || 0;
}

/** A hint to set the option for all resources, or to change it where this resource overrides it. */
export function setOption(
  {
    own,
    file,
    template = '/etc/drbd.d/global_common.conf',
  }: Pick<DrbdDefinition, 'own' | 'file' | 'template'>,
  option: string,
  line: string,
): string {
  const place = own.has(option) ? `in ${file}, set` : `in the "common" section of ${template}, set`;
  return `${place} ${line} and run drbdadm adjust all`;
}
