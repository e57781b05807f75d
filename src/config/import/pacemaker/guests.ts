/** Converts the agents VirtualDomain and Xen to `<vm>`. */
import { type Conversion, type Converted, noteIgnored } from './conversion.ts';
import { Refusal } from './document.ts';
import { seconds } from './operations.ts';
import { isOcf, type Primitive, runsEverywhere } from './resources.ts';
import { isTrue } from './values.ts';

/** Both agents destroy a guest this long before the stop would time out. */
const DESTROY_MARGIN_MS = 5_000;

export function definitionFileOf(primitive: Primitive): string | undefined {
  return isOcf(primitive, 'VirtualDomain', 'Xen')
    ? (primitive.parameters.get('config') ?? primitive.parameters.get('xmfile'))
    : undefined;
}

export function migratesLive({ meta }: Primitive): boolean {
  return isTrue(meta.get('allow-migrate'));
}

/** Throws Refusal. */
export function convertGuest(conversion: Conversion): Converted {
  const { primitive, operations, cluster } = conversion;
  const { element, parameters } = primitive;
  const isXen = isOcf(primitive, 'Xen');
  const {
    config,
    xmfile,
    name: given,
    hypervisor,
    migration_transport: transport = isXen ? 'ssh' : 'tls',
    migration_network_suffix: suffix,
    migration_speed: speed,
    monitor_scripts: scripts,
    shutdown_timeout: shutdown,
    snapshot,
    ...rest
  } = Object.fromEntries(parameters);
  if (runsEverywhere(primitive))
    throw new Refusal(element, 'a guest cannot be cloned. Define one guest for each node');
  if (hypervisor !== undefined && !/^(?:qemu|xen)(?:\+unix)?:\/\/(?:\/|$)/.test(hypervisor))
    throw new Refusal(element, 'Picket manages only KVM and Xen guests in the local libvirt');
  noteIgnored(conversion, rest);
  if (isXen)
    cluster.report.note(
      element,
      'the guest must be shut down for the switch, because libvirt cannot manage a guest that xl has started (docs/xen.md)',
    );
  const timeoutOf = (name: string): number | undefined =>
    operations.find((one) => one.name === name)?.timeout;
  const [stop, migration] = [timeoutOf('stop'), timeoutOf('migrate_to')];
  const live = {
    migrate_transport: transport === 'ssh' ? undefined : transport,
    migration_mapping:
      suffix &&
      cluster.nodes.map(({ name }) => `${name}:${name.replace(/(?=\.|$)/, () => suffix)}`).join(','),
    migrate_bandwidth: Number(speed) > 0 ? speed : undefined,
    migrate_timeout: migration ? seconds(migration) : undefined,
  };
  const attributes = {
    // VirtualDomain has no such parameter.
    name: (isXen ? given : undefined) ?? nameOf(conversion, config ?? xmfile),
    xmlfile: config ?? xmfile,
    hypervisor: isXen || hypervisor?.startsWith('xen') ? 'xen' : undefined,
    hypervisor_uri: /^(?:qemu:\/\/\/system|xen:\/\/\/?)$/.test(hypervisor ?? '') ? undefined : hypervisor,
    ...(migratesLive(primitive) ? live : { migrate: 'never' }),
    shutdown_timeout:
      shutdown ?? (stop && stop > DESTROY_MARGIN_MS ? seconds(stop - DESTROY_MARGIN_MS) : undefined),
    snapshot,
    status_program: scripts?.trim().split(/\s+/).join(' && ') || undefined,
  };
  return ['vm', attributes, ['start', 'monitor']];
}

function nameOf({ primitive, cluster, definitions }: Conversion, file: string | undefined): string {
  const text = definitions.get(file ?? '')?.replaceAll(/<!--.*?(?:-->|$)/gs, '');
  const [, inXml, inXl] = /<name>([^<]+)<\/name>|^name *= *["']([^"'\n]+)/m.exec(text ?? '') ?? [];
  const found = inXml?.trim() ?? inXl;
  if (found !== undefined) return found;
  const base = file?.replace(/^.*\//, '').replace(/\.xml$/, '');
  const guess = (!isOcf(primitive, 'Xen') && base) || primitive.id;
  cluster.report.note(
    primitive.element,
    `the guest's definition could not be read, so its name is assumed to be ${guess}. Verify that with virsh list`,
  );
  return guess;
}
