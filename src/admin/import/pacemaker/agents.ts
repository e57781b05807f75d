/** Converts one primitive to a resource of cluster.xml. */
import { canonicalIp } from '#src/base/address.ts';
import type { Leaf } from '../resource-tree.ts';
import type { Conversion, Converted } from './conversion.ts';
import { Refusal } from './document.ts';
import { convertGuest, isGuest, losesMigration } from './guests.ts';
import { actionsOf } from './operations.ts';
import { isOcf, type Primitive, runsEverywhere } from './resources.ts';
import { convertStorage, isDrbd } from './storage.ts';

const BUILT_IN = 'not needed, because Picket manages the lock manager and lvmlockd itself';
const OMITTED: readonly (readonly [agents: RegExp, why: string])[] = [
  [/^(?:controld|lvmlockd|clvmd?)$/, BUILT_IN],
  [/^o2cb$/, "not converted, because OCFS2 cannot use Pacemaker's cluster stack under Picket"],
  [/^ClusterMon$/, 'not converted, because it runs crm_mon. Use picket web and <notify> instead'],
  [
    /^(?:SysInfo|NodeUtilization|Health\w+|storage-mon|attribute)$/,
    'not converted, because it only sets node attributes. Use a <health> script instead',
  ],
];

/** The units and init scripts of the daemons that require Corosync. */
const COROSYNC_SERVICES =
  /(?:^|\/)(?:cman|dlm|(?:lvm2-)?(?:clvmd?|lvmlockd|lvmlocks|lvmlocking)|lvm2-cluster-activation)(?:\.service)?$/;

/** Old configurations have these meta-attributes among their parameters, where agents ignore them. */
const MISPLACED_META = /^(?:target[-_]role|is[-_]managed|allow[-_]migrate|resource[-_]stickiness)$/;

/** Returns undefined for a primitive that Picket does not need. Throws Refusal. */
export function convertPrimitive(conversion: Conversion): Leaf | undefined {
  const { element, agent, clone, meta } = conversion.primitive;
  const parameters = new Map(
    [...conversion.primitive.parameters].filter(([name]) => !MISPLACED_META.test(name)),
  );
  const primitive = { ...conversion.primitive, parameters };
  const why = whyOmitted(agent);
  if (why !== undefined)
    return void conversion.cluster.report.note(element, why, { resources: [primitive.id] });
  if (meta.has('remote-node') || isOcf(primitive, 'remote'))
    throw new Refusal(
      element,
      'Picket has no remote or guest nodes, and cannot manage resources inside a guest. Remove remote-node, and start those resources with the systemd of the guest',
    );
  if (clone?.promotable && !isDrbd(primitive))
    throw new Refusal(
      clone.element,
      'DRBD is the only promotable resource that Picket supports. Run a single instance on a DRBD device instead',
    );
  if (clone?.unique)
    throw new Refusal(
      clone.element,
      'Picket runs at most one instance on a node, and all instances are identical. Replace this globally unique clone',
    );
  if ([...parameters.values()].includes('lrm://'))
    throw new Refusal(element, 'a parameter is stored with cibsecret. Put its value into a copy of the CIB');
  const own = { ...conversion, primitive };
  const converted = isGuest(primitive) ? convertGuest(own) : (convertStorage(own) ?? convertOther(own));
  if (converted === 'omitted') return undefined;
  const [type, attributes, timed = ['start', 'stop', 'monitor']] = converted;
  if (losesMigration(primitive, type))
    conversion.cluster.report.note(
      element,
      'Picket migrates only <vm> live, so every move stops and starts this resource, and its failback is turned off. If it is a libvirt guest, replace it with <vm> (docs/guests.md)',
      { impact: 'restarts', resources: [primitive.id] },
    );
  return { type, name: type, attributes, children: actionsOf(conversion.operations, ...timed) };
}

function whyOmitted(agent: Primitive['agent']): string | undefined {
  if (agent.class === 'ocf') return OMITTED.find(([agents]) => agents.test(agent.type))?.[1];
  return COROSYNC_SERVICES.test(agent.type) ? BUILT_IN : undefined;
}

function convertOther({ primitive, name }: Conversion): Converted {
  const { id, element, agent, parameters } = primitive;
  switch (agent.class) {
    case 'systemd':
    case 'service':
      return ['systemd', { name, unit: agent.type }];
    case 'lsb':
      return [
        'script',
        { name, file: agent.type.startsWith('/') ? agent.type : `/etc/init.d/${agent.type}` },
      ];
    case 'ocf':
      break;
    default:
      throw new Refusal(
        element,
        `Picket has no resource class ${agent.class}. Use an OCF agent, a systemd unit or an init script`,
      );
  }
  const { ip = '', cidr_netmask: prefix, nic, ...rest } = Object.fromEntries(parameters);
  const isPlain =
    Object.keys(rest).length === 0 &&
    /^\d*$/.test(prefix ?? '') &&
    canonicalIp(ip) !== undefined &&
    !nic?.includes(':');
  if (isOcf(primitive, 'IPaddr2', 'IPaddr') && isPlain && !runsEverywhere(primitive))
    return ['ip', { address: prefix ? `${ip}/${prefix}` : ip, prefer_interface: nic }];
  const invalid = [...parameters.keys()].find((key) => !/^[\w.-]+$/.test(key));
  if (invalid !== undefined) throw new Refusal(element, `"${invalid}" is not a valid parameter name`);
  const needsPrefix = /^(?:name|agent|type|provider|class|ref|ocf_instance|param_.*|[^a-z].*|xml.*)$/i;
  const given = [...parameters].map(([key, value]) => [needsPrefix.test(key) ? `param_${key}` : key, value]);
  return [
    'ocf',
    { name, agent: `ocf:${agent.provider}:${agent.type}`, ocf_instance: id, ...Object.fromEntries(given) },
  ];
}
