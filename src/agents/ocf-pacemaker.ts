/** Warns about OCF agents and modes that depend on Pacemaker. The lists follow the source of resource-agents 4.12. */
import type { AttributeFinding } from '#src/config/agent.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import type { Attributes } from './attributes.ts';
import { doubtful } from './mapped/attribute-kinds.ts';

interface Dependency {
  /** Matches `provider:agent`. */
  readonly agents: RegExp;
  /** The parameter that selects the affected mode. Without it, every use of the agent is affected. */
  readonly mode?: readonly [parameter: string, isAffected: (value: string) => boolean];
  readonly why: string;
  readonly hint?: string;
}

const PROMOTES = 'it replicates only as a promotable clone, and Picket never promotes an OCF resource';
const USE_DRBD =
  'run one instance on replicated storage instead: picket service add database NAME --drbd RESOURCE';
const SETS_ATTRIBUTES = 'it only reports its result as a node attribute, which Picket does not read';

const DEPENDENCIES: readonly Dependency[] = [
  { agents: /^heartbeat:(?:galera|mariadb|redis|pgsqlms)$/, why: PROMOTES, hint: USE_DRBD },
  {
    agents: /^heartbeat:pgsql$/,
    mode: ['rep_mode', (value) => value !== 'none' && value !== 'slave'],
    why: PROMOTES,
    hint: USE_DRBD,
  },
  { agents: /^heartbeat:mysql$/, mode: ['replication_user', () => true], why: PROMOTES, hint: USE_DRBD },
  {
    agents: /^linbit:drbd$/,
    why: 'Picket never promotes an OCF resource, so the device stays Secondary',
    hint: 'use <drbd name="..."/>',
  },
  {
    agents:
      /^(?:(?:heartbeat|pacemaker):Stateful|heartbeat:(?:conntrackd|sg_persist|mpathpersist|rabbitmq-server-ha)|\w+:SAPHana(?:Controller)?)$/,
    why: 'it must run as a promotable clone, and Picket never promotes an OCF resource',
  },
  {
    agents: /^heartbeat:(?:ethmonitor|ovsmonitor)$/,
    why: SETS_ATTRIBUTES,
    hint: 'use <health name="..." carrier="INTERFACE"/>',
  },
  {
    agents: /^(?:heartbeat:(?:pingd|storage-mon|SysInfo)|pacemaker:(?:pingd?|Health\w+|SysInfo))$/,
    why: SETS_ATTRIBUTES,
    hint: 'use a <health> check',
  },
  {
    agents:
      /^(?:heartbeat:(?:ClusterMon|NodeUtilization|azure-events(?:-az)?|(?:lxd|machine)-info|openstack-[\w-]+|rabbitmq-cluster)|pacemaker:(?:ClusterMon|attribute|controld|remote)|\w+:SAPHanaTopology)$/,
    why: 'it calls crm_attribute, attrd_updater or other Pacemaker commands',
  },
  {
    agents: /^heartbeat:SAPInstance$/,
    mode: ['IS_ERS', (value) => parseFlag(value) === true],
    why: 'it calls crm_attribute to make the central services follow the replication server',
  },
];

/** These are warnings, because earlier releases accepted such files. */
export function reviewPacemakerUse(attributes: Attributes): readonly AttributeFinding[] {
  const named = attributes['agent'] === undefined ? 'type' : 'agent';
  const parts = (attributes[named] ?? '').trim().split(':');
  const agent = `${parts.at(-2) ?? attributes['provider'] ?? 'heartbeat'}:${parts.at(-1)}`;
  const found = DEPENDENCIES.find(({ agents }) => agents.test(agent));
  if (found === undefined) return [];
  const { mode, why, hint } = found;
  if (mode === undefined) return [doubtful(named, `the agent ${agent} requires Pacemaker: ${why}`, hint)];
  const [parameter, isAffected] = mode;
  return [parameter, `param_${parameter}`].flatMap((name) => {
    const value = attributes[name]?.trim() ?? '';
    if (value === '' || !isAffected(value)) return [];
    return [doubtful(name, `with ${name}="${value}", the agent ${agent} requires Pacemaker: ${why}`, hint)];
  });
}
