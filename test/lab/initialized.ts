/** Configures lab hosts with the files that `picket init` writes, so that tests and benchmarks follow its defaults. */
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { clusterText, type NodeAnswers } from '#src/admin/setup/cluster-text.ts';
import { CONFIG_DIRECTORY } from '#src/admin/setup/inventory.ts';
import { passwordFiles } from '#src/admin/setup/node-fencing.ts';
import { IPMI, REDFISH } from '#src/admin/setup/protocols.ts';
import { BMC_USER } from './bmc.ts';
import { DAEMON_PID } from './disturbances.ts';
import { PICKET_HOME } from './install.ts';
import { type Lab, type LabOptions, WITNESS } from './lab.ts';
import { clusterFile, PASSWORD, picketd, writeKey } from './picket.ts';

export interface Initialized {
  /** The contents of <rm>. */
  readonly services: string;
  /** Whether init found the local BMCs, and therefore wrote `<bmc_timer>`. */
  readonly bmcWatchdog?: boolean;
  /** Whether init was given a witness, and therefore also set up self-fencing with the chipset's watchdog. */
  readonly witness?: boolean;
  /** Whether the BMCs have only Redfish. */
  readonly redfish?: boolean;
  /** Additional attributes of <heartbeat>. */
  readonly heartbeat?: string;
  /** Attributes of <fence_daemon>. */
  readonly fenceDaemon?: string;
  /** <alert> elements. */
  readonly alerts?: string;
}

/** The hosts share /dev, but each has its own /run. */
export const IPMI_DEVICE = '/run/ipmi0';
const LINKS = ['lan0', 'lan1'] as const;

/** The options for `createLab`. The small BMC is used because the watchdog of ipmi_sim does not work. */
export function bmcsFor({ redfish, witness }: Partial<Initialized>): LabOptions {
  return {
    ...(redfish ? { protocols: 'redfish' } : { smallBmc: {} }),
    ...(witness && { witness, chipsetWatchdogMs: 5_000 }),
  };
}

/** Writes cluster.xml, the key and the password files. They are in the lab's shared directory instead of /etc/picket. */
export async function initialize(lab: Lab, options: Initialized): Promise<void> {
  const { services, bmcWatchdog = false, redfish = false, heartbeat = '', fenceDaemon = '' } = options;
  const { witness = false, alerts = '' } = options;
  const nodes = lab.nodes.map((name): NodeAnswers => {
    const method = redfish
      ? { agent: REDFISH.agent, attributes: { ssl_fingerprint: lab.fingerprint(name) } }
      : { agent: IPMI.agent, attributes: {} };
    return {
      name,
      ips: LINKS.map((link) => lab.address(name, link)),
      bmc: { ip: lab.bmcAddress(name), user: BMC_USER, password: PASSWORD, methods: [method] },
      outlets: [],
      self: witness,
    };
  });
  const ping = witness ? undefined : await lab.addRouter();
  const text = clusterText({
    name: 'lab',
    links: LINKS,
    nodes,
    ping,
    witness: witness ? lab.address(WITNESS, 'lan0') : undefined,
    watchdog: witness,
    bmcWatchdog,
  })
    .replace('<heartbeat', `<heartbeat auth="${CONFIG_DIRECTORY}/authkey" ${heartbeat}`)
    .replace('<bmc_timer', `<bmc_timer device="${IPMI_DEVICE}"`)
    .replace('<rm ', `<fence_daemon ${fenceDaemon}/>$&`)
    .replace(/<rm (.*)\/>/, `${alerts}<rm $1>${services}</rm>`);
  const inLab = (path: string): string => path.replaceAll(CONFIG_DIRECTORY, lab.shared);
  await writeKey(lab);
  await writeFile(clusterFile(lab), inLab(text));
  for (const file of passwordFiles(nodes)) await writeFile(inLab(file.path), file.text, { mode: 0o600 });
}

/** Boots the witness of a cluster that `initialize` has configured. */
export async function bootWitness(lab: Lab, home = PICKET_HOME): Promise<void> {
  const options = `--cluster lab --key ${lab.shared}/authkey --state ${lab.disk(WITNESS)}`;
  await lab.install(WITNESS, `exec ${home}/bin/picket-witness ${options}\n`);
  await lab.boot(WITNESS);
}

/** The boot script of a node. The daemon uses the watchdog only if cluster.xml has one. */
export function bootScript(lab: Lab, node: string, home?: string): string {
  const chipset = lab.chipsetWatchdog(node);
  const watchdog = existsSync(chipset) ? chipset : lab.watchdogFile(node);
  return `ln -sf ${lab.ipmiDevice(node)} ${IPMI_DEVICE}\necho $$ >${DAEMON_PID}\nexec ${picketd(lab, node, home)} --watchdog ${watchdog}\n`;
}
