/** A cluster that has something to show in every view: real guests on simulated DRBD, and a service with an address. */
import { mkdirSync } from 'node:fs';
import { totalmem } from 'node:os';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { until } from '#test/lab/until.ts';

export const VIEWS = [
  '/',
  '/services',
  '/services/service:db0',
  '/services/service:intranet',
  '/nodes',
  '/nodes/n1',
  '/storage',
  '/fencing',
  '/events',
  '/what-if',
];
export const ADDRESS = '10.77.0.80';

/** The guests never touch most of their memory. Sizing it by this machine's keeps a failover possible. */
const share = (fraction: number): number => Math.ceil(((totalmem() / 2 ** 20) * fraction) / 256) * 256;

export async function createShowcase(): Promise<GuestHosts> {
  const hosts = await createGuestHosts(
    {
      db0: { home: 'n1', drbd: true, memory: share(0.16) },
      // 64 MiB take 13 s at that speed.
      web0: {
        home: 'n1',
        drbd: true,
        memory: share(0.08) - 64,
        fill: 64,
        attributes: { migrate_bandwidth: '5' },
      },
      mail: { home: 'n2', drbd: true, memory: share(0.08) },
      web1: { home: 'n2', drbd: true, memory: share(0.08) },
      'customer-portal-staging-environment': { home: 'n2', memory: share(0.04) },
    },
    {
      deadtime: '10s',
      services({ shared }) {
        for (const name of ['pages', 'www']) mkdirSync(`${shared}/${name}`);
        return `<service name="intranet" domain="at-n1">
          <bind-mount name="pages" source="${shared}/pages" mountpoint="${shared}/www">
            <process name="httpd" command="exec sleep 100000"/>
          </bind-mount>
          <ip address="${ADDRESS}/24"/>
        </service>
        <service name="reports" autostart="0"><process name="reports" command="exec sleep 100000"/></service>`;
      },
    },
  );
  await hosts.started('intranet');
  await until(
    'the failover readiness',
    async () => (await hosts.status('n2')).readiness?.state === 'ready' || undefined,
    120_000,
  );
  return hosts;
}

/** Crashes n1 while its BMC is unreachable, so that its services wait. The returned function repairs the BMC. */
export async function loseNode({ lab, statusShows }: GuestHosts): Promise<() => Promise<void>> {
  await lab.setReach('n1', 'refusing');
  await lab.kill('n1');
  await statusShows('n2', /confirm-down/, 90_000);
  return () => lab.setReach('n1', 'well');
}
