/** A backup has no console passwords, so a restored console must not be reachable by other users without one. */
import {
  element,
  rewritten,
  withoutAttributes,
  withoutChildren,
} from '#src/admin/storage/copies/definition.ts';
import type { Node } from '#src/admin/storage/node.ts';
import { find, textAt, type XmlNode } from '#src/base/xml/tree.ts';

const LOOPBACK = '127.0.0.1';
const TCP_ATTRIBUTES = ['listen', 'port', 'tlsPort', 'websocket', 'autoport', 'defaultMode'];

/**
 * `guarded` has the types of the consoles that keep the password of the present guest. Without such a guest (`isNew`),
 * even a console on the loopback address may have lost a password.
 */
export async function withLocalConsoles(
  nodes: readonly Node[],
  domain: XmlNode,
  guarded: readonly string[],
  isNew = false,
): Promise<{ readonly domain: XmlNode; readonly warnings: readonly string[] }> {
  const settings = (await Promise.all(nodes.map((node) => node.text('/etc/libvirt/qemu.conf')))).join('\n');
  const warnings: string[] = [];
  function confined(graphics: XmlNode): XmlNode {
    const { type = '', passwd } = graphics.attributes;
    if (!['vnc', 'spice', 'rdp'].includes(type) || passwd !== undefined || guarded.includes(type))
      return graphics;
    const defaults = [...settings.matchAll(new RegExp(`^\\s*${type}_listen\\s*=\\s*["'](.*?)["']`, 'gm'))];
    const hasSocket = type !== 'rdp' && domain.attributes['type'] !== 'xen';
    const mayBeLocal = !hasSocket || !isNew;
    const exposed = addressesOf(graphics, [...defaults.map(([, address = '']) => address), LOOPBACK]).find(
      (address) => !mayBeLocal || !/^(127\.[\d.]+|::1|localhost)$/.test(address),
    );
    if (exposed === undefined) return graphics;
    warnings.push(
      `The ${type.toUpperCase()} console listens on ${hasSocket ? 'a socket file' : LOOPBACK} instead of ${exposed}, because its password was not saved. To change that, set passwd and the address in <graphics> with virsh edit ${textAt(domain, 'name')}.`,
    );
    const { attributes } = withoutAttributes(graphics, (name) =>
      hasSocket ? TCP_ATTRIBUTES.includes(name) : name === 'listen',
    );
    const listen = element('listen', hasSocket ? { type: 'socket' } : { type: 'address', address: LOOPBACK });
    return {
      ...graphics,
      attributes,
      children: [listen, ...withoutChildren(graphics, ['listen', 'channel']).children],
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
