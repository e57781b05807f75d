/** The static metadata of the built-in fence_ipmi, in the format of the fence agent API. */

import {
  ALWAYS_IGNORED,
  ignored,
  LOGIN_PARAMETERS,
  type Parameter,
  POWER_WAIT,
  renderMetadata,
} from '#src/fencing/drivers/metadata.ts';

const PARAMETERS: readonly Parameter[] = [
  { name: 'ip', old: 'ipaddr', required: true, type: 'string', text: 'Address of the BMC' },
  { name: 'ipport', type: 'integer', fallback: '623', text: 'UDP port of the BMC' },
  ...LOGIN_PARAMETERS,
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
    text: 'Privilege level to request; if unset, operator is used where administrator is refused',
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
  POWER_WAIT,
  {
    name: 'power_timeout',
    type: 'string',
    fallback: '20',
    text: 'Seconds to wait for the power to go off after power_wait; at least 20',
  },
  ...ignored('method', 'the node is always powered off, confirmed off, and then powered on'),
  ...ignored('login_timeout', 'the timeout attribute limits each call'),
  ...ignored('shell_timeout', 'the timeout attribute limits each call'),
  ...ALWAYS_IGNORED,
];

export const IPMI_METADATA = renderMetadata({
  agent: 'fence_ipmi',
  summary: 'Built-in Picket fence agent for IPMI',
  description:
    'Powers a host off and on through its management controller (iDRAC, iLO, IMM or BMC), using IPMI over LAN.',
  parameters: PARAMETERS,
});
