/** The built-in IPMI driver, fence_ipmi. */
import { canonicalIp } from '#src/base/address.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { type AgentPorts, type BuiltInDriver, type Failed, failed } from '#src/fencing/drivers/driver.ts';
import { type Call, IPMI_AGENT, usesIpmitool, withCall } from './call.ts';
import { askIpmi, callIpmi } from './call-ipmi.ts';
import { inspectBmc, localGuid, productOfBmc } from './inspect.ts';
import { GET_WATCHDOG_TIMER, readWatchdogTimer, type WatchdogTimer } from './lan/commands.ts';
import { respondsToIpmi } from './lan/login.ts';
import { denial, stalled } from './messages.ts';
import { anySession, keepSessions, stopped } from './obtain.ts';
import { sensorReader } from './sensor-reader.ts';
import { IPMI_PORT, needsIpmitool, readSettings } from './settings.ts';

/** Agents for which setup selects IPMI 2.0 explicitly. The built-in driver negotiates the version. */
const NEEDS_LANPLUS = /^fence_(ipmilan|idrac|ilo[345]|imm)$/;
/** The `use` of a timer that the operating system has set, as opposed to the firmware or the boot loader. */
const BY_THE_SYSTEM = 4;

export const ipmiDriver: BuiltInDriver = {
  agent: IPMI_AGENT,
  compatibleAgents: new Set([
    IPMI_AGENT,
    'fence_ipmilan',
    'fence_ipmilanplus',
    'fence_ilo3',
    'fence_ilo4',
    'fence_ilo5',
    'fence_idrac',
    'fence_imm',
  ]),
  call: callIpmi,
  ask: async (_, device, question) => askIpmi(device, question),
  waitsForPower: false,
  needsPrograms: ({ attributes }) => needsIpmitool(attributes),
  keepSessions,
  ping(ports, { attributes }) {
    const settings = readSettings(attributes);
    if (settings.kind === 'unfit' || settings.address === undefined) return undefined;
    return respondsToIpmi(ports, { host: settings.address, port: settings.port }).then((responds) =>
      responds ? { kind: 'ok', text: '' } : failed('silent', `the BMC ${settings.host} does not respond`),
    );
  },
  async readWatchdog(ports, device, cancel) {
    const reading = await readBmcWatchdog(ports, device, cancel);
    if (reading.kind === 'failed') return reading.reason;
    if (!reading.running) return 'the timer is not running';
    return reading.use === BY_THE_SYSTEM ? reading : 'the timer was set by the firmware or the boot loader';
  },
  sensors: sensorReader,
  inspect: inspectBmc,
  product: productOfBmc,
  async detect(ports, { ip, port = IPMI_PORT }) {
    const host = canonicalIp(ip);
    if (host === undefined || !(await respondsToIpmi(ports, { host, port }))) return undefined;
    // IPMI reveals the vendor only within a session.
    return { attributes: port === IPMI_PORT ? {} : { ipport: String(port) }, description: '' };
  },
  setupAttributes: (agent) => (NEEDS_LANPLUS.test(agent) ? { lanplus: '1' } : {}),
  localBmc: {
    address: {
      condition: '[ -e /dev/ipmi0 ] || [ -e /dev/ipmi/0 ] || [ -e /dev/ipmidev/0 ]',
      command: 'ipmitool lan print',
      pattern: /^IP Address\s*: *(\S+)/m,
    },
    guid: localGuid,
  },
};

type Timer = { readonly kind: 'watchdog' } & WatchdogTimer;

/** Uses a kept session if there is one. A timeout here does not make later calls wait longer. Never rejects. */
export function readBmcWatchdog(
  ports: AgentPorts,
  device: FenceDevice,
  cancel?: AbortSignal,
): Promise<Timer | Failed> {
  return withCall(ports, device, cancel, readTimer);
}

async function readTimer(call: Call): Promise<Timer | Failed> {
  const { ports, settings, keeper, stop } = call;
  if (usesIpmitool(call))
    return failed('refused', `reading the BMC timer of ${settings.host} through ipmitool is not supported`);
  const live = await anySession(call);
  if (live.kind === 'failed') return live;
  const response = await live.session.ask(GET_WATCHDOG_TIMER, {
    within: settings.replyTimeout,
    cancel: stop,
  });
  if (response === undefined) live.session.close();
  else keeper.keep(live);
  await ports.confirmed?.();
  if (stop.aborted) return stopped(call, stalled);
  if (response === undefined) return failed('timeout', stalled(settings, settings.replyTimeout));
  const timer = readWatchdogTimer(response);
  if (timer === undefined) return failed('refused', denial(settings, 'Get Watchdog Timer', response.code));
  return { kind: 'watchdog', ...timer };
}
