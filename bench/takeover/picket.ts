/** Picket with the settings of `picket init`, libvirt's hook, and guests as `picket guest add` configures them. */
import { mkdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { installHook } from '#test/lab/bare-hosts.ts';
import { createGuestHosts, type GuestHosts, type GuestHostsOptions } from '#test/lab/guest-hosts.ts';
import { clusterFile } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { measureIdle } from '../lib/idle-node.ts';
import { progress } from '../lib/stats.ts';
import { GUEST, type Plan, type Result, takeover } from './guests.ts';

/** DRBD devices and LUNs have paths in /dev, which Picket examines without a process. The hosts share that directory. */
const LUNS = '/dev/picket-luns';

export async function measurePicket(plan: Plan, installation: GuestHostsOptions): Promise<Result> {
  const { names } = plan;
  const guests = names.map((name) => {
    const attributes = name === names.at(-1) ? { priority: '10' } : {};
    return [name, { ...GUEST, home: 'n1', attributes }] as const;
  });
  await rm(LUNS, { force: true });
  await symlink('/run/luns', LUNS);
  const hosts = await createGuestHosts(Object.fromEntries(guests), {
    ...installation,
    async configure(lab, services) {
      for (const node of lab.nodes) {
        await installHook(lab, node, installation.picket);
        const definitions = `${lab.directory}/nodes/${node}/libvirt/etc/qemu`;
        await mkdir(definitions, { recursive: true });
        for (const name of names)
          await writeFile(
            `${definitions}/${name}.xml`,
            (await readFile(`${lab.shared}/${name}.xml`, 'utf8')).replace('/run/luns', LUNS),
          );
      }
      await installation.configure?.(lab, services.replaceAll(/ xmlfile=".*?"/g, ''));
    },
  });
  try {
    const result = await hosts.watch.paused(() => measure(hosts, plan));
    await hosts.neverTwice();
    return result;
  } catch (error) {
    progress(await hosts.logs());
    throw error;
  } finally {
    await hosts.destroy();
    await rm(LUNS);
  }
}

/** Measures the idle cost of version 0.3.0, with the defaults of `picket init` that it supports. */
export function measureRelease(plan: Plan, installation: GuestHostsOptions): Promise<Result> {
  const configure: GuestHostsOptions['configure'] = async (lab, services) => {
    await installation.configure?.(lab, services);
    const text = await readFile(clusterFile(lab), 'utf8');
    await writeFile(clusterFile(lab), text.replace('<heartbeat', '$& fast_failover="yes" keepalive="500ms"'));
  };
  return measurePicket({ ...plan, isIdleOnly: true }, { ...installation, configure });
}

/** Begins when the checks that follow the first starts have finished. */
async function measure(hosts: GuestHosts, { names, seconds, isIdleOnly }: Plan): Promise<Result> {
  const { lab } = hosts;
  const verdict = async (): Promise<string | undefined> => {
    const { state = 'unknown' } = (await hosts.status('n1')).readiness ?? {};
    return state === 'ready' || state === 'not-ready' ? state : undefined;
  };
  const readiness = await until('the failover readiness', verdict, 180_000, undefined, 2_000);
  progress(`${readiness} after ${Math.round(process.uptime())} s`);
  progress((await hosts.picket('n1', 'status')).stdout);
  const [owner, standby] = await Promise.all([
    measureIdle(lab, 'n1', seconds),
    measureIdle(lab, 'n2', seconds),
  ]);
  const confirmed = async (): Promise<number> =>
    (await hosts.events('n2').wait('the fence', ({ name }) => name === 'fence.succeeded')).at;
  return { idle: { owner, standby }, ...(!isIdleOnly && (await takeover(lab, names, 'n1', confirmed))) };
}
