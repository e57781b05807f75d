/** The usual kinds of services, and how each is written into cluster.xml: what starts first stands first. Pure. */
import { elementLines, type XmlText } from '#src/config/import/xml-text.ts';

/** What a service is made of; each part is optional, and any may go together. */
export interface ServiceParts {
  /** A resource of DRBD, whose device holds the file system. */
  readonly drbd: string | undefined;
  readonly fileSystem: FileSystem | undefined;
  /** For clients; with the length of its network or without. */
  readonly address: string | undefined;
  /** Of systemd, without `.service`. */
  readonly unit: string | undefined;
}

export interface FileSystem {
  readonly device: string;
  readonly mountpoint: string;
  readonly type: string | undefined;
}

export type ServicePart = 'address' | 'fileSystem' | 'unit';

export interface ServiceKind {
  readonly word: string;
  readonly summary: string;
  /** The part without which it is none. */
  readonly needs: ServicePart;
  /** Parts that most have beside it. */
  readonly offers: readonly ServicePart[];
  /** Units that are such a service; none for a kind without one. */
  readonly units: RegExp;
}

const NO_UNIT = /^$/;

export const SERVICE_KINDS: readonly ServiceKind[] = [
  { word: 'address', summary: 'an address that moves', needs: 'address', offers: [], units: NO_UNIT },
  { word: 'filesystem', summary: 'a file system', needs: 'fileSystem', offers: ['address'], units: NO_UNIT },
  {
    word: 'web',
    summary: 'a web server',
    needs: 'unit',
    offers: ['address', 'fileSystem'],
    units: /^(?:nginx|apache2|httpd|lighttpd|caddy|haproxy|varnish)$/,
  },
  {
    word: 'database',
    summary: 'a database',
    needs: 'unit',
    offers: ['address', 'fileSystem'],
    // On Debian, postgresql.service is only the sum of its clusters.
    units:
      /^(?:postgresql@.+|postgresql(?:-\d+)?|mariadb|mysqld?|redis(?:-server)?|valkey(?:-server)?|mongod|slapd)$/,
  },
];

/** The lines of its `<service>`. */
export function serviceLines(
  name: string,
  parts: ServiceParts,
  domain: string | undefined,
): readonly string[] {
  const { drbd, fileSystem, address, unit } = parts;
  const part = (element: string, attributes: XmlText['attributes']): XmlText => ({
    name: element,
    ...(attributes && { attributes }),
  });
  const children = [
    drbd === undefined ? undefined : part('drbd', { name: drbd, resource: drbd }),
    fileSystem === undefined
      ? undefined
      : part('fs', {
          name,
          device: fileSystem.device,
          mountpoint: fileSystem.mountpoint,
          fstype: fileSystem.type,
          // Else one forgotten shell in that folder keeps the service from moving.
          force_unmount: 'yes',
        }),
    address === undefined ? undefined : part('ip', { address }),
    unit === undefined ? undefined : part('systemd', { name: unit }),
  ];
  return elementLines({
    name: 'service',
    attributes: { name, domain },
    children: children.filter((child) => child !== undefined),
  });
}
