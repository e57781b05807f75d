/**
 * A guest on the DRBD resource r0, managed by Picket on two virtual hosts with a real libvirt, kernel and replication. It
 * counts on its console and on its disk, and prints SPLIT-BRAIN when another copy writes to the disk.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { createControlClient } from '#src/api/client.ts';
import type { CommandResult } from '#src/api/types/commands.ts';
import { type ConsoleLine, readConsole } from '#test/lab/guest/guest.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';
import {
  boot,
  createVmCluster,
  DLM_RETRIES,
  lastConsoles,
  ownerOf,
  POLL_MS,
  rejoined,
  startPicket,
  statusOf,
  statusWhen,
  together,
  type VmCluster,
  WAIT_MS,
} from './cluster.ts';
import { DESIGNS, type Design, type DesignName, rolesAtRest } from './designs.ts';
import { drbdFiles, drbdOf, type VmDrbd } from './drbd.ts';
import type { VmLab } from './lab.ts';

export interface DrbdGuest {
  readonly lab: VmLab;
  readonly drbd: VmDrbd;
  /** The last known boot ID of each host. */
  readonly boots: Record<string, string>;
  /** Resolves with the count of a tick that began after the call. */
  ticks(): Promise<number>;
  /** How often the guest has booted. */
  starts(): Promise<number>;
  /** Evidence of a second copy on the guest's console. */
  doubles(): Promise<readonly string[]>;
  /** Resolves with the guest's owner as soon as a reachable host reports it as started. */
  place(): Promise<string>;
  /** Resolves when the host reports that the guest is started there. */
  runsOn(node: string): Promise<void>;
  /** Requests a migration on the host `by`. */
  order(to: string, by: string): Promise<CommandResult>;
  /** Requests a migration until `hasBegun` holds, because a busy host may refuse it. `ended` settles with the request. */
  beginMigration(
    to: string,
    by: string,
    hasBegun: () => Promise<boolean>,
  ): Promise<{ readonly ended: Promise<unknown> }>;
  /** Migrates the guest, and retries if a loaded machine made libvirt or DRBD time out. */
  migrate(to: string): Promise<void>;
  /** Resolves when the disk is up to date on both hosts and Primary only where required, and DRBD enforces that. */
  settled(on: string): Promise<void>;
  /** Resolves when a host that was killed or fenced has booted again, is a member, and its disk is up to date. */
  returned(node: string): Promise<void>;
  /** Diagnostics for failure messages. */
  findings(): Promise<string>;
}

const NAME = 'web0';

const rm = (services: string): string => `  <rm auto_failback="off" failback_delay="1s">
    <failoverdomains>
      <failoverdomain name="prefer-n1" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    ${services}
  </rm>`;

/**
 * Boots both hosts, creates the guest's disk and starts Picket. Resolves when the guest runs on n1. `done` is called after
 * each step. `settings` replaces the defaults of the cluster.
 */
export async function createDrbdGuest(
  name: DesignName,
  done: (step: string) => void = () => {},
  settings: Partial<VmCluster> = {},
): Promise<DrbdGuest> {
  const design: Design = DESIGNS[name];
  const kind = design.guest;
  const lab = await createVmCluster({
    rm: rm(design.services(NAME)),
    deadtime: '60s',
    initdead: '150s',
    agent: 'fence_ipmi',
    later: true,
    ...kind.hardware,
    disks: [design.size],
    // As docs/drbd.md requires, this is longer than deadtime plus a fence, and shorter than the start timeout.
    files: await drbdFiles({ rate: '4M', fenceTimeout: 85, shared: design.isShared }),
    ...settings,
  });
  done('created two hosts with their disks, networks and BMCs');
  try {
    const console = `${lab.shared}/${kind.console(NAME)}`;
    await writeFile(`${lab.shared}/${NAME}.xml`, kind.definition(NAME, design.disk));
    await writeFile(`${lab.shared}/${NAME}.raw`, await kind.disk(lab.shared));
    await writeFile(console, '');
    const guest = assemble(lab, design, console, { ...(await boot(lab)) });
    done('both have booted');
    await guest.drbd.create();
    done('DRBD replicates between them');
    await guest.drbd.drbdadm('n1', 'primary', 'r0');
    await design.fill(lab, `${NAME}.raw`);
    await guest.drbd.drbdadm('n1', 'secondary', 'r0');
    // On the first query, libvirt starts QEMU to probe its capabilities, which would exceed Picket's timeout here.
    const question = ['virsh', 'domcapabilities'];
    await Promise.all(lab.nodes.map((node) => lab.must(node, question, { timeout: WAIT_MS })));
    await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
    await together(lab);
    done('Picket is running on both, and the cluster has formed');
    const { services } = await statusWhen(
      lab,
      'n1',
      'the guest',
      (status) => ownerOf(status, NAME) !== undefined,
    );
    // n1 is skipped if its first start timed out.
    if (services.find(({ id }) => id === `service:${NAME}`)?.owner !== 'n1') await guest.migrate('n1');
    await guest.runsOn('n1');
    done('the guest runs');
    return guest;
  } catch (error) {
    globalThis.console.error(await lastConsoles(lab));
    await lab.destroy();
    throw error;
  }
}

function assemble(lab: VmLab, design: Design, console: string, boots: Record<string, string>): DrbdGuest {
  const drbd = drbdOf(lab);
  const consoleLines = async (): Promise<readonly ConsoleLine[]> =>
    readConsole(await readFile(console, 'utf8'));
  const guest: DrbdGuest = {
    lab,
    drbd,
    boots,
    async ticks() {
      const before = (await consoleLines()).length;
      return await until(
        'a tick of the guest',
        async () => (await consoleLines()).slice(before).find(({ word }) => word === 'TICK')?.count,
        WAIT_MS,
        async () => `${(await readFile(console, 'utf8')).slice(-500)}\n${await guest.findings()}`,
        200,
      );
    },
    starts: async () => (await consoleLines()).filter(({ word }) => word === 'UP').length,
    doubles: async () => brokenCounts(NAME, await consoleLines()),
    async place() {
      return await until(
        'the guest started somewhere',
        async () => {
          const seen = await Promise.all(lab.nodes.map((node) => statusOf(lab, node)));
          return seen
            .flatMap((status) => (status && ownerOf(status, NAME)) ?? [])
            .find((owner) => owner !== '');
        },
        WAIT_MS,
        () => guest.findings(),
        POLL_MS,
      );
    },
    async runsOn(node) {
      await statusWhen(lab, node, `the guest on ${node}`, (status) => ownerOf(status, NAME) === node);
      await guest.ticks();
    },
    order: (to, by) =>
      createControlClient(lab.socket(by)).service({ verb: 'migrate', service: `service:${NAME}`, node: to }),
    async beginMigration(to, by, hasBegun) {
      for (let attempt = 1; ; attempt++) {
        let result: CommandResult | Error | undefined;
        const keep = (outcome: CommandResult | Error): void => {
          result = outcome;
        };
        const ended = guest.order(to, by).then(keep, keep);
        const outcome = await until(
          `the migration to ${to}`,
          async () => result ?? ((await hasBegun()) || undefined),
          WAIT_MS,
          () => guest.findings(),
          200,
        );
        if (outcome === true) return { ended };
        if (attempt === 3 || outcome instanceof Error || outcome.code === 'SUCCESS')
          throw new Error(`the migration to ${to} was never seen in progress: ${outcome.message}`);
        globalThis.console.log(outcome.message);
      }
    },
    async migrate(to) {
      const refusals: string[] = [];
      await until(
        `the guest migrated to ${to}`,
        async () => {
          const { code, owner, message } = await guest.order(to, to);
          if (code === 'SUCCESS' && owner === to) return true;
          refusals.push(message);
          return undefined;
        },
        WAIT_MS,
        async () => `${refusals.join('\n')}\n${await guest.findings()}`,
        5_000,
      );
    },
    async settled(on) {
      for (const node of lab.nodes) {
        await drbd.when(
          node,
          'DRBD at rest',
          new RegExp(`cs:Connected ro:${rolesAtRest(design, node, on)} ds:UpToDate/UpToDate C r`),
        );
        if (design.isShared) continue;
        await until(
          `two Primaries forbidden on ${node}`,
          async () =>
            (await lab.must(node, ['drbdsetup', 'show', 'r0'])).includes('allow-two-primaries')
              ? undefined
              : true,
          WAIT_MS,
          () => guest.findings(),
          200,
        );
      }
    },
    async returned(node) {
      boots[node] = await rejoined(lab, node, boots[node]);
      await drbd.when(node, 'its disk up to date', /cs:Connected .* ds:UpToDate\/UpToDate C r/);
    },
    async findings() {
      const reports = lab.nodes.map(async (node) => {
        const { stdout } = await lab.exec(node, [
          'sh',
          '-c',
          `cat /proc/drbd; dmesg | grep -E "drbd|dlm|gfs2" | grep -vE '${DLM_RETRIES.source}' | tail -60`,
        ]);
        return `--- ${node}\n${stdout}`;
      });
      const own = (await readFile(console, 'utf8'))
        .split('\n')
        .filter((line) => !/^TICK \w{8}\s*$/.test(line));
      return [
        await lastConsoles(lab),
        ...(await Promise.all(reports)),
        '--- the guest, without its ticks',
        ...own,
      ].join('\n');
    },
  };
  return guest;
}
