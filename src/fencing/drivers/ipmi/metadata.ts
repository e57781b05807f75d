/** The static metadata of the built-in fence_ipmi, in the format of the fence agent API. */

interface Parameter {
  readonly name: string;
  /** The name in old configuration files. */
  readonly old?: string;
  readonly required?: true;
  readonly type: 'string' | 'boolean' | 'integer' | 'select';
  readonly options?: readonly string[];
  readonly fallback?: string;
  readonly text: string;
}

const PARAMETERS: readonly Parameter[] = [
  { name: 'ip', old: 'ipaddr', required: true, type: 'string', text: 'Address of the BMC' },
  { name: 'ipport', type: 'integer', fallback: '623', text: 'UDP port of the BMC' },
  { name: 'username', old: 'login', type: 'string', text: 'BMC user name' },
  { name: 'password', old: 'passwd', type: 'string', text: 'BMC password' },
  {
    name: 'password_script',
    old: 'passwd_script',
    type: 'string',
    text: 'Command that prints the password',
  },
  {
    name: 'lanplus',
    type: 'boolean',
    fallback: '1',
    text: 'Use IPMI 2.0 (1) or IPMI 1.5 (0); if unset, IPMI 1.5 is used only for BMCs without IPMI 2.0',
  },
  {
    name: 'cipher',
    type: 'integer',
    text: 'Cipher suite; the default is 17, with a fallback to 3',
  },
  {
    name: 'privlvl',
    type: 'select',
    options: ['callback', 'user', 'operator', 'administrator'],
    fallback: 'administrator',
    text: 'Privilege level to request; operator is sufficient to switch the power',
  },
  {
    name: 'auth',
    type: 'select',
    options: ['none', 'password', 'md2', 'md5'],
    text: 'IPMI 1.5 authentication type',
  },
  { name: 'hexadecimal_kg', type: 'string', text: 'K_g key of the BMC, in hexadecimal' },
  { name: 'target', type: 'string', text: 'IPMB address behind the BMC' },
  {
    name: 'ipmitool_timeout',
    type: 'integer',
    fallback: '1',
    text: 'Response timeout in seconds; the BMC is considered unreachable after two timeouts',
  },
  {
    name: 'ipmitool_path',
    type: 'string',
    fallback: '/usr/bin/ipmitool',
    text: 'Absolute path of ipmitool; if set, every call uses that program',
  },
  {
    name: 'power_wait',
    type: 'string',
    fallback: '0',
    text: 'Seconds to wait after the power-off command before a reading is accepted',
  },
  {
    name: 'power_timeout',
    type: 'string',
    fallback: '20',
    text: 'Seconds to wait for the power to go off after power_wait; at least 20',
  },
  ...ignored('method', 'the node is always powered off, confirmed off, and then powered on'),
  ...ignored('login_timeout', 'the timeout attribute limits each call'),
  ...ignored('shell_timeout', 'the timeout attribute limits each call'),
  ...ignored('retry_on', 'a failed power-on is always retried'),
  ...ignored('delay', 'fence_delay in fence_daemon controls the fence race'),
];

/** `reboot` is a power cycle. Picket itself uses off, status and on. */
const ACTIONS = ['on', 'off', 'reboot', 'status', 'monitor', 'metadata', 'validate-all'] as const;

function ignored(name: string, why: string): readonly Parameter[] {
  return [{ name, type: 'string', text: `Ignored: ${why}` }];
}

/** As in fence-agents, an old name gets a second element with the same option, which marks it as an alias. */
function parameter(one: Parameter): readonly string[] {
  const { name, old, required, type, options, fallback, text } = one;
  const preset = fallback === undefined ? '' : ` default="${fallback}"`;
  const choices = (options ?? []).map((option) => `<option value="${option}"/>`).join('');
  const element = (called: string, more: string): string =>
    `  <parameter name="${called}" unique="0" required="${required === true ? 1 : 0}"${more}>
    <getopt mixed="--${name.replaceAll('_', '-')}=[${name}]"/>
    <content type="${type}"${preset}>${choices}</content>
    <shortdesc lang="en">${text}</shortdesc>
  </parameter>`;
  return old === undefined
    ? [element(name, '')]
    : [element(name, ` obsoletes="${old}"`), element(old, ' deprecated="1"')];
}

export const IPMI_METADATA = `<?xml version="1.0" ?>
<resource-agent name="fence_ipmi" shortdesc="Built-in Picket fence agent for IPMI">
<longdesc>Powers a host off and on through its management controller (iDRAC, iLO, IMM or BMC), using IPMI over LAN.</longdesc>
<parameters>
${PARAMETERS.flatMap(parameter).join('\n')}
</parameters>
<actions>
${ACTIONS.map((action) => `  <action name="${action}"/>`).join('\n')}
</actions>
</resource-agent>
`;
