/** A pair that the released package has set up is upgraded as in docs/upgrading.md, with a guest on DRBD on each host. */

import { cp, mkdir, readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { versionLine } from '#src/host/version-line.ts';
import { VERSION } from '#src/wire/version.ts';
import { BMC_USER } from '#test/lab/bmc.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { ROOT } from '#test/lab/install.ts';
import { WITNESS } from '#test/lab/lab.ts';
import { buildPackages } from '#test/lab/package.ts';
import { recordDrill } from '#test/lab/passed-drill.ts';
import { releasedPackage } from '#test/released/package.ts';
import { releaseOf } from '../../tools/package/release.ts';
import {
  asOperator,
  consoleOf,
  createBareHosts,
  DEVICE,
  guestCreate,
  IMAGE,
  nextTick,
  shell,
} from './bare-hosts.ts';
import { lastConsoles, statusWhen, together } from './cluster.ts';
import type { VmLab } from './lab.ts';
import { peerOf } from './scenarios.ts';
import { inSync } from './storage-hosts.ts';

interface Upgrade {
  readonly commit: string;
  readonly version: string;
  /** Whether the pair has a witness and armed watchdogs. */
  readonly recommended: boolean;
}

const GUESTS = ['web0', 'web1'];
/** An emulated host on a busy machine needs more than a minute to restart its daemon. */
const TIMING = 'keepalive="2s" warntime="15s" deadtime="45s" initdead="600s" restart_hold="600s"';
/** A daemon up to version 0.2.0 has to restart within the lease. */
const WATCHDOG = 'timeout="30s" lease="120s"';
/** The image mounts the checkout in place of the package, and lacks the directories of apt. */
const REMOVE_CHECKOUT = `systemctl disable picket; umount /usr/lib/picket
  rm /etc/systemd/system/picket.service /etc/systemd/system/picket-shutdown.service
  rm -f /etc/systemd/system/picket-witness.service
  find /usr/bin -maxdepth 1 -lname '../lib/picket/*' -delete
  mkdir -p /var/cache/apt/archives/partial /var/lib/apt/lists/partial /var/log/apt`;

let lab: VmLab;
let before: Awaited<ReturnType<typeof observe>>;

const onBoth = (script: string) => Promise.all(lab.nodes.map((node) => shell(lab, node, script)));

/** Runs the command of the manual in a directory that contains only the new package. */
async function upgrade(node: string): Promise<void> {
  const manual = await readFile(`${ROOT}/docs/upgrading.md`, 'utf8');
  const command = /^ *(apt install .*)$/m.exec(manual)?.[1] ?? expect.unreachable('no apt command');
  console.log(await shell(lab, node, `cd /shared/current; ${command} 2>&1`));
}

/** Resolves with the status when all guests are started. */
function settled(node = 'n1'): Promise<StatusDocument> {
  return statusWhen(lab, node, 'started guests', ({ services, view }) => {
    return (
      view?.mayStart === true && services.filter(({ state }) => state === 'started').length === GUESTS.length
    );
  });
}

const ownersOf = ({ services }: StatusDocument) =>
  GUESTS.map((guest) => services.find(({ id }) => id.endsWith(`:${guest}`))?.owner);

/** Waits until each guest has written to its disk again, and returns the facts that an upgrade must not change. */
async function observe() {
  const status = await settled();
  for (const guest of GUESTS) await nextTick(lab, guest);
  const consoles = await Promise.all(GUESTS.map((guest) => consoleOf(lab, guest)));
  return {
    owners: ownersOf(status),
    guestBoots: consoles.map((lines) => lines.filter(({ word }) => word === 'UP').length),
    brokenCounts: GUESTS.flatMap((guest, index) => brokenCounts(guest, consoles[index] ?? [])),
    hostBoots: await onBoth('cat /proc/sys/kernel/random/boot_id'),
    powerCommands: await Promise.all(lab.nodes.map((node) => lab.orders(node))),
    fences: status.fences,
    watchdogs: await onBoth('cat /sys/class/watchdog/watchdog0/state'),
  };
}

async function createReleasedCluster(recommended: boolean): Promise<void> {
  const machines = recommended ? [...lab.nodes, WITNESS] : lab.nodes;
  await Promise.all(
    machines.map((one) => shell(lab, one, `${REMOVE_CHECKOUT}; dpkg -i /shared/released/*.deb`)),
  );
  await shell(lab, 'n1', `ssh-keyscan -T 60 ${lab.address('n2', 'lan0')} >>/root/.ssh/known_hosts`);
  const nodes = lab.nodes.map((node) => `${node}=${lab.address(node, 'lan0')},${lab.address(node, 'lan1')}`);
  const bmcs = lab.nodes.map((node) => `${node}=${lab.bmcAddress(node)}`);
  const witness = recommended ? `--witness ${lab.address(WITNESS, 'lan0')} --watchdog-fallback` : '';
  await asOperator(
    lab,
    `picket init --node ${nodes.join(' ')} --bmc ${bmcs.join(' ')} --bmc-user ${BMC_USER} --bmc-password-file /shared/bmc-password --bmc-agent fence_ipmi ${witness} --no-start --yes`,
  );
  await onBoth(`sed -Ei '/<heartbeat/ { s/ (keepalive|warntime|deadtime|initdead)="[^"]*"//g; s/<heartbeat/& ${TIMING}/ }
    /<watchdog/ { s/ (timeout|lease)="[^"]*"//g; s/<watchdog/& ${WATCHDOG}/ }' /etc/picket/cluster.xml
    ${recordDrill('i6300ESB timer')}
    systemctl enable --now picket`);
  await together(lab);
  await asOperator(lab, `picket disk init ${DEVICE} --yes`);
  const create = (guest: string) => asOperator(lab, guestCreate(guest, `--disk 8M --image ${IMAGE}`));
  await create('web0');
  // With a guest on its emulated CPU, a host misses the timeouts of the next command's checks.
  await shell(lab, 'n1', 'picket disable web0');
  await create('web1');
  await shell(lab, 'n1', GUESTS.map(inSync).join('; '));
  const [, owner] = ownersOf(await statusWhen(lab, 'n1', 'web1', (status) => Boolean(ownersOf(status)[1])));
  await shell(lab, 'n1', `picket enable web0 ${peerOf(owner ?? '')}`);
}

export function upgradeTests({ commit, version, recommended }: Upgrade): void {
  beforeAll(async () => {
    const released = await releasedPackage(commit);
    lab = await createBareHosts({ recommended });
    await cp(released, `${lab.shared}/released`, { recursive: true });
    await mkdir(`${lab.shared}/current`);
    // apt computes several checksums of the file, which takes an emulated host longer than decompressing it.
    await buildPackages(
      `${lab.shared}/current`,
      { '.deb': [(await releaseOf(ROOT)).version] },
      { quick: false },
    );
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await lastConsoles(lab, 12_000));
  });
  afterAll(() => lab?.destroy());

  test('the released package runs a guest on each host', async () => {
    await createReleasedCluster(recommended);
    before = await observe();
    expect
      .soft(await onBoth('picket --version'))
      .toEqual(lab.nodes.map(() => `${version} (commit ${commit})\n`));
    expect.soft(before.owners.toSorted()).toEqual(lab.nodes);
    expect(before).toMatchObject({ guestBoots: [2, 1], brokenCounts: [], fences: [] });
    expect(before.watchdogs).toEqual(lab.nodes.map(() => (recommended ? 'active\n' : 'inactive\n')));
  });

  test('the first host is upgraded, and status shows the mixed cluster', async () => {
    expect(before, 'the released cluster').toBeDefined();
    await upgrade('n1');
    await together(lab);
    expect.soft(await observe()).toEqual(before);
    const [upgraded = '', released] = await onBoth('picket status');
    console.log(upgraded);
    expect
      .soft(/^Versions: +(.*)$/m.exec(upgraded)?.[1])
      .toContain(`n1 runs ${await versionLine()}; n2 runs ${version}`);
    expect(released).toContain(commit);
  });

  test('the second host is upgraded, and status shows the new version', async () => {
    expect(before, 'the released cluster').toBeDefined();
    await upgrade('n2');
    await together(lab);
    expect.soft(await observe()).toEqual(before);
    expect.soft((await settled()).nodes.map((node) => node.version)).toEqual([VERSION, VERSION]);
    for (const text of await onBoth('picket status')) {
      expect.soft(text).toContain(`Picket ${await versionLine()}`);
      expect.soft(text).not.toContain('Versions:');
    }
  });

  if (recommended)
    test('the witness is upgraded', async () => {
      expect(before, 'the released cluster').toBeDefined();
      const processOf = () => shell(lab, WITNESS, 'systemctl show --value -p MainPID picket-witness');
      const released = await processOf();
      await upgrade(WITNESS);
      expect(['0\n', released]).not.toContain(await processOf());
      await statusWhen(lab, 'n1', 'the witness', ({ witness }) => witness?.reachable === true);
      expect(await observe()).toEqual(before);
    });

  test('a guest that the released version started migrates live', async () => {
    expect(before, 'the released cluster').toBeDefined();
    await shell(lab, 'n1', 'picket migrate web0');
    const [source, other] = before.owners;
    expect(await observe()).toEqual({ ...before, owners: [peerOf(source ?? ''), other] });
  });
}
