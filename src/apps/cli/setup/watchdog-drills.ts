/** Ends a setup command with the drills that self-fencing requires. It never resets a host that runs anything known. */
import { hasSelfMethod } from '#src/admin/setup/edit-quorum.ts';
import { readFacts } from '#src/admin/setup/facts.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { PATH_LINE } from '#src/admin/setup/inventory.ts';
import { unarmedWatchdogs } from '#src/admin/setup/self-fencing.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { agrees } from '#src/apps/cli/shared/ask.ts';
import { parseJson } from '#src/base/json.ts';
import { HostError, type Millis, type Shell } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { commandFile } from '#src/host/installation.ts';
import { STAND_IN } from '#src/libvirt/stand-in-name.ts';
import type { SetupPorts } from './ports.ts';

export interface DrillOptions {
  /** False with --no-drill. */
  readonly drill?: boolean;
  readonly yes?: boolean;
}

interface Setup {
  readonly config: ClusterConfig;
  readonly hosts: readonly SetupHost[];
  /** The hosts that this command has added. In a cluster with services, no other host is reset without a prompt. */
  readonly added: readonly string[];
  readonly status: () => Promise<StatusDocument>;
}

/** `due` is this host if it is idle. A script can run that drill from another node. */
type DrillResult = 'passed' | 'failed' | 'skipped' | 'due';

export interface Drills {
  /** The result for each host whose watchdog was untested. */
  readonly results: Readonly<Record<string, DrillResult>>;
  readonly hasFailed: boolean;
  /** Offers the drill of this host. That ends the session, so it must be the last step. */
  finish(): Promise<void>;
}

/** This exceeds the drill's own limits for the drain and the boot. */
const DRILL_WITHIN: Millis = 65 * 60_000;
/** The processes of virtual machines and containers. */
const WORKLOADS = '^(qemu-system|qemu-kvm|kvm$|lxc-start|containerd-shim|conmon|systemd-nspawn)';
/** No guest or DRBD resource can have this name. */
const FAILED = '/failed';

export async function drillWatchdogs(
  { config, hosts, added, status }: Setup,
  options: DrillOptions,
  { asker, open, report }: Pick<SetupPorts, 'asker' | 'open' | 'report'>,
): Promise<Drills> {
  const prompt = options.yes === true ? undefined : asker;
  const results: Record<string, DrillResult> = {};
  const names = config.nodes.filter(hasSelfMethod).map(({ name }) => name);
  const candidates = hosts.filter(({ name }) => names.includes(name));
  if (candidates.length > 0) await unarmedWatchdogs(config, status);

  function skip(name: string, why: string): DrillResult {
    report(`The watchdog of ${name} was not tested: ${oneLine(why)}`);
    report(
      `  ${name} cannot use self-fencing until it has passed: ${commandLine(picket('drill', name, '--watchdog'))}`,
    );
    return 'skipped';
  }

  async function test({ name, shell, reach }: SetupHost, now: StatusDocument): Promise<DrillResult> {
    const mayReset = prompt !== undefined || config.services.length === 0 || added.includes(name);
    if (options.drill === false) return skip(name, '--no-drill was specified');
    const obstacle = now.services.some(({ owner }) => owner === name)
      ? 'it runs services'
      : await whyNoReset(shell);
    if (obstacle !== undefined || !mayReset) return skip(name, obstacle ?? 'the cluster is in use');
    if (reach === undefined) {
      if (prompt === undefined) skip(name, 'the reset would interrupt this session');
      return 'due';
    }
    if (prompt !== undefined && !(await agrees(prompt, question(name), true)))
      return skip(name, 'you declined');
    report(`Testing the watchdog of ${name}. This resets the host, and takes as long as a reboot.`);
    const { code, message, drill } = await runDrill(open(), name, '');
    if (code !== 'SUCCESS' && drill === undefined) return skip(name, message);
    report(oneLine(message));
    return code === 'SUCCESS' ? 'passed' : 'failed';
  }

  // This host is last, so that its messages follow the drills of the others.
  for (const host of candidates.toSorted(
    (a, b) => Number(a.reach === undefined) - Number(b.reach === undefined),
  )) {
    const now = await status();
    if (now.nodes.find(({ name }) => name === host.name)?.watchdog?.tested === 'never')
      results[host.name] = await test(host, now);
  }
  return {
    results,
    hasFailed: Object.values(results).includes('failed'),
    async finish() {
      const name = Object.keys(results).find((one) => results[one] === 'due');
      if (name === undefined || prompt === undefined) return;
      if (!(await agrees(prompt, `${question(name)}, which ends this session`, true)))
        return void skip(name, 'you declined');
      const { code, message } = await runDrill(open(), name, '--no-wait');
      if (code === 'SUCCESS')
        report(`${name} resets in a few seconds. After its boot, check the result with: picket status`);
      else skip(name, message);
    },
  };
}

function question(name: string): string {
  return `Self-fencing requires a test of the watchdog. Reset ${name} now without a shutdown`;
}

/** Prints FAILED after an error or a timeout. Exit code 127 means that the program is not installed. */
function query(command: string): string {
  return `{ timeout 10 ${command} || [ $? = 127 ] || echo ${FAILED}; }`;
}

/** A failed inspection also prevents the reset. */
export async function whyNoReset(shell: Shell | undefined): Promise<string | undefined> {
  const facts = await (
    shell &&
    readFacts(shell, {
      unit: 'systemctl is-enabled picket',
      // libvirt also knows Xen's guests, which have no process.
      guests: `${query('virsh list --name')} | grep -vx -e '' -e Domain-0 -e ${STAND_IN}`,
      processes: `grep -hE '${WORKLOADS}' /proc/[0-9]*/comm`,
      // drbdadm also fails on a host without resources, and drbdsetup only if the module is not loaded.
      drbd: `[ ! -e /proc/drbd ] || ${query('drbdsetup status')} | grep -e '^[^ ]* role:Primary' -e ${FAILED}`,
    })
  )?.catch((error: unknown) => {
    if (!(error instanceof HostError)) throw error;
  });
  if (facts === undefined) return 'it cannot be inspected without an SSH login as root';
  if (facts.guests.includes(FAILED)) return 'its guests cannot be listed; check virsh list there';
  if (facts.drbd.includes(FAILED)) return 'its DRBD devices cannot be listed; check drbdsetup status there';
  if (facts.guests !== '' || facts.processes !== '') return 'it runs guests or containers';
  if (facts.drbd !== '') return 'it has a DRBD device in use';
  return facts.unit === 'enabled' ? undefined : 'picket.service is not enabled there';
}

async function runDrill(
  shell: Shell,
  node: string,
  flags: string,
): Promise<{ readonly code?: string; readonly message: string; readonly drill?: object }> {
  const line = commandLine({
    command: [commandFile('picket'), 'drill', node, '--watchdog', '--yes', '--json'],
  });
  const { stdout } = await shell.run(`${PATH_LINE}${line} ${flags} 2>/dev/null`, DRILL_WITHIN);
  const result = parseJson<{ code?: string; message?: string; error?: string; drill?: object }>(stdout);
  return { ...result, message: result?.message ?? result?.error ?? 'picket drill returned no result' };
}
