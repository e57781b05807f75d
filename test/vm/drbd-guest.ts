/**
 * A guest whose disk stands on DRBD's r0, kept by Picket on two virtual hosts with the real libvirt, kernel and replication. It
 * counts on its console and on its disk, and says SPLIT-BRAIN when another copy writes there.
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
  PATIENCE_MS,
  startPicket,
  statusOf,
  statusWhen,
  together,
} from './cluster.ts';
import { DESIGNS, type Design, type DesignName, rolesAtRest } from './designs.ts';
import { drbdFiles, drbdOf, type VmDrbd } from './drbd.ts';
import type { VmLab } from './lab.ts';

export interface DrbdGuest {
  readonly lab: VmLab;
  readonly drbd: VmDrbd;
  /** Boot id of each host, as it was reached last. */
  readonly boots: Record<string, string>;
  /** Resolves with the count of a tick that began after the call. */
  ticks(): Promise<number>;
  /** How often the guest has booted. */
  starts(): Promise<number>;
  /** What the guest said of a second copy, and what it could not have said without one. */
  doubles(): Promise<readonly string[]>;
  /** The host that has the guest, as soon as it is started somewhere, by a host that can be reached. */
  place(): Promise<string>;
  /** Resolves when that host has it that the guest is started there. */
  runsOn(node: string): Promise<void>;
  /** An operator's command to migrate it, given on the host `by`. */
  order(to: string, by: string): Promise<CommandResult>;
  /** Migrates it, and again where a crowded machine made libvirt or DRBD too slow for Picket. */
  migrate(to: string): Promise<void>;
  /** Resolves when the disk is up to date on both hosts, and only Primary where it has to be: DRBD forbids anything else. */
  settled(on: string): Promise<void>;
  /** Resolves when a host that was killed or fenced has booted again, is a member, and its disk is up to date. */
  returned(node: string): Promise<void>;
  /** For a failure's message. */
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
 * Boots both hosts, makes the disk with the guest on it, then starts Picket; resolves when the guest runs on n1. `done` is
 * told each step that is over.
 */
export async function createDrbdGuest(
  name: DesignName,
  done: (step: string) => void = () => {},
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
    // As docs/drbd.md has it: longer than deadtime and a fence, shorter than a start may take.
    files: await drbdFiles({ rate: '4M', patience: 80, shared: design.isShared }),
  });
  done('two hosts are made, with their disks, networks and BMCs');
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
    // The first question makes libvirt start QEMU to find out what it can, which takes longer here than Picket waits.
    const question = ['virsh', 'domcapabilities'];
    await Promise.all(lab.nodes.map((node) => lab.must(node, question, { timeout: PATIENCE_MS })));
    await Promise.all(lab.nodes.map((node) => startPicket(lab, node)));
    await together(lab);
    done('Picket runs on both, and they are one cluster');
    const { services } = await statusWhen(
      lab,
      'n1',
      'the guest',
      (status) => ownerOf(status, NAME) !== undefined,
    );
    // A host that was too slow for its first start is passed over.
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
  const said = async (): Promise<readonly ConsoleLine[]> => readConsole(await readFile(console, 'utf8'));
  const guest: DrbdGuest = {
    lab,
    drbd,
    boots,
    async ticks() {
      const before = (await said()).length;
      return await until(
        'a tick of the guest',
        async () => (await said()).slice(before).find(({ word }) => word === 'TICK')?.count,
        PATIENCE_MS,
        async () => `${(await readFile(console, 'utf8')).slice(-500)}\n${await guest.findings()}`,
        200,
      );
    },
    starts: async () => (await said()).filter(({ word }) => word === 'UP').length,
    doubles: async () => brokenCounts(NAME, await said()),
    async place() {
      return await until(
        'the guest started somewhere',
        async () => {
          const seen = await Promise.all(lab.nodes.map((node) => statusOf(lab, node)));
          return seen
            .flatMap((status) => (status && ownerOf(status, NAME)) ?? [])
            .find((owner) => owner !== '');
        },
        PATIENCE_MS,
        () => guest.findings(),
        500,
      );
    },
    async runsOn(node) {
      await statusWhen(lab, node, `the guest on ${node}`, (status) => ownerOf(status, NAME) === node);
      await guest.ticks();
    },
    order: (to, by) =>
      createControlClient(lab.socket(by)).service({ verb: 'migrate', service: `service:${NAME}`, node: to }),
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
        PATIENCE_MS,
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
          PATIENCE_MS,
          () => guest.findings(),
          200,
        );
      }
    },
    async returned(node) {
      boots[node] = await lab.reach(node, boots[node]);
      await together(lab);
      await drbd.when(node, 'its disk up to date', /cs:Connected .* ds:UpToDate\/UpToDate C r/);
    },
    async findings() {
      const looks = lab.nodes.map(async (node) => {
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
        ...(await Promise.all(looks)),
        '--- the guest, without its ticks',
        ...own,
      ].join('\n');
    },
  };
  return guest;
}
