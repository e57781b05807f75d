/** Lets the plans of the storage commands run on virtual hosts that have no daemon and no libvirt. */
import { type Cluster, createNode } from '#src/admin/storage/node.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { clusterXml, read } from '#test/whatif/support.ts';
import type { VmLab } from './lab.ts';

/** The emulated hosts would miss DRBD's default timeouts. */
export const COMMON =
  'global { usage-count no; cmd-timeout-short 60; }\ncommon { net { timeout 300; ping-timeout 100; connect-int 5; } }\n';

export const inSync = (name: string): string =>
  `until drbdadm dstate ${name} | grep -q UpToDate/UpToDate; do sleep 1; done`;

export function clusterOf(lab: VmLab): Cluster {
  const config = { ...read(clusterXml().replaceAll('name="node', 'name="n')), replicationLink: 'sn' };
  const nodes = config.nodes.map(({ name, ...node }) => {
    const put = (operator: string) => async (path: string, data: Uint8Array) =>
      void (await lab.must(name, ['sh', '-c', `cat ${operator}"$0" && sync "$0"`, path], {
        input: String(data),
      }));
    const addresses = [{ link: config.replicationLink, ip: lab.address(name, 'lan1'), port: 694 }];
    return createNode(
      { ...node, name, addresses },
      {
        run: async (argv) =>
          argv[0] === 'virsh' ? { code: 127, stdout: '', stderr: '' } : lab.exec(name, argv),
        async read(path) {
          const { code, stdout } = await lab.exec(name, ['base64', path]);
          return code === 0 ? Buffer.from(stdout, 'base64') : undefined;
        },
        write: put('>'),
        append: put('>>'),
      },
    );
  });
  const client = { status: async () => ({ services: [] }) };
  return {
    config,
    nodes,
    local: nodes[0],
    client,
    clock: createClock(),
    random: createRandom(),
    who: 'test',
  } as unknown as Cluster;
}
