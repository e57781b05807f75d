/** Converts the agents VirtualDomain and Xen, and copies of VirtualDomain, to `<vm>`. */
import { type Conversion, type Converted, noteIgnored } from './conversion.ts';
import { Refusal } from './document.ts';
import { seconds } from './operations.ts';
import { isOcf, type Primitive, runsEverywhere } from './resources.ts';
import { isTrue } from './values.ts';

/** Both agents destroy a guest this long before the stop would time out. */
const DESTROY_MARGIN_MS = 5_000;

/** The parameters of VirtualDomain, and the one that SEAPATH's copy adds. */
const OF_VIRTUAL_DOMAIN =
  /^(?:config|hypervisor|force_stop|migration_(?:transport|user|downtime|speed|network_suffix)|migrate(?:uri|port|_options)|remoteuri|monitor_scripts|(?:auto|un)set_utilization_\w+|(?:save|sync)_config_on_stop|snapshot|backingfile|stateless|copyindirs|shutdown_mode|start_resources|seapath)$/;
/** Parameters that make no difference, as `name=value`. */
const WITHOUT_EFFECT =
  /^(?:(?:auto|un)set_utilization_\w+=.*|migration_user=root|migration_downtime=0|(?:force_stop|stateless|start_resources|(?:save|sync)_config_on_stop)=(?:false|no|0))$/i;

/** Another provider's VirtualDomain is treated as a guest only if it has no parameter of its own. */
export function isGuest(primitive: Primitive): boolean {
  const { agent, parameters } = primitive;
  if (isOcf(primitive, 'VirtualDomain', 'Xen')) return true;
  return (
    agent.class === 'ocf' &&
    agent.type === 'VirtualDomain' &&
    parameters.has('config') &&
    [...parameters.keys()].every((name) => OF_VIRTUAL_DOMAIN.test(name))
  );
}

export function definitionFileOf(primitive: Primitive): string | undefined {
  return isGuest(primitive)
    ? (primitive.parameters.get('config') ?? primitive.parameters.get('xmfile'))
    : undefined;
}

export function migratesLive({ meta }: Primitive): boolean {
  return isTrue(meta.get('allow-migrate'));
}

/** Whether Pacemaker migrates the resource live through its agent, which Picket does only for `<vm>`. */
export function losesMigration(primitive: Primitive, type: string | undefined): boolean {
  return type === 'ocf' && !runsEverywhere(primitive) && migratesLive(primitive);
}

/** Throws Refusal. */
export function convertGuest(conversion: Conversion): Converted {
  const { primitive, operations, cluster } = conversion;
  const { id, element, agent, parameters } = primitive;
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
    seapath,
    ...rest
  } = Object.fromEntries(parameters);
  if (runsEverywhere(primitive))
    throw new Refusal(element, 'a guest cannot be cloned. Define one guest for each node');
  if (hypervisor !== undefined && !/^(?:qemu|xen)(?:\+unix)?:\/\/(?:\/|$)/.test(hypervisor))
    throw new Refusal(element, 'Picket manages only KVM and Xen guests in the local libvirt');
  noteIgnored(
    conversion,
    Object.fromEntries(Object.entries(rest).filter((pair) => !WITHOUT_EFFECT.test(pair.join('=')))),
  );
  if (isTrue(seapath))
    cluster.report.note(
      element,
      "Picket does not read the guest's definition from Ceph. Before the switch, update its config file on every node with: rbd image-meta get system_NAME xml > FILE",
      { impact: 'behavior', resources: [id] },
    );
  else if (seapath === undefined && !isOcf(primitive, agent.type))
    cluster.report.note(
      element,
      `converted to <vm>, so ocf:${agent.provider}:${agent.type} no longer runs. Verify that the guest needs nothing that this agent adds to the standard one`,
      { impact: 'behavior', resources: [id] },
    );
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
  const fromFile = !isOcf(primitive, 'Xen') && base;
  cluster.report.note(
    primitive.element,
    `the guest's definition could not be read, so its name is taken from ${fromFile ? 'the name of that file' : 'this ID'}. Verify that with virsh list`,
  );
  return fromFile || primitive.id;
}
