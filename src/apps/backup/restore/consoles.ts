/** A backup has no console passwords, so a restored console must not be reachable from the network without one. */
import { element, rewritten, withoutChildren } from '#src/apps/storage/copies/definition.ts';
import type { Node } from '#src/apps/storage/node.ts';
import { find, textAt, type XmlNode } from '#src/config/xml/tree.ts';

const LOOPBACK = '127.0.0.1';

/** `guarded` has the types of the consoles that keep the password of the present guest. */
export async function withLocalConsoles(
  nodes: readonly Node[],
  domain: XmlNode,
  guarded: readonly string[],
): Promise<{ readonly domain: XmlNode; readonly warnings: readonly string[] }> {
  const settings = (await Promise.all(nodes.map((node) => node.text('/etc/libvirt/qemu.conf')))).join('\n');
  const warnings: string[] = [];
  function confined(graphics: XmlNode): XmlNode {
    const { type = '', passwd } = graphics.attributes;
    if (!['vnc', 'spice', 'rdp'].includes(type) || passwd !== undefined || guarded.includes(type))
      return graphics;
    const defaults = [...settings.matchAll(new RegExp(`^\\s*${type}_listen\\s*=\\s*["'](.*?)["']`, 'gm'))];
    const exposed = addressesOf(
      graphics,
      defaults.map(([, address = '']) => address),
    ).find((address) => !/^(127\.[\d.]+|::1|localhost)$/.test(address));
    if (exposed === undefined) return graphics;
    warnings.push(
      `The ${type.toUpperCase()} console listens on ${LOOPBACK} instead of ${exposed}, because its password was not saved. To change that, set passwd in <graphics> with virsh edit ${textAt(domain, 'name')} on each node, and then change the address with picket guest edit.`,
    );
    return {
      ...graphics,
      attributes: { ...graphics.attributes, listen: LOOPBACK },
      children: [
        element('listen', { type: 'address', address: LOOPBACK }),
        ...withoutChildren(graphics, ['listen']).children,
      ],
    };
  }
  return { domain: rewritten(domain, ['devices', 'graphics'], confined), warnings };
}

/** A console without an address uses the hosts' `defaults`. */
function addressesOf(graphics: XmlNode, defaults: readonly string[]): readonly string[] {
  const { listen, socket } = graphics.attributes;
  const listeners = find(graphics, 'listen').map(({ attributes }) => attributes);
  if (listeners.length === 0 && socket === undefined) return listen === undefined ? defaults : [listen];
  return listeners.flatMap(({ type, address = listen, network }) => {
    if (type === 'network') return `the network ${network}`;
    return type === 'socket' || type === 'none' ? [] : (address ?? defaults);
  });
}
