/** The static metadata of the built-in Redfish driver. */

import {
  ALWAYS_IGNORED,
  ignored,
  LOGIN_PARAMETERS,
  POWER_WAIT,
  renderMetadata,
} from '#src/fencing/drivers/metadata.ts';
import { REDFISH_AGENT } from './settings.ts';

export const REDFISH_METADATA = renderMetadata({
  agent: REDFISH_AGENT,
  summary: 'Built-in Picket fence agent for Redfish',
  description:
    'Powers a host off and on through its BMC (iLO, iDRAC, XCC, Supermicro or OpenBMC), using Redfish.',
  parameters: [
    { name: 'ip', old: 'ipaddr', required: true, type: 'string', text: 'Address of the BMC' },
    { name: 'ipport', type: 'integer', fallback: '443', text: 'HTTPS port of the BMC' },
    ...LOGIN_PARAMETERS,
    { name: 'ssl_fingerprint', type: 'string', text: 'SHA-256 fingerprint of the only accepted certificate' },
    { name: 'ssl_ca_file', type: 'string', text: 'PEM file with the CA that issued the certificate' },
    { name: 'ssl_insecure', type: 'boolean', text: 'Accept any certificate' },
    {
      name: 'systems_uri',
      old: 'systems-uri',
      type: 'string',
      text: 'Path of the system; required if the BMC controls several systems',
    },
    {
      name: 'redfish_uri',
      old: 'redfish-uri',
      type: 'string',
      fallback: '/redfish/v1',
      text: 'Path of the service root',
    },
    {
      name: 'ignore_chassis',
      type: 'boolean',
      text: 'Accept that the system is off although its chassis reports on',
    },
    { name: 'login_timeout', type: 'integer', fallback: '5', text: 'Seconds to wait for the TLS handshake' },
    { name: 'shell_timeout', type: 'integer', fallback: '15', text: 'Seconds to wait for each response' },
    POWER_WAIT,
    {
      name: 'power_timeout',
      type: 'string',
      fallback: '60',
      text: 'Seconds to wait for the power to go off after power_wait',
    },
    ...ignored('ssl', 'TLS is always used'),
    ...ignored('ssl_secure', 'the certificate is verified by default'),
    ...ALWAYS_IGNORED,
  ],
});
