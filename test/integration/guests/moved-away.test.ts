/** A guest that was moved outside Picket, to where no member finds it, is not started a second time. */
import { expect, test } from 'vitest';
import { createBareHosts } from '#test/lab/bare-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { LONG_DEADTIME, lastOutput } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';

const missing = await libvirtMissing();
const RM = `  <rm>
    <failoverdomains>
      <failoverdomain name="first" ordered="1"><failoverdomainnode name="n1" priority="1"/></failoverdomain>
    </failoverdomains>
    <vm name="web0" domain="first" autostart="0" migrate_transport="tcp"/>
  </rm>`;

test.skipIf(missing)(
  'a guest that moved away while its daemon was down is not restarted',
  async ({ onTestFailed }) => {
    const hosts = await createBareHosts(RM, { hook: false, deadtime: LONG_DEADTIME });
    onTestFailed(async () => console.error(await lastOutput(hosts.lab)));
    try {
      const web = await hosts.libvirt.addGuest('web0');
      await hosts.boot();
      await web.define('n1');
      expect((await hosts.picket('n1', 'enable', 'vm:web0', 'n1')).code).toBe(0);
      await hosts.startedOn('vm:web0', 'n1');
      await web.ticks();
      await hosts.lab.exec('n1', ['sh', '-c', 'touch /run/held; kill -KILL $(cat /run/picketd.pid)']);
      // No member recognizes it under another name, as if it ran outside the cluster.
      const there = `qemu+tcp://${hosts.lab.address('n2', 'lan0')}/system`;
      await hosts.virsh('n1', 'migrate', '--live', '--p2p', '--dname', 'moved', 'web0', there);
      await hosts.lab.exec('n1', ['rm', '/run/held']);
      const why = await until(
        'the reason why n1 does not start it',
        async () => {
          const found = await hosts.status('n1').catch(() => undefined);
          return found?.services.find(({ state }) => state === 'error')?.why;
        },
        30_000,
        async () => (await hosts.picket('n1', 'events')).stdout,
      );
      expect(why).toContain('migrated to another host, and not by Picket');
      expect(await hosts.virsh('n1', 'domstate', 'web0')).toBe('shut off');
      expect(await hosts.virsh('n2', 'domstate', 'moved')).toBe('running');
    } finally {
      await hosts.lab.destroy();
    }
  },
);
