/**
 * Two guests on n1 whose disks are files on the kernel's NFS server, which runs on a third virtual host. The server
 * may delegate the image of `plain` to its host, as by default, and never delegates that of `locked`.
 *
 * NFSv3 is not covered. With Linux 6.12 as the server, F_GETLK reports no lock of another host, so QEMU detects no conflict.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { type ConsoleLine, readConsole } from '#test/lab/guest/guest.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { until } from '#test/lab/until.ts';
import { boot, createVmCluster, lastConsoles, startPicket, statusWhen, WAIT_MS } from './cluster.ts';
import { GUEST_KINDS } from './guest-kinds.ts';
import type { VmLab } from './lab.ts';
import { mountNfs, NFS_EXPORT, NFS_ROOT, serveNfs } from './nfs-server.ts';

export type NfsGuest = 'plain' | 'locked';

export interface NfsGuests {
  readonly lab: VmLab;
  /** Sets whether the server's replies to the host are dropped. */
  setHung(node: string, isHung: boolean): Promise<void>;
  /** Resolves when the node reports the guest as started there, and the guest has then written to its disk. */
  runsOn(guest: NfsGuest, node: string): Promise<void>;
  /** How often the guest has booted. */
  starts(guest: NfsGuest): Promise<number>;
  /** Evidence of a second copy, an I/O error or a lost write on the guests' consoles. */
  damage(): Promise<readonly string[]>;
}

export const GUESTS: readonly NfsGuest[] = ['plain', 'locked'];
const SERVER = WITNESS;
/** The lease must outlast the deadtime, the fence and a start, which take more than a minute under emulation. */
const LEASE_SECONDS = 110;
const { qemu } = GUEST_KINDS;

const RM = `  <rm auto_failback="off">
    <failoverdomains>
      <failoverdomain name="prefer-n1" ordered="1">
        <failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    ${GUESTS.map((name) => `<vm name="${name}" domain="prefer-n1" xmlfile="/shared/${name}.xml" migrate_transport="tcp"/>`).join('\n')}
  </rm>`;

/** A file that is open for writing on the server cannot be delegated. */
const PREPARE = `mkdir -p -m 777 ${NFS_EXPORT} && install -m 666 /shared/*.raw ${NFS_EXPORT}
  systemd-run -p StandardOutput=append:${NFS_EXPORT}/locked.raw sleep infinity`;

/** Resolves when both guests run on n1. */
export async function createNfsGuests(): Promise<NfsGuests> {
  const lab = await createVmCluster({
    rm: RM,
    deadtime: '30s',
    agent: 'fence_ipmi',
    later: true,
    witness: true,
    ...qemu.hardware,
  });
  const guests = assemble(lab);
  try {
    for (const name of GUESTS) {
      await writeFile(`${lab.shared}/${name}.xml`, qemu.definition(name, `${NFS_ROOT}/${name}.raw`));
      await writeFile(`${lab.shared}/${name}.raw`, await qemu.disk(lab.shared));
      await writeFile(`${lab.shared}/${qemu.console(name)}`, '');
    }
    await Promise.all([bootServer(lab), boot(lab)]);
    await Promise.all(
      lab.nodes.map(async (node) => {
        await mountNfs(lab, node);
        // On the first query, libvirt starts QEMU to probe its capabilities, which would exceed Picket's timeout here.
        await lab.must(node, ['virsh', 'domcapabilities'], { timeout: WAIT_MS });
        await startPicket(lab, node);
      }),
    );
    for (const name of GUESTS) await guests.runsOn(name, 'n1');
    return guests;
  } catch (error) {
    console.error(await lastConsoles(lab), (await lab.console(SERVER)).slice(-4_000));
    await lab.destroy();
    throw error;
  }
}

async function bootServer(lab: VmLab): Promise<void> {
  await lab.powerOn(SERVER);
  await lab.reach(SERVER);
  await lab.must(SERVER, ['sh', '-ec', PREPARE]);
  await serveNfs(lab, LEASE_SECONDS, 10);
}

function assemble(lab: VmLab): NfsGuests {
  const lines = async (guest: NfsGuest): Promise<readonly ConsoleLine[]> =>
    readConsole(await readFile(`${lab.shared}/${qemu.console(guest)}`, 'utf8'));
  return {
    lab,
    async setHung(node, isHung) {
      await lab.must(SERVER, ['ip', 'route', isHung ? 'add' : 'del', 'blackhole', lab.address(node, 'lan0')]);
    },
    async runsOn(guest, node) {
      await statusWhen(lab, node, `${guest} on ${node}`, ({ services }) =>
        services.some(
          ({ id, state, owner }) => id === `vm:${guest}` && state === 'started' && owner === node,
        ),
      );
      const before = (await lines(guest)).length;
      const tick = async (): Promise<ConsoleLine | undefined> =>
        (await lines(guest)).slice(before).find(({ word }) => word === 'TICK');
      await until(`a tick of ${guest}`, tick, WAIT_MS, () => lastConsoles(lab), 200);
    },
    starts: async (guest) => (await lines(guest)).filter(({ word }) => word === 'UP').length,
    damage: async () =>
      (await Promise.all(GUESTS.map(async (guest) => brokenCounts(guest, await lines(guest))))).flat(),
  };
}
