/** Compares the pause of a large guest in a migration by Picket and by virsh. */
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { virshMigration } from './guests.ts';
import { recordPauses } from './qemu-events.ts';
import { progress, type Spread, spread } from './stats.ts';

const MEMORY_MIB = 3072;

export interface Pauses {
  readonly picketMs: Spread;
  readonly virshMs: Spread;
  /** The difference between the medians. */
  readonly extraMs: number;
  /** The pause that Picket reported, minus the one that QEMU's events show. */
  readonly reportErrorMs: Spread;
}

/** Uses its own hosts, which need 9 GiB of memory. */
export async function measurePauses(pages: 'huge' | 'small', runs: number): Promise<Pauses> {
  const options = { memory: MEMORY_MIB, pages };
  const hosts = await createGuestHosts({ large: { home: 'n1', ...options } }, { deadtime: '10s' });
  try {
    const plain = await hosts.libvirt.addGuest('plain', options);
    await plain.define('n1');
    const { code, stderr } = await hosts.libvirt.virsh('n1', 'start', plain.name);
    if (code !== 0) throw new Error(stderr);
    return await compare(hosts, pages, runs);
  } catch (error) {
    progress(await hosts.logs());
    throw error;
  } finally {
    await hosts.destroy();
  }
}

async function compare(hosts: GuestHosts, pages: string, runs: number): Promise<Pauses> {
  const lastPause = await recordPauses(hosts.lab);
  const control = await hosts.control('n1');
  const [byPicket, byVirsh, errors]: [number[], number[], number[]] = [[], [], []];
  for (let run = 0; run < runs; run++) {
    const [from, to] = run % 2 === 0 ? (['n1', 'n2'] as const) : (['n2', 'n1'] as const);
    await virshMigration(hosts, { name: 'plain' }, from, to);
    const virsh = await lastPause('plain', from, to);
    const { code, message, pauseMs } = await control.service({
      verb: 'migrate',
      service: 'vm:large',
      node: to,
    });
    if (code !== 'SUCCESS' || pauseMs === undefined) throw new Error(`picket migrate: ${message}`);
    const picket = await lastPause('large', from, to);
    byVirsh.push(virsh);
    byPicket.push(picket);
    errors.push(pauseMs - picket);
    const times = `virsh ${Math.round(virsh)}, picket ${Math.round(picket)}, reported ${pauseMs}`;
    progress(`pause ${run + 1} with ${pages} pages: ${times}`);
  }
  await hosts.guest('large').ticks();
  await hosts.neverTwice();
  const [picketMs, virshMs] = [spread(byPicket), spread(byVirsh)];
  return {
    picketMs,
    virshMs,
    extraMs: Math.round(picketMs.median - virshMs.median),
    reportErrorMs: spread(errors),
  };
}
