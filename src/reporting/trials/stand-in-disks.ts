/** Gives a stand-in empty disks on its guest's controllers, and lists the network images that are opened separately. */
import { descendants, find, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import { SCRATCH } from '#src/libvirt/stand-in-name.ts';
import type { Provided } from '#src/preflight/provided.ts';
import { isHostPath } from '#src/preflight/provided.ts';
import {
  attributesOf,
  COMMON,
  type Coverage,
  checked,
  childrenOf,
  each,
  element,
  irrelevant,
  isType,
  only,
  type Rule,
  type Rules,
  untested,
} from './stand-in-rules.ts';

export interface NetworkImage {
  /** The name of the disk in the guest: `vda`. */
  readonly target: string;
  /** The `<source>`, including its credentials. */
  readonly source: XmlNode;
}

/**
 * A second client is harmless with these protocols. An iSCSI login under the guest's initiator name could replace its
 * session, and libvirt changes the owner of a Gluster image.
 */
const PROTOCOLS = ['rbd', 'nbd'];

const AUTH = only('username', { secret: only('type uuid usage') });

const CONNECTION: Rules = {
  host: only('name port transport socket'),
  config: only('file'),
  snapshot: only('name'),
  auth: AUTH,
  reconnect: irrelevant,
};

const DISK: Rules = {
  ...COMMON,
  target: only('dev bus'),
  // The rule for <source> includes <auth>.
  ...each(
    'driver auth mirror readonly shareable serial wwn vendor product iotune geometry blockio',
    irrelevant,
  ),
};

/**
 * All disks share one empty file, and all CD drives another. A shareable disk takes no exclusive lock or lease.
 * The rule appends to `images`.
 */
export function diskRule(provided: Provided, images: NetworkImage[]): Rule {
  /** `image` is the disk itself, or one of its backing stores. */
  function imageRules(disk: XmlNode, image: XmlNode): Rules {
    const { target, device, readonly } = diskOf(disk);
    // A standby must not open a local image, because libvirt would lock it and change its owner.
    const encryption = untested(`the passphrase of disk ${target}`);
    const shared = { encryption, ...each('seclabel slices', irrelevant) };
    const source: Rule = (node, coverage) => {
      if (isType(image, 'file', 'block', 'volume', undefined) && node.attributes['mode'] !== 'direct')
        return checked(shared)(node, coverage);
      if (!isType(image, 'network') || !mayOpen(node, provided))
        return { untested: `the source of disk ${target}` };
      const kept = only('protocol name tls tlsHostname', { ...shared, ...CONNECTION })(node, coverage);
      const auth = find(kept, 'auth').length > 0 ? [] : find(image, 'auth').map((one) => AUTH(one, coverage));
      images.push({ target, source: { ...kept, children: [...kept.children, ...auth] } });
      if (image === disk && !readonly && device !== 'cdrom') coverage.omitted.add('writing to network disks');
      return 'checked';
    };
    return {
      source,
      encryption,
      format: irrelevant,
      backingStore: (node, coverage) => checked(imageRules(disk, node))(node, coverage),
    };
  }

  return (node, coverage) => {
    const { device = 'disk', model } = node.attributes;
    const [driver] = find(node, 'driver');
    const isDisk = device === 'disk' || device === 'lun';
    const io = driver?.attributes['io'];
    reportLimits(node, coverage);
    return element('disk', { type: 'file', device: isDisk ? 'disk' : device, model }, [
      element('driver', {
        ...attributesOf(driver, 'iothread queues queue_size iommu ats packed'),
        name: 'qemu',
        type: 'raw',
        // tmpfs lacks O_DIRECT, which cache=none and io=native require.
        cache: 'writeback',
        io: io === 'native' ? undefined : io,
      }),
      ...(device === 'floppy'
        ? []
        : [element('source', { file: `${SCRATCH}/${isDisk ? 'disk' : 'medium.iso'}` })]),
      element(isDisk ? 'shareable' : 'readonly'),
      ...childrenOf(node, { ...DISK, ...imageRules(node, node) }, coverage),
    ]);
  };
}

function mayOpen(source: XmlNode, provided: Provided): boolean {
  const paths = source.children.flatMap(({ attributes }) => attributes['socket'] ?? attributes['file'] ?? []);
  return (
    PROTOCOLS.includes(source.attributes['protocol'] ?? '') &&
    provided !== 'anything' &&
    paths.every((path) => isHostPath(path, provided))
  );
}

/** The direct check of a backing chain (backing-files.ts) follows only local paths and the headers of qcow2 files. */
function reportLimits(disk: XmlNode, { omitted }: Coverage): void {
  const { target, device } = diskOf(disk);
  if (device === 'lun') omitted.add(`SCSI passthrough of disk ${target}`);
  const stores = descendants(disk, 'backingStore');
  const last = stores.at(-1) ?? disk;
  const format = find(last, last === disk ? 'driver' : 'format')[0]?.attributes['type'] ?? 'raw';
  const isLocal = !isType(disk, 'network') && !stores.some((one) => isType(one, 'network', 'volume'));
  const isFollowed = format === 'raw' || (format === 'qcow2' && isLocal && !isType(last, 'block'));
  const hasSkipped = stores.some(
    (one) => isType(one, 'volume') || (isType(disk, 'network') && isType(one, 'file', 'block')),
  );
  if (!isFollowed || hasSkipped) omitted.add(`any backing files of disk ${target}`);
}
