/** A pair that the released package has set up is upgraded as in docs/upgrading.md, while a guest runs on DRBD. */

import { cp, mkdir, readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { versionLine } from '#src/apps/cli/version.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { ROOT } from '#test/lab/install.ts';
import { buildPackages } from '#test/lab/package.ts';
import { RELEASE } from '#test/released/install.ts';
import { releasedPackage } from '#test/released/package.ts';
import { releaseOf } from '../../tools/package/release.ts';
import { consoleOf, nextTick, shell } from './bare-hosts.ts';
import { ownerOf, statusWhen, together } from './cluster.ts';
import type { VmLab } from './lab.ts';

export const GUEST = 'web0';
/** An emulated host on a busy machine needs more than a minute to restart its daemon. */
export const TIMING = 'keepalive="2s" warntime="15s" deadtime="45s" initdead="600s" restart_hold="600s"';
/** The image mounts the checkout in place of the package, and lacks the directories of apt. */
const REMOVE_CHECKOUT = `systemctl disable picket; umount /usr/lib/picket
  rm /etc/systemd/system/picket.service /etc/systemd/system/picket-shutdown.service
  rm -f /etc/systemd/system/picket-witness.service
  find /usr/bin -maxdepth 1 -lname '../lib/picket/*' -delete
  mkdir -p /var/cache/apt/archives/partial /var/lib/apt/lists/partial /var/log/apt`;

export function onBoth(lab: VmLab, script: string): Promise<string[]> {
  return Promise.all(lab.nodes.map((node) => shell(lab, node, script)));
}

/** Installs the released package on these machines, and builds the current one. */
export async function installRelease(lab: VmLab, machines: readonly string[]): Promise<void> {
  await cp(await releasedPackage(RELEASE.commit), `${lab.shared}/released`, { recursive: true });
  await mkdir(`${lab.shared}/current`);
  // apt computes several checksums of the file, which takes an emulated host longer than decompressing it.
  await buildPackages(
    `${lab.shared}/current`,
    { '.deb': [(await releaseOf(ROOT)).version] },
    { quick: false },
  );
  await Promise.all(
    machines.map((one) => shell(lab, one, `${REMOVE_CHECKOUT}; dpkg -i /shared/released/*.deb`)),
  );
}

/** Runs the command of the manual in a directory that contains only the new package. */
export async function upgrade(lab: VmLab, machine: string): Promise<void> {
  const manual = await readFile(`${ROOT}/docs/upgrading.md`, 'utf8');
  const command = /^ *(apt install .*)$/m.exec(manual)?.[1] ?? expect.unreachable('no apt command');
  console.log(await shell(lab, machine, `cd /shared/current; ${command} 2>&1`));
}

/** Resolves with the status when the guest is started. */
export function settled(lab: VmLab, node = 'n1'): Promise<StatusDocument> {
  const isStarted = (status: StatusDocument): boolean =>
    status.view?.mayStart === true && ownerOf(status, GUEST) !== undefined;
  return statusWhen(lab, node, 'the started guest', isStarted);
}

export type Observation = Awaited<ReturnType<typeof observe>>;

/** Waits until the guest has written to its disk again, and returns the facts that an upgrade must not change. */
export async function observe(lab: VmLab) {
  await together(lab);
  const status = await settled(lab);
  await nextTick(lab, GUEST);
  const lines = await consoleOf(lab, GUEST);
  return {
    owner: ownerOf(status, GUEST) ?? '',
    guestBoots: lines.filter(({ word }) => word === 'UP').length,
    brokenCounts: brokenCounts(GUEST, lines),
    hostBoots: await onBoth(lab, 'cat /proc/sys/kernel/random/boot_id'),
    powerCommands: await Promise.all(lab.nodes.map((node) => lab.orders(node))),
    fences: status.fences,
    watchdogs: await onBoth(lab, 'cat /sys/class/watchdog/watchdog0/state'),
  };
}

/** Verifies that the daemons of the `upgraded` nodes run the current build, and that the others run the release. */
export async function expectBuilds(lab: VmLab, upgraded: readonly string[]): Promise<void> {
  for (const node of lab.nodes) {
    const { version, commit } = await settled(lab, node);
    expect
      .soft(`${version} (commit ${commit})`, node)
      .toBe(upgraded.includes(node) ? await versionLine() : `${RELEASE.version} (commit ${RELEASE.commit})`);
  }
}
