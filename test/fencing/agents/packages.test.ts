/** The installation hints for fence agents on each distribution. */
import { expect, test } from 'vitest';
import { parseDistribution } from '#src/conditions/packages.ts';
import { installHint } from '#src/fencing/agents/packages.ts';

test.each([
  ['debian', '12', 'fence_apc_snmp', 'apt-get install fence-agents'],
  ['debian', '13', 'fence_apc_snmp', 'apt-get install fence-agents-apc-snmp'],
  ['debian', '13', 'fence_idrac', 'apt-get install fence-agents-ipmilan'],
  ['debian', '13', 'fence_ilo4_ssh', 'apt-get install fence-agents-ilo-ssh'],
  ['debian', '13', 'fence_xvm', 'apt-get install fence-virt'],
  ['ubuntu', '22.04', 'fence_apc', 'apt-get install fence-agents-base fence-agents-extra'],
  ['ubuntu', '24.04', 'fence_apc', 'apt-get install fence-agents-apc'],
  ['rhel', '9.6', 'fence_idrac', 'dnf install /usr/sbin/fence_idrac'],
])('%s %s: %s', (id, version, agent, hint) => {
  expect(installHint(agent, parseDistribution(`ID=${id}\nVERSION_ID="${version}"\n`))).toBe(hint);
});
