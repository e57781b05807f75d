/** Gives a restored guest a new generation ID, and a clone everything that must differ from its original. */
import {
  derivedUuid,
  element,
  rewritten,
  withChild,
  withoutAttributes,
  withoutChildren,
} from '#src/apps/storage/copies/definition.ts';
import { find, type XmlNode } from '#src/config/xml/tree.ts';

/** Windows detects from this ID that its disks have gone back in time. `seed` identifies the restore. */
export function withNewGeneration(domain: XmlNode, seed: readonly unknown[]): XmlNode {
  return rewritten(domain, ['genid'], () => element('genid', {}, derivedUuid([seed, 'genid'])));
}

export function cloned(
  domain: XmlNode,
  name: string,
  seed: readonly unknown[],
  isConnected: boolean,
): XmlNode {
  const uuid = derivedUuid([seed, 'uuid']);
  const interfaces = find(domain, 'devices', 'interface');
  const changes: readonly (readonly [string, (found: XmlNode) => XmlNode | undefined])[] = [
    ['hwuuid', () => undefined],
    // libvirt requires the UUID in the SMBIOS data to be that of the domain.
    [
      'sysinfo/system/entry',
      (entry) => (entry.attributes['name'] === 'uuid' ? { ...entry, text: uuid } : entry),
    ],
    // Without a path, the guest gets the file that is named after it.
    ['os/nvram', (nvram) => element('nvram', withoutAttributes(nvram, (key) => key === 'type').attributes)],
    [
      'devices/interface',
      (card) => clonedCard(card, derivedUuid([seed, interfaces.indexOf(card)]), isConnected),
    ],
    ['devices/graphics', withAutomaticPorts],
    ['devices/vsock/cid', () => element('cid', { auto: 'yes' })],
  ];
  const renamed = withChild(withChild(domain, element('name', {}, name)), element('uuid', {}, uuid));
  return changes.reduce((result, [path, change]) => rewritten(result, path.split('/'), change), renamed);
}

/** The name of the tap device and the ID of a switch port must be unique too. */
function clonedCard(card: XmlNode, digits: string, isConnected: boolean): XmlNode {
  const address = `52:54:00:${digits.slice(0, 6).match(/../g)?.join(':')}`;
  const own = rewritten(withoutChildren(card, ['target']), ['virtualport', 'parameters'], (parameters) =>
    withoutAttributes(parameters, (key) => key === 'interfaceid' || key === 'instanceid'),
  );
  const renumbered = withChild(own, element('mac', { address }));
  return isConnected ? renumbered : withChild(renumbered, element('link', { state: 'down' }));
}

function withAutomaticPorts(graphics: XmlNode): XmlNode {
  if (graphics.attributes['port'] === undefined && graphics.attributes['tlsPort'] === undefined)
    return graphics;
  const { attributes } = withoutAttributes(graphics, (key) => ['port', 'tlsPort', 'websocket'].includes(key));
  return { ...graphics, attributes: { ...attributes, autoport: 'yes' } };
}
