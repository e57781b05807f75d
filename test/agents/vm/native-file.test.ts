/** Files for xm and xl are converted to the same libvirt guest each time, or rejected with a remedy. */
import { describe, expect, it } from 'vitest';
import { type Script, scriptLibvirt } from './scripted-libvirt.ts';

const OFF = 'shut off (shutdown)';
const RUNS = 'running (booted)';

describe('an xl configuration', () => {
  /** The result of libvirt's conversion of `phy:/dev/drbd0,xvda,w`. */
  const DEFINED = `<domain type='xen'>
  <name>g</name>
  <uuid>05e4a4c1-6dc3-4d7b-afaa-6da1f126306e</uuid>
  <devices>
    <disk type='file' device='disk'>
      <driver name='qemu' type='raw'/>
      <source file='/dev/drbd0'/>
      <target dev='xvda' bus='xen'/>
    </disk>
  </devices>
</domain>`;
  /** `defined` receives the XML that is passed to libvirt. */
  const start = async (
    script: Script,
    files: Readonly<Record<string, string>>,
    attributes = {},
    defined: string[] = [],
  ) => {
    const { operation, ...world } = scriptLibvirt(
      {
        domstate: [{ error: "failed to get domain 'g'" }, RUNS],
        'domxml-from-native': [DEFINED],
        ...script,
      },
      { hypervisor: 'xen', ...attributes },
    );
    const read = async (path: string): Promise<Uint8Array | undefined> =>
      files[path] === undefined ? undefined : new TextEncoder().encode(files[path]);
    const { commands } = operation.ports;
    const run: typeof commands.run = (command, cancel) => {
      if (command.args.includes('define')) defined.push(command.input ?? '');
      return commands.run(command, cancel);
    };
    const ports = {
      ...operation.ports,
      files: { ...operation.ports.files, read },
      commands: { ...commands, run },
    };
    const result = await world.during(world.agent.start({ ...operation, ports }));
    return { result, calls: world.calls };
  };

  it.each([
    ['/etc/xen/g', {}],
    ['/etc/xen/g.cfg', {}],
    ['/srv/guests/g', { path: '/srv/guests' }],
    ['/srv/g.cfg', { xmlfile: '/srv/g.cfg' }],
  ])('in %s is converted for libvirt', async (file, attributes) => {
    const { result, calls } = await start({}, { [file]: 'name = "g"\nmemory = 128\n' }, attributes);
    expect(result).toEqual({ ok: true });
    expect(calls).toContain('domxml-from-native xen-xl /dev/stdin');
    expect(calls).toContain('define /dev/stdin');
  });

  it('is the same guest each time, on its block device', async () => {
    const defined: string[] = [];
    for (const known of [
      { error: 'none' },
      { error: 'none' },
      '<domain><name>g</name><uuid>AB</uuid></domain>',
    ]) {
      await start({ dumpxml: [known] }, { '/etc/xen/g': 'name = "g"\n' }, {}, defined);
    }
    const [first = '', second, third] = defined;
    expect(first).toContain("<disk type='block' device='disk'>");
    expect(first).toContain("<source dev='/dev/drbd0'/>");
    expect(first).toMatch(/<uuid>[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-a[0-9a-f]{3}-[0-9a-f]{12}<\/uuid>/);
    expect(second).toBe(first);
    expect(third).toContain('<uuid>ab</uuid>');
  });

  it('that libvirt cannot parse is reported with a remedy', async () => {
    const { result } = await start(
      { 'domxml-from-native': [{ error: 'configuration file syntax error: 3: expecting a name' }] },
      { '/etc/xen/g': 'import os\n' },
    );
    expect(result).toMatchObject({
      ok: false,
      reason: expect.stringMatching(
        /^libvirt cannot parse \/etc\/xen\/g: .*expecting a name.*define FILE on each node$/,
      ),
    });
  });

  it('with a disk that Xen would promote automatically is rejected with a remedy', async () => {
    const { result, calls } = await start({}, { '/etc/xen/g': 'name = "g"\ndisk = [ "drbd:g0,xvda,w" ]\n' });
    expect(result).toMatchObject({
      ok: false,
      reason: expect.stringMatching(
        /drbdadm sh-dev g0.*<drbd name="g0" resource="g0"\/> before the guest in cluster\.xml$/,
      ),
    });
    expect(calls).not.toContain('define /dev/stdin');
  });

  it('is ignored if libvirt already has the guest, unless cluster.xml names the file', async () => {
    const { calls } = await start({ domstate: [OFF, OFF, RUNS] }, { '/etc/xen/g': 'name = "g"\n' });
    expect(calls.filter((call) => call.startsWith('domxml'))).toEqual([]);
  });
});
