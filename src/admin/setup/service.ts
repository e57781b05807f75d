/** The common kinds of services and their cluster.xml definitions, with the resources in start order. */
import { elementLines, type XmlText } from '#src/admin/import/xml-text.ts';

/** The resources of a service. All are optional and can be combined. */
export interface ServiceParts {
  /** The DRBD resource whose device holds the file system. */
  readonly drbd: string | undefined;
  readonly fileSystem: FileSystem | undefined;
  /** The address for clients, with an optional prefix length. */
  readonly address: string | undefined;
  /** A systemd unit name without `.service`. */
  readonly unit: string | undefined;
}

export interface FileSystem {
  readonly device: string;
  readonly mountpoint: string;
  readonly type: string | undefined;
}

export type ServicePart = 'address' | 'fileSystem' | 'unit';

export interface ServiceKind {
  readonly name: string;
  readonly summary: string;
  /** The required part. */
  readonly needs: ServicePart;
  /** Optional parts that most services of this kind have. */
  readonly offers: readonly ServicePart[];
  /** Matches the units that typically provide this kind of service. */
  readonly units: RegExp;
}

const NO_UNIT = /^$/;

export const SERVICE_KINDS: readonly ServiceKind[] = [
  { name: 'address', summary: 'a floating IP address', needs: 'address', offers: [], units: NO_UNIT },
  { name: 'filesystem', summary: 'a file system', needs: 'fileSystem', offers: ['address'], units: NO_UNIT },
  {
    name: 'web',
    summary: 'a web server',
    needs: 'unit',
    offers: ['address', 'fileSystem'],
    units: /^(?:nginx|apache2|httpd|lighttpd|caddy|haproxy|varnish)$/,
  },
  {
    name: 'database',
    summary: 'a database',
    needs: 'unit',
    offers: ['address', 'fileSystem'],
    units:
      /^(?:postgresql@.+|postgresql(?:-\d+)?|mariadb|mysqld?|redis(?:-server)?|valkey(?:-server)?|mongod|slapd)$/,
  },
];

/** The lines of the `<service>` element. */
export function serviceLines(
  name: string,
  parts: ServiceParts,
  domain: string | undefined,
  nodes?: readonly string[],
): readonly string[] {
  const { drbd, fileSystem, address, unit } = parts;
  const children: XmlText[] = [];
  if (drbd !== undefined) children.push({ name: 'drbd', attributes: { name: drbd, resource: drbd } });
  if (fileSystem !== undefined) {
    const { device, mountpoint, type: fstype } = fileSystem;
    // Without force_unmount, a forgotten shell in that directory would prevent the service from moving.
    children.push({ name: 'fs', attributes: { name, device, mountpoint, fstype, force_unmount: 'yes' } });
  }
  if (address !== undefined) children.push({ name: 'ip', attributes: { address } });
  if (unit !== undefined) children.push({ name: 'systemd', attributes: { name: unit } });
  return elementLines({ name: 'service', attributes: { name, domain, nodes: nodes?.join(' ') }, children });
}
