/** The image of a stock host: Debian's own kernel and initramfs, and an ext4 root that each host overlays with its writes. */
import { cp, readFile, realpath, rm } from 'node:fs/promises';
import { must } from '#test/lab/run.ts';
import { cached } from '../image/cache.ts';
import type { Image } from '../image/image.ts';
import { unpackKernel } from '../image/vmlinux.ts';
import { obtainStockDebian } from './debian.ts';

const CUSTOMIZE = `${import.meta.dirname}/customize.sh`;
const FILES = `${import.meta.dirname}/../image/files`;
/** As on the other virtual hosts, the journal is copied to the console, and picketd has longer timeouts. */
const DROP_INS = ['etc/systemd/journald.conf.d/lab.conf', 'etc/systemd/system/picket.service.d/lab.conf'];
const PATIENT = { timeout: 15 * 60_000 };

/** Resolves with the image, and builds any missing parts first. Requires root. */
export async function obtainStockImage(report: (line: string) => void): Promise<Image> {
  const debian = await obtainStockDebian(report);
  const sources = [CUSTOMIZE, ...DROP_INS.map((path) => `${FILES}/${path}`)];
  const contents = await Promise.all(sources.map((path) => readFile(path)));
  const directory = await cached('stock-image', [debian, ...contents], async (work) => {
    report('Building the image of the stock hosts ...');
    const root = `${work}/root`;
    await must(['cp', '-a', debian, root], PATIENT);
    for (const path of DROP_INS) await cp(`${FILES}/${path}`, `${root}/${path}`);
    // The packages' scripts must not see this machine's processes or network.
    await must(
      ['unshare', '--net', '--pid', '--fork', `--mount-proc=${root}/proc`, CUSTOMIZE, root],
      PATIENT,
    );
    await unpackKernel(await realpath(`${root}/vmlinuz`), `${work}/vmlinux`);
    await cp(await realpath(`${root}/initrd.img`), `${work}/initrd`);
    await must(
      ['mkfs.ext4', '-q', '-E', 'lazy_itable_init=0', '-d', root, `${work}/root.ext4`, '16G'],
      PATIENT,
    );
    await rm(root, { recursive: true });
  });
  return {
    kernel: `${directory}/vmlinux`,
    initrd: `${directory}/initrd`,
    root: `${directory}/root.ext4`,
    xen: '',
  };
}
