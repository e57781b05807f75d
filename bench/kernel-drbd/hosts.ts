/** Two virtual hosts with the DRBD resources r0, r1 and so on. Picket is configured, but not started. */
import { boot, createVmCluster } from '#test/vm/cluster.ts';
import type { VmLab } from '#test/vm/lab.ts';
import { progress } from '../lib/stats.ts';

export const IN_SYNC = 'cs:Connected .* ds:UpToDate/UpToDate C r';

const minors = (count: number): readonly number[] => [...Array(count).keys()];

export const shell = (lab: VmLab, node: string, script: string): Promise<string> =>
  lab.must(node, ['sh', '-ec', script], { timeout: 900_000 });

export const onBoth = (lab: VmLab, script: string): Promise<string[]> =>
  Promise.all(lab.nodes.map((node) => shell(lab, node, script)));

/** A script that runs drbdsetup for all minors concurrently. `{}` in the arguments is the minor. */
export const forAll = (count: number, args: string): string =>
  `seq 0 ${count - 1} | xargs -P 0 -I {} drbdsetup ${args}`;

/** A script that waits until that many devices match the pattern. */
export const waitFor = (count: number, pattern: string, pause = 1): string =>
  `until [ "$(grep -c '${pattern}' /proc/drbd)" = ${count} ]; do sleep ${pause}; done`;

export function logged<T>(name: string, result: T): T {
  progress(`${name}: ${JSON.stringify(result)}`);
  return result;
}

export async function startHosts(count: number, slowdown: number, deadtime = '10s'): Promise<VmLab> {
  const services = minors(count).map(
    (minor) =>
      `<service name="r${minor}" domain="n1"><drbd name="r${minor}" resource="r${minor}"/></service>`,
  );
  const lab = await createVmCluster({
    rm: `<rm><failoverdomains><failoverdomain name="n1"><failoverdomainnode name="n1"/></failoverdomain></failoverdomains>
      ${services.join('\n')}</rm>`,
    agent: 'fence_ipmi',
    deadtime,
    slowdown,
    later: true,
    memory: 3_072,
    disks: [2 ** 18],
    // A host that boots would compete with the survivor for the CPUs.
    edit: (xml) => xml.replaceAll('action="reboot"', 'action="off"'),
  });
  await boot(lab);
  await onBoth(lab, 'udevadm control --stop-exec-queue; modprobe -a drbd dm_mod');
  return lab;
}

/** Replaces the `common` section, without applying it. */
export async function configure(lab: VmLab, common: string): Promise<void> {
  const text = `global { usage-count no; cmd-timeout-short 120; }\ncommon {\n${common}\n}`;
  await onBoth(lab, `echo '${text}' >/etc/drbd.d/global_common.conf`);
}

/** Replaces all resources with new ones that are in sync and Secondary. The volume /dev/dm-COUNT stays bare. */
export async function createResources(lab: VmLab, count: number, gib: number, common: string): Promise<void> {
  const sectors = gib * 2 ** 21;
  const volumes = minors(count + 1).map(
    (minor) => `v${minor},,${minor},rw,0 ${sectors} linear /dev/vdc ${minor * sectors}`,
  );
  const resources = minors(count).map(
    (minor) => `resource r${minor} {
      device /dev/drbd${minor} minor ${minor}; disk /dev/dm-${minor}; meta-disk internal;
      net { protocol C; timeout 100; ping-int 2; ping-timeout 20; connect-int 5; }
      ${lab.nodes.map((node) => `on ${node} { address ${lab.address(node, 'lan1')}:${7789 + minor}; }`).join(' ')}
    }`,
  );
  await onBoth(lab, '[ ! -e /dev/drbd0 ] || drbdadm down all');
  await configure(lab, common);
  await onBoth(
    lab,
    `dmsetup remove_all --noudevsync
    rm -f /var/lib/drbd/*.lkbd
    dmsetup create --noudevsync --concise '${volumes.join(';')}'
    echo '${resources.join('\n')}' >/etc/drbd.d/bench.res
    for minor in $(seq 0 ${count - 1}); do drbdmeta --force $minor v08 /dev/dm-$minor internal create-md; done
    drbdadm up all
    ${waitFor(count, 'cs:Connected')}`,
  );
  await shell(lab, 'n1', forAll(count, 'new-current-uuid {} --clear-bitmap'));
  await onBoth(lab, waitFor(count, IN_SYNC));
  progress(`Resources in sync: ${count}`);
}
