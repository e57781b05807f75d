/** Guests whose disks stall or fail in ways that the test reads of their storage cannot detect. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { createGuestHosts } from '#test/lab/guest-hosts.ts';
import type { Lab } from '#test/lab/lab.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { LONG_DEADTIME, picketd } from '#test/lab/picket.ts';

const home = 'n1';
const GUESTS = {
  blk: { home },
  scsi: { home },
  idle: { home, idle: true },
  broken: { home },
  frozen: { home },
};
const ON_NBD = ['blk', 'scsi', 'idle', 'broken'];
const POLL = { timeout: 120_000, interval: 2_000 };

const serve = (lab: Lab, name: string): string =>
  `qemu-nbd --fork -t -e 8 --pid-file /run/${name}.pid -k /run/${name}.nbd --image-opts driver=file,locking=off,filename=${lab.shared}/${name}.raw >/dev/null 2>&1
  chown libvirt-qemu /run/${name}.nbd`;

function daemon(lab: Lab, node: string): string {
  for (const name of Object.keys(GUESTS)) {
    const path = `${lab.shared}/${name}.xml`;
    const [type, source] = ON_NBD.includes(name)
      ? ['network', `<source protocol='nbd'><host transport='unix' socket='/run/${name}.nbd'/></source>`]
      : ['file', `<source file='/srv/data/${name}.raw'/>`];
    const xml = readFileSync(path, 'utf8')
      .replace("type='block'", `type='${type}'`)
      .replace(/<source dev=.*/, source);
    const scsi = "'sda' bus='scsi'/></disk><controller type='scsi' model='virtio-scsi'/>";
    writeFileSync(path, name === 'scsi' ? xml.replace(/'vda'.*\s*<\/disk>/, scsi) : xml);
  }
  return `${ON_NBD.map((name) => serve(lab, name)).join('\n')}
    mount -t tmpfs tmpfs /srv && mkdir /srv/data && mkfs.ext4 -q /srv/image 8M && mount -o loop /srv/image /srv/data
    cp ${lab.shared}/frozen.raw /srv/data/
    exec ${picketd(lab, node)}\n`;
}

test.skipIf(await libvirtMissing())(
  'stalls and errors are reported until they end, and restart no guest',
  async () => {
    const hosts = await createGuestHosts(GUESTS, { deadtime: LONG_DEADTIME, daemon });
    onTestFinished(() => hosts.destroy());
    const shell = async (script: string) =>
      expect(await hosts.lab.exec(home, ['sh', '-ec', script])).toMatchObject({ code: 0 });
    const faults = async () =>
      (await hosts.status('n2')).conditions
        ?.filter(({ code }) => ['guest.io-fault', 'guest.stalled'].includes(code))
        .map(({ cause }) => cause);
    const servers = '$(cat /run/blk.pid /run/scsi.pid /run/idle.pid)';
    const stalled = ['blk', 'scsi', 'frozen'];
    for (const name of [...stalled, 'broken']) await hosts.guest(name).ticks();
    try {
      await shell(`kill -STOP ${servers}; kill -KILL $(cat /run/broken.pid); fsfreeze -f /srv/data`);
      await expect
        .poll(faults, POLL)
        .toEqual([
          expect.stringMatching(
            /of frozen does not.*sda of scsi does not.*vda of blk does not.*vda of broken returned I\/O errors$/,
          ),
        ]);
      expect((await hosts.picket('n2', 'status', '--check')).code).toBe(2);
    } finally {
      await shell(`fsfreeze -u /srv/data; kill -CONT ${servers}`);
    }
    await expect.poll(faults, POLL).toEqual(['disk vda of broken returned I/O errors']);
    for (const name of stalled) await hosts.guest(name).ticks();
    for (const name of Object.keys(GUESTS)) expect(await hosts.boots(name)).toBe(1);
    expect((await hosts.libvirt.virsh(home, 'dominfo', 'frozen')).stdout).not.toContain('monitor');

    // A reset keeps the QEMU process, so only the guest's writes can end the report.
    await shell(serve(hosts.lab, 'broken'));
    // QEMU reconnects in the background, so the first boot can fail.
    const reboot = () => shell('virsh reset broken').then(() => hosts.guest('broken').ticks(8_000));
    await expect.poll(reboot, POLL).toBeGreaterThan(0);
    await expect.poll(faults, POLL).toEqual([]);
  },
  400_000,
);
