/**
 * Two hosts as an on-call operator finds them: what Picket reports on each, and the commands that it suggests, run
 * verbatim. Each host has its own /etc/picket (at /run/etc) with a key file and a cluster.xml.
 */
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { commandLine, type Step } from '#src/conditions/step.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { offlineReason } from '#src/views/derived/redundancy.ts';
import { getStatus } from '#test/lab/control.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { createLab, type Lab, labMissing } from '#test/lab/lab.ts';
import {
  clusterText,
  failoverDomain,
  lastOutput,
  PASSWORD,
  picketd,
  ROOT,
  SOCKET,
  supervised,
} from '#test/lab/picket.ts';
import type { RunResult } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';

/** The path on the hosts. */
const ETC = '/run/etc';

/** One problem that status reports, and the commands that it suggests. */
export interface Notification {
  readonly text: string;
  /** The part of the text that describes the fault. */
  readonly cause: string;
  /** Wall-clock ms; undefined if status gives no time. */
  readonly since?: number;
  readonly steps: readonly Step[];
}

/** Checks another view of a node, such as its web page. Resolves with what that view lacks compared to status. */
export type Onlooker = (lab: Lab, node: string, problemsOf: Notification) => Promise<readonly string[]>;

interface File {
  readonly version: number;
  readonly passwords?: Readonly<Record<string, string>>;
  /** Services besides web (which prefers n2) and base (which prefers n1). */
  readonly services?: string;
}

interface Night {
  readonly lab: Lab;
  /** A cluster.xml with this content. */
  xml(file: File): string;
  /** Writes a file of that host's /etc/picket. */
  write(node: string, name: 'cluster.xml' | 'authkey', text: string): Promise<void>;
  /** Writes cluster.xml on n1 and applies it with `picket config push`. */
  push(file: File): Promise<RunResult>;
  status(node: string): Promise<StatusDocument>;
  /** Resolves as soon as the node reports a matching problem with a start time and a suggested command. */
  reports(node: string, pattern: RegExp, within?: number): Promise<Notification>;
  /** The same on both nodes. */
  both(pattern: RegExp): Promise<readonly [Notification, Notification]>;
  /** Resolves when the node no longer reports a matching problem. */
  silent(node: string, pattern: RegExp): Promise<void>;
  /** Runs the command on the node that it names, or else on this one. Rejects if it fails. */
  type(step: Step | undefined, node: string): Promise<string>;
  /** Runs any shell command. */
  shell(node: string, line: string): Promise<RunResult>;
  /** Resolves when both are members of one view and web and base run. */
  well(): Promise<void>;
  logs(): Promise<string>;
}

const boot = (etc: string, bin: string, command: string, before: string): string => `mkdir -p ${ETC}
mount --bind ${etc} ${ETC}
export PATH=${bin}:$PATH PICKET_TEST_CLOCK=/run/clock
${before}
${supervised(`NODE_OPTIONS=--import=${ROOT}/test/lab/clock.mjs ${command}`)}`;

/** Stand-ins for the commands that Picket suggests, because these hosts have neither systemd nor sshd. */
const programs = (lab: Lab): Readonly<Record<string, string>> => ({
  picket: `exec ${PICKET_HOME}/bin/picket "$@"`,
  systemctl: `case "$*" in
  "restart picket") kill "$(cat /run/picketd.pid)" ;;
  "stop picket") touch /run/held; pid=$(cat /run/picketd.pid); kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.05; done ;;
  "start picket") rm -f /run/held ;;
  *) exit 1 ;;
esac`,
  journalctl: `tail -n 20 "${lab.directory}/nodes/$(hostname)/rc.log"`,
  timedatectl: '[ "$*" = "set-ntp true" ] && rm -f /run/clock',
  df: `[ "$*" = "-h /var/lib/picket" ] && exec /bin/df -h "${lab.directory}/nodes/$(hostname)/disk"`,
  scp: `from=\${1%%:*} file=\${1#*:${ETC}/}
[ $# = 2 ] && cp "${lab.directory}/nodes/$from/disk/etc/$file" "$2"`,
});

const service = (name: string, domain: string): string =>
  `<service name="${name}" domain="${domain}"><process name="${name}" command="exec sleep infinity"/></service>`;

interface NightOptions {
  /** The size of a tmpfs for the daemons' state. A power cut empties it, so use it only if the hosts stay on. */
  readonly disk?: string;
  /** Must be well above the delays that a loaded machine causes. */
  readonly deadtime?: string;
  /** A problem is treated as reported only when this check also finds it. */
  readonly onlooker?: Onlooker | undefined;
}

async function createNight({ disk, deadtime = '3s', onlooker }: NightOptions): Promise<Night> {
  const lab = await createLab({ password: PASSWORD });
  const bin = `${lab.shared}/bin`;
  await mkdir(bin);
  for (const [name, text] of Object.entries(programs(lab))) {
    await writeFile(`${bin}/${name}`, `#!/bin/sh\n${text}\n`);
    await chmod(`${bin}/${name}`, 0o755);
  }
  const xml = ({ services = '', ...file }: File): string =>
    clusterText(lab, {
      ...file,
      name: 'night',
      keyFile: `${ETC}/authkey`,
      timing: { keepalive: '200ms', warntime: '1s', deadtime, initdead: '10s' },
      fence: { agent: 'fence_ipmi' },
      rm: `  <rm auto_failback="off">
    <failoverdomains>
      ${failoverDomain('on-n1', ['n1', 'n2'])}
      ${failoverDomain('on-n2', ['n2', 'n1'])}
    </failoverdomains>
    ${service('web', 'on-n2')}
    ${service('base', 'on-n1')}
    ${services}
  </rm>`,
    });
  const key = generateKey(createRandom());
  const etc = (node: string): string => `${lab.disk(node)}/etc`;
  const write = (node: string, name: string, text: string): Promise<void> =>
    writeFile(`${etc(node)}/${name}`, text, { mode: 0o600 });
  for (const node of lab.nodes) {
    await mkdir(etc(node), { recursive: true });
    await write(node, 'authkey', key);
    await write(node, 'cluster.xml', xml({ version: 1 }));
    const mount = disk === undefined ? '' : `mount -t tmpfs -o size=${disk} tmpfs ${lab.disk(node)}`;
    const command = picketd(lab, node, PICKET_HOME, `${ETC}/cluster.xml`);
    await lab.install(node, boot(etc(node), bin, command, mount));
  }
  const status = async (node: string): Promise<StatusDocument> => getStatus(await lab.inside(node, SOCKET));
  const shell = (node: string, line: string): Promise<RunResult> =>
    lab.exec(node, ['sh', '-c', `PATH=${bin}:$PATH; ${line}`], { timeout: 60_000 });
  const night: Night = {
    lab,
    xml,
    write,
    async push(file) {
      await write('n1', 'cluster.xml', xml(file));
      return shell('n1', `picket config push ${ETC}/cluster.xml`);
    },
    status,
    async reports(node, pattern, within = 30_000) {
      let last: readonly Notification[] = [];
      let missed: readonly string[] = [];
      return until(
        `${node} reports ${pattern}`,
        async () => {
          last = problemsOf(await status(node).catch(() => undefined));
          const found = last.find(
            ({ text, since = 0, steps }) => pattern.test(text) && since > 0 && steps.length > 0,
          );
          missed = (found && (await onlooker?.(lab, node, found))) ?? [];
          return missed.length === 0 ? found : undefined;
        },
        within,
        () => ['but', ...last.map(shown), ...missed].join('\n'),
        100,
      );
    },
    async both(pattern) {
      return Promise.all([night.reports('n1', pattern), night.reports('n2', pattern)]);
    },
    async silent(node, pattern) {
      await until(
        `${node} no longer reports ${pattern}`,
        async () => {
          // A remedy may have restarted the daemon.
          const found = await status(node).catch(() => undefined);
          return found === undefined || problemsOf(found).some(({ text }) => pattern.test(text))
            ? undefined
            : true;
        },
        30_000,
        async () =>
          problemsOf(await status(node))
            .map(shown)
            .join('\n'),
        100,
      );
    },
    async type(step, node) {
      if (step === undefined) throw new Error('no command is proposed');
      // There is no terminal for the confirmation prompt.
      const yes = step.command.includes('confirm-down') ? ' --yes' : '';
      const { code, stdout, stderr } = await shell(step.on ?? node, commandLine(step) + yes);
      if (code !== 0) throw new Error(`${commandLine(step)}: exit code ${code}\n${stdout}${stderr}`);
      return stdout + stderr;
    },
    shell,
    async well() {
      const check = async (): Promise<true | undefined> => {
        const all = await Promise.all(lab.nodes.map((node) => status(node).catch(() => undefined)));
        const agreed = all.every(
          (one) =>
            one?.view?.members.length === 2 &&
            one.view.mayStart &&
            one.view.epoch === all[0]?.view?.epoch &&
            one.services.every(({ state }) => state === 'started'),
        );
        return agreed ? true : undefined;
      };
      const seen = async (): Promise<string> =>
        (await Promise.all(lab.nodes.map(async (node) => `${node}:\n${await show(node)}`))).join('\n');
      const show = async (node: string): Promise<string> =>
        problemsOf(await status(node).catch(() => undefined))
          .map(shown)
          .join('\n');
      await until('a healthy cluster', check, 60_000, seen, 100);
    },
    logs: () => lastOutput(lab),
  };
  return night;
}

/** Everything in a status document that can describe a problem. */
function problemsOf(document: StatusDocument | undefined): readonly Notification[] {
  if (document === undefined) return [];
  const { waits, warnings, advice = [], services, nodes } = document;
  return [
    ...waits.map(({ what, ends, since, steps = [] }) => ({
      text: `${what} | ${ends}`,
      cause: what,
      since,
      steps,
    })),
    ...warnings.map((text) => {
      const { since, steps = [] } = advice.find(({ warning }) => warning === text) ?? {};
      return { text, cause: text, steps, ...(since !== undefined && { since }) };
    }),
    ...services.map(({ id, state, why, since, steps = [] }) => ({
      text: `${id} ${state}: ${why}`,
      cause: why,
      since,
      steps,
    })),
    ...nodes.map((node) => ({
      text: `${node.name} ${node.standing}: ${node.why}`,
      cause: offlineReason(node),
      since: node.since,
      steps: node.steps ?? [],
    })),
  ];
}

function shown({ text, steps }: Notification): string {
  return [
    text,
    ...steps.map((step) => `    # ${commandLine(step)}${step.on === undefined ? '' : ` (on ${step.on})`}`),
  ].join('\n');
}

/** Call this once per test file. Its tests share the hosts, and each begins with a healthy cluster. */
export function oneNight(options: NightOptions = {}): { readonly night: Night } {
  let night: Night | undefined;
  let missing: string | undefined;
  beforeAll(async () => {
    missing = await labMissing();
    if (missing !== undefined) return;
    night = await createNight(options);
    const { lab } = night;
    await Promise.all(lab.nodes.map((node) => lab.boot(node)));
  });
  beforeEach(async ({ skip }) => {
    skip(missing !== undefined, missing);
    await night?.well();
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(task.result.errors?.[0]?.message, await night?.logs());
  });
  afterAll(async () => {
    await night?.lab.destroy();
  });
  return {
    get night() {
      if (night === undefined) throw new Error('the hosts exist only within a test');
      return night;
    },
  };
}
