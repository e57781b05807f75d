/**
 * Maps STONITH plugins and their parameters to the equivalent fence agents. The parameter order is that of
 * `stonith -t PLUGIN -n` (cluster-glue).
 */

export interface ConvertedDevice {
  readonly agent: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** The password. It is written to a separate file that the agent reads. */
  readonly password?: string;
  /** The SNMP community, a secret that the agent accepts only as an attribute. */
  readonly community?: string;
}

export interface Plugin {
  readonly kind: 'converted';
  /** The prefix for the names of the plugin's devices. */
  readonly short: string;
  readonly parameters: readonly string[];
  /** The number of required parameters. */
  readonly required: number;
  /**
   * The nodes that a device controls. With `first`, these are the hosts listed in its first parameter. With `all`, the
   * device is a power switch that controls every node, each through its own outlet.
   */
  readonly switches: 'first' | 'all';
  /** Whether outlets are identified by name or only by number. */
  readonly outlets?: 'names' | 'numbers';
  /** Converts the parameters. Returns undefined if a value has no equivalent. */
  convert(values: Readonly<Record<string, string | undefined>>): ConvertedDevice | undefined;
}

export type KnownPlugin =
  | Plugin
  /** The plugin relies on an operator, like `picket confirm-down`. */
  | { readonly kind: 'operator' }
  /** The plugin may report that a node is off while it is still running. */
  | { readonly kind: 'unsafe'; readonly why: string }
  /** The fence device must be added manually. */
  | { readonly kind: 'by-hand'; readonly write: string };

/** IPMI 1.5, the default protocol of these plugins. */
const OLD_IPMI = { lanplus: '0' } as const;
const IPMI_LEVELS: Readonly<Record<string, string>> = { operator: 'operator', admin: 'administrator' };

const PLUGINS: Readonly<Record<string, KnownPlugin>> = {
  'external/ipmi': {
    kind: 'converted',
    short: 'ipmi',
    switches: 'first',
    required: 4,
    parameters: ['hostname', 'ipaddr', 'userid', 'passwd', 'interface'],
    convert: ({ ipaddr = '', userid = '', passwd = '', interface: wire = 'lan' }) =>
      wire === 'lan' || wire === 'lanplus'
        ? login('fence_ipmi', ipaddr, userid, passwd, wire === 'lan' ? OLD_IPMI : {})
        : undefined,
  },
  ipmilan: {
    kind: 'converted',
    short: 'ipmi',
    switches: 'first',
    required: 7,
    parameters: ['hostname', 'ipaddr', 'port', 'auth', 'priv', 'login', 'password', 'reset_method'],
    convert: ({ ipaddr = '', port = '623', auth = '', priv = '', login: user = '', password = '' }) => {
      const method = { none: 'none', md2: 'md2', md5: 'md5', straight: 'password' }[auth];
      const level = IPMI_LEVELS[priv];
      if (method === undefined || level === undefined) return undefined;
      const ipport: Readonly<Record<string, string>> = port === '623' ? {} : { ipport: port };
      return login('fence_ipmi', ipaddr, user, password, {
        ...OLD_IPMI,
        ...ipport,
        auth: method,
        privlvl: level,
      });
    },
  },
  'external/riloe': {
    kind: 'converted',
    short: 'ilo',
    switches: 'first',
    required: 4,
    parameters: [
      ...['hostlist', 'ilo_hostname', 'ilo_user', 'ilo_password', 'ilo_can_reset', 'ilo_protocol'],
      ...['ilo_powerdown_method', 'ilo_proxyhost', 'ilo_proxyport'],
    ],
    convert: (values) =>
      values['ilo_proxyhost'] === undefined
        ? login(
            'fence_ilo',
            values['ilo_hostname'] ?? '',
            values['ilo_user'] ?? '',
            values['ilo_password'] ?? '',
          )
        : undefined,
  },
  'external/ibmrsa': {
    kind: 'converted',
    short: 'rsa',
    switches: 'first',
    required: 4,
    parameters: ['hostname', 'ipaddr', 'userid', 'passwd', 'type'],
    convert: ({ ipaddr = '', userid = '', passwd = '', type = 'ibm' }) =>
      type === 'ibm' ? login('fence_rsa', ipaddr, userid, passwd) : undefined,
  },
  'external/ibmrsa-telnet': {
    kind: 'converted',
    short: 'rsa',
    switches: 'first',
    required: 4,
    parameters: ['nodename', 'ip_address', 'username', 'password'],
    convert: ({ ip_address: ip = '', username = '', password = '' }) =>
      login('fence_rsa', ip, username, password),
  },
  apcmaster: {
    kind: 'converted',
    short: 'pdu',
    switches: 'all',
    outlets: 'numbers',
    required: 3,
    parameters: ['ipaddr', 'login', 'password'],
    convert: ({ ipaddr = '', login: user = '', password = '' }) => login('fence_apc', ipaddr, user, password),
  },
  apcmastersnmp: {
    kind: 'converted',
    short: 'pdu',
    switches: 'all',
    outlets: 'names',
    required: 3,
    parameters: ['ipaddr', 'port', 'community'],
    convert: ({ ipaddr = '', port = '161', community = '' }) => {
      const ipport: Readonly<Record<string, string>> = port === '161' ? {} : { ipport: port };
      return { agent: 'fence_apc_snmp', attributes: { ipaddr, ...ipport }, community };
    },
  },
  'external/rackpdu': {
    kind: 'converted',
    short: 'pdu',
    switches: 'first',
    outlets: 'names',
    required: 3,
    parameters: ['hostlist', 'pduip', 'community'],
    convert: ({ pduip = '', community = '' }) => {
      return { agent: 'fence_apc_snmp', attributes: { ipaddr: pduip }, community };
    },
  },
  wti_nps: {
    kind: 'converted',
    short: 'pdu',
    switches: 'all',
    outlets: 'names',
    required: 2,
    parameters: ['ipaddr', 'password'],
    convert: ({ ipaddr = '', password = '' }) => ({
      agent: 'fence_wti',
      attributes: { ipaddr },
      password,
    }),
  },
  meatware: { kind: 'operator' },
  null: { kind: 'unsafe', why: 'it does nothing and reports success' },
  ssh: { kind: 'unsafe', why: 'it relies on the lost node to power itself off, which a hung node cannot do' },
  'external/ssh': {
    kind: 'unsafe',
    why: 'it relies on the lost node to power itself off, which a hung node cannot do',
  },
  suicide: { kind: 'unsafe', why: 'the other nodes cannot verify that it worked' },
  'external/kdumpcheck': {
    kind: 'unsafe',
    why: 'a node that is writing a dump is not off; add a second method with agent="fence_kdump"',
  },
  'external/libvirt': manual(
    'fence_virsh',
    'ipaddr="HYPERVISOR" login="root" identity_file="..." port="DOMAIN"',
  ),
  'external/drac5': manual('fence_drac5', 'ipaddr="..." login="..." secure="1" identity_file="..."'),
  'external/dracmc-telnet': manual('fence_drac5', 'ipaddr="..." login="..." module_name="SERVER"'),
  drac3: manual('fence_drac', 'ipaddr="..." login="..." passwd_script="..."'),
  'external/vcenter': manual('fence_vmware_soap', 'ipaddr="..." login="..." ssl="1" port="GUEST"'),
  'external/vmware': manual('fence_vmware_soap', 'ipaddr="..." login="..." ssl="1" port="GUEST"'),
  ibmhmc: manual('fence_lpar', 'ipaddr="..." login="..." managed="SYSTEM" port="PARTITION"'),
  'external/hmchttp': manual('fence_lpar', 'ipaddr="..." login="..." managed="SYSTEM" port="PARTITION"'),
  bladehpi: manual('fence_bladecenter', 'ipaddr="..." login="..." port="BLADE"'),
  wti_mpc: manual('fence_wti', 'ipaddr="..." passwd_script="..." port="OUTLET"'),
  rcd_serial: manual('fence_rcd_serial', 'serial_port="/dev/ttyS0"'),
  'external/xen0': manual('fence_virsh', 'ipaddr="DOM0" login="root" identity_file="..." port="DOMAIN"'),
  'external/xen0-ha': manual('fence_virsh', 'ipaddr="DOM0" login="root" identity_file="..." port="DOMAIN"'),
};

/** Plugins for which there is no fence agent. */
const WITHOUT_AGENT = [
  ...['apcsmart', 'baytech', 'cyclades', 'nw_rpc100s', 'rps10'],
  ...['external/nut', 'external/hetzner', 'external/ippower9258'],
];

/** Returns undefined for an unknown plugin. */
export function findPlugin(name: string): KnownPlugin | undefined {
  if (Object.hasOwn(PLUGINS, name)) return PLUGINS[name];
  if (!WITHOUT_AGENT.includes(name)) return undefined;
  return {
    kind: 'by-hand',
    write:
      'a <fencedevice> of your choice (no equivalent agent is known; list the agents with ls /usr/sbin/fence_*)',
  };
}

export const PLUGIN_NAMES: readonly string[] = [...Object.keys(PLUGINS), ...WITHOUT_AGENT];

function login(
  agent: string,
  ipaddr: string,
  user: string,
  password: string,
  more: Readonly<Record<string, string>> = {},
): ConvertedDevice {
  return { agent, attributes: { ipaddr, login: user, ...more }, password };
}

function manual(agent: string, attributes: string): KnownPlugin {
  return { kind: 'by-hand', write: `<fencedevice name="..." agent="${agent}" ${attributes}/>` };
}
