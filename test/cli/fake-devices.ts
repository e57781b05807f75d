/** Fake BMCs and PDUs for the tests of `picket init`. The built-in agents have their real metadata. */
import type { AgentSettings } from '#src/admin/setup/node-fencing.ts';
import type { Tried } from '#src/admin/setup/probe.ts';
import type { FencingDeps } from '#src/apps/cli/setup/fencing-deps.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';
import { NO_LOG } from '#src/base/ports.ts';
import { describeAgent } from '#src/fencing/agents/catalog.ts';
import { parseMetadata } from '#src/fencing/agents/metadata.ts';
import { isBuiltIn } from '#src/fencing/drivers/select.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';

export interface Devices {
  readonly passwords?: readonly string[];
  /** The built-in agents whose protocols respond. The default is IPMI only. */
  readonly responding?: readonly string[];
  /** Agents whose login fails with any password. */
  readonly rejecting?: readonly string[];
  /** An address at which no protocol responds. */
  readonly silent?: string;
  /** An outlet that reads off. */
  readonly off?: string;
}

export interface FakeDevices extends FencingDeps {
  readonly logins: readonly AgentSettings[];
  readonly notes: readonly string[];
}

const EXTERNAL: Readonly<Record<string, string>> = {
  fence_apc_snmp: 'ip plug community snmp_version username password password_script',
  fence_apc: 'ip plug ssh username password password_script',
};

/** Each BMC has its own certificate. */
export function fingerprintOf(ip: string): string {
  return `${'AB:'.repeat(31)}0${ip.at(-1)}`;
}

export function fakeDevices(
  { passwords = ['good'], responding = ['fence_ipmi'], rejecting = [], silent, off }: Devices,
  asker?: Asker,
): FakeDevices {
  const logins: AgentSettings[] = [];
  const notes: string[] = [];
  function login(device: AgentSettings): Tried {
    logins.push(device);
    const { password, community, plug } = device.attributes;
    return passwords.includes(password ?? community ?? '') && !rejecting.includes(device.agent)
      ? { ok: true, power: plug !== undefined && plug === off ? 'off' : 'on' }
      : { ok: false, why: 'the BMC rejected the password', isLoginRejected: true };
  }
  return {
    asker,
    logins,
    notes,
    // The content of each file is its base name.
    readSecret: async (path) => path.slice(path.lastIndexOf('/') + 1),
    report(text) {
      notes.push(text);
      asker?.print(text);
    },
    async metadata(agent) {
      if (isBuiltIn(agent)) {
        const ports = { commands: createCommands(), clock: createClock(), log: NO_LOG };
        const found = await describeAgent(ports, agent);
        return found.kind === 'described' ? found.metadata : undefined;
      }
      const parameters = EXTERNAL[agent]?.split(' ').map((name) => `<parameter name="${name}"/>`);
      return (
        parameters &&
        parseMetadata(`<resource-agent>${parameters.join('')}<action name="off"/></resource-agent>`)
      );
    },
    probe: {
      detect: async (targets) =>
        targets
          .filter(({ agent, ip }) => responding.includes(agent) && ip !== silent)
          .map(({ agent, ip }) => ({
            agent,
            description: 'Acme\u001b BMC',
            attributes: agent === 'fence_ipmi' ? {} : { ssl_fingerprint: fingerprintOf(ip) },
          })),
      test: async (_node, devices) => devices.map(login),
    },
  };
}
