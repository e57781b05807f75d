/** Replaces the IPMI agents of fence-agents with the built-in client, which confirms a power-off sooner. */
import { canonicalIp } from '#src/base/address.ts';
import type { ConvertedDevice } from '../stonith-plugins.ts';
import type { Element, Report } from './document.ts';

/** Each agent's default for `lanplus`. Undefined if the default depends on the version of fence-agents. */
const LANPLUS: ReadonlyMap<string, string | undefined> = new Map([
  ['fence_ipmilan', '0'],
  ['fence_ipmilanplus', '1'],
  ['fence_ilo4', '1'],
  ['fence_ilo5', '1'],
  ['fence_idrac', undefined],
  ['fence_imm', undefined],
]);

/** The parameters, and their values, that have the same effect in the built-in client without ipmitool. */
const EQUIVALENT: readonly (readonly [name: RegExp, value: RegExp])[] = [
  [/^(?:username|login|passw(?:or)?d_script)$/, /^[^"\s](?:.*\S)?$/],
  [/^ipport$/, /^[1-9]\d{0,4}$/],
  [/^lanplus$/, /^(?:1|yes|on|true|0|no|off|false)$/i],
  [/^cipher$/, /^(?:3|17)$/],
  [/^privlvl$/, /^(?:operator|administrator)$/i],
  [/^auth$/, /^(?:md5|password|none)$/i],
  [/^method$/, /^onoff$/i],
  [/^power_(?:wait|timeout)$/, /^\d{1,3}$/],
  [/^ipmitool_timeout$/, /^[1-5]?[1-9]$|^[1-6]0$/],
];

/** Returns the device unchanged if it is not an IPMI device, or if the built-in client might treat it differently. */
export function withBuiltInIpmi(device: ConvertedDevice, element: Element, report: Report): ConvertedDevice {
  const { agent, password } = device;
  if (!LANPLUS.has(agent)) return device;
  const { method: _, lanplus = LANPLUS.get(agent), ...attributes } = device.attributes;
  const doubts = [
    ...Object.entries(device.attributes).flatMap(([name, value]) => (isEquivalent(name, value) ? [] : name)),
    ...(lanplus === undefined ? ['lanplus'] : []),
    ...(password === '' ? ['password'] : []),
  ];
  if (lanplus === undefined || doubts.length > 0) {
    report.note(
      element,
      `${agent} is kept because of these parameters: ${doubts.join(', ')}. The built-in fence_ipmi would shorten a failover (docs/fencing.md#the-built-in-ipmi-agent)`,
    );
    return device;
  }
  report.note(
    element,
    `${agent} is replaced by the built-in fence_ipmi, which uses the same parameters. Test it after the switch with: picket drill NODE`,
  );
  return { ...device, agent: 'fence_ipmi', attributes: { ...attributes, lanplus } };
}

function isEquivalent(name: string, value: string): boolean {
  return name === 'ip' || name === 'ipaddr'
    ? canonicalIp(value) !== undefined
    : EQUIVALENT.some(([names, values]) => names.test(name) && values.test(value));
}
