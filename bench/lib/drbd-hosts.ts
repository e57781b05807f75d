/** Two lab hosts whose services each consist of one DRBD device. All services run on one host. */
import { type Events, followEvents, getStatus } from '#test/lab/control.ts';
import { installDrbd, type LabDrbd } from '#test/lab/drbd.ts';
import { createLab, type Lab } from '#test/lab/lab.ts';
import { installLibvirt } from '#test/lab/libvirt.ts';
import { lastOutput, PASSWORD, picketd, SOCKET, writeCluster, writeKey } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { noteCalls } from './drbd-calls.ts';

export interface DeviceHosts {
  readonly lab: Lab;
  readonly drbd: LabDrbd;
  /** Powers the node on, and resolves with the events of its daemon. */
  boot(node: string): Promise<Events>;
  /** Resolves when both are members, the node runs all services, and all devices are connected and up to date on both. */
  settled(on: string): Promise<void>;
  logs(): Promise<string>;
  end(): Promise<void>;
}

/** Resolves before the first boot. The services prefer n1 and do not fail back. `parallel` sets max_parallel. */
export async function createDeviceHosts(count: number, parallel: number): Promise<DeviceHosts> {
  const names = Array.from({ length: count }, (_, index) => `r${index + 1}`);
  const lab = await createLab({ password: PASSWORD });
  const followed: Events[] = [];
  let drbd: LabDrbd | undefined;
  const end = async (): Promise<void> => {
    for (const events of followed) events.close();
    await drbd?.close();
    await lab.destroy();
  };
  try {
    // libvirt only provides the disks. No guest is started.
    const libvirt = await installLibvirt(lab);
    const devices = await installDrbd(lab);
    drbd = devices;
    await noteCalls(lab);
    for (const name of names) {
      await libvirt.addGuest(name);
      await devices.addResource(name);
    }
    await writeKey(lab);
    await writeCluster(lab, {
      name: 'devices',
      // A node must not be declared dead just because it starts thirty programs on a busy machine.
      timing: { keepalive: '200ms', warntime: '2s', deadtime: '6s', initdead: '20s' },
      // The victim is always dead already, so there is no fence race.
      fenceDaemon: '<fence_daemon fence_delay="0" fence_loop_limit="0"/>',
      fence: { agent: 'fence_ipmi' },
      rm: rmXml(names, parallel),
    });
    for (const node of lab.nodes)
      await lab.install(node, `${devices.boot(node)}\nexec ${picketd(lab, node)}\n`);
    return {
      lab,
      drbd: devices,
      async boot(node) {
        await lab.boot(node);
        const events = followEvents(await lab.inside(node, SOCKET));
        followed.push(events);
        return events;
      },
      async settled(on) {
        const check = async (): Promise<true | undefined> => {
          const { view, services } = await getStatus(await lab.inside(on, SOCKET));
          const runs = services.filter(({ owner, state }) => owner === on && state === 'started').length;
          return view?.members.length === 2 && runs === count ? true : undefined;
        };
        await until(`all services on ${on}`, () => check().catch(() => undefined), 120_000, undefined, 200);
        for (const name of names)
          for (const node of lab.nodes)
            await devices.when(
              node,
              name,
              'connected and up to date',
              ({ link, disk, peerDisk }) =>
                link === 'Connected' && disk === 'UpToDate' && peerDisk === 'UpToDate',
              60_000,
            );
      },
      logs: () => lastOutput(lab),
      end,
    };
  } catch (error) {
    await end();
    throw error;
  }
}

function rmXml(names: readonly string[], parallel: number): string {
  const services = names.map(
    (name) =>
      `    <service name="${name}" domain="at-n1"><drbd name="${name}" resource="${name}"/></service>`,
  );
  return `  <rm auto_failback="off" max_parallel="${parallel}">
    <failoverdomains>
      <failoverdomain name="at-n1" ordered="1"><failoverdomainnode name="n1" priority="1"/><failoverdomainnode name="n2" priority="2"/></failoverdomain>
    </failoverdomains>
${services.join('\n')}
  </rm>`;
}
