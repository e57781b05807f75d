/** Sensor faults in OpenIPMI's ipmi_sim, as ipmitool and two real daemons report them. */
import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { createCluster, type Daemon } from '#test/daemon/harness.ts';
import { TOLERANT } from '#test/daemon/settings.ts';
import { BMC_PASSWORD, startBmc } from '#test/fencing/support/bmc.ts';
import { SERVER, sensorRecord, type TestSensor } from '#test/fencing/support/sdr.ts';
import { run } from '#test/lab/run.ts';

type Values = Partial<Record<keyof typeof SERVER, number>>;

/** The value of a discrete sensor is its state bits. The second power supply slot is empty. */
const HEALTHY: Values = {
  inlet: 25,
  fan: 60,
  voltage: 60,
  ps1: 1,
  ps2: 0,
  redundancy: 1,
  intrusion: 1,
  cpu: 50,
};
const FAULTY: Values = { fan: 0, voltage: 0, ps2: 0x09, redundancy: 0x02, cpu: 95 };

function emulate(sensor: TestSensor, file: string): string {
  const at = `0x20 ${sensor.lun ?? 0} ${sensor.number}`;
  const none = '0'.repeat(15);
  return `sensor_add ${at} ${sensor.type} ${sensor.reading} poll 200 file "${file}"
${sensor.reading === 1 ? `sensor_set_threshold ${at} settable 111111 100 90 80 2 5 10` : ''}
sensor_set_event_support ${at} enable scanning per-state ${none} ${none} ${none} ${none}
main_sdr_add 0x20 ${[...sensorRecord(sensor)].join(' ')}
`;
}

async function causes(daemon: Daemon): Promise<readonly string[]> {
  const { conditions = [] } = await daemon.status();
  return conditions.filter(({ area }) => area === 'hardware').map(({ node, cause }) => `${node}: ${cause}`);
}

test('both nodes show the faults that ipmitool shows, and the faulty node can still be fenced', async () => {
  const directory = await mkdtemp(`${tmpdir()}/picket-sensors-`);
  onTestFinished(() => rm(directory, { recursive: true }));
  async function set(values: Values): Promise<void> {
    for (const [name, value] of Object.entries(values)) {
      await writeFile(`${directory}/new`, `${value}\n`);
      await rename(`${directory}/new`, `${directory}/${name}`);
    }
  }
  await set(HEALTHY);
  const sensors = Object.entries(SERVER).map(([name, sensor]) => emulate(sensor, `${directory}/${name}`));
  const bmc = await startBmc(sensors.join(''));
  onTestFinished(bmc.stop);
  const { attributes } = bmc.ipmi();
  const login = Object.entries(attributes).map(([key, value]) => `${key}="${value}"`);
  const device = [/agent="[^"]*" plug="n2"/, `agent="fence_ipmi" ${login.join(' ')}`] as const;
  const cluster = await createCluster({ heartbeat: TOLERANT, spoil: [device] });
  const [n1, n2] = await cluster.startPair();
  const both = () => Promise.all([n1, n2].map(causes));
  const withinMinute = { timeout: 60_000, interval: 1_000 };

  await set(FAULTY);
  const expected = [
    'n2: sensor "PS2 Status" reports lost input power, sensor "PS Redundancy" reports lost redundancy',
    'n2: sensor "Fan1A RPM" reports a speed below the critical threshold',
    'n2: sensor "CPU2 Temperature" reports a temperature above the critical threshold',
  ];
  await expect.poll(both, withinMinute).toEqual([expected, expected]);

  const options = `-I lanplus -C 3 -H 127.0.0.1 -p ${attributes['ipport']} -U admin -E sdr elist`;
  const { stdout } = await run(['ipmitool', ...options.split(' ')], { env: { IPMI_PASSWORD: BMC_PASSWORD } });
  expect(stdout).toMatch(/^Inlet Temp .*\| ok /m);
  expect(stdout).toMatch(/^Fan1A RPM .*\| lnr /m);
  expect(stdout).toMatch(/^CPU2 Temperature .*\| ucr /m);
  expect(stdout).toMatch(/^PS1 Status .*\| Presence detected$/m);
  expect(stdout).toMatch(/^PS2 Status .*\| Presence detected, Power Supply AC lost$/m);
  expect(stdout).toMatch(/^PS Redundancy .*\| Redundancy Lost$/m);

  await set({ ...HEALTHY, fan: 0 });
  await expect.poll(both, withinMinute).toEqual([[expected[1]], [expected[1]]]);

  await cluster.configure({
    version: 2,
    heartbeat: TOLERANT,
    spoil: [device, ['<clusternode name="n2"', '$& ignore_hardware="md1, Fan1A RPM"']],
  });
  n1.signal('SIGHUP');
  await expect.poll(both, withinMinute).toEqual([[], []]);

  n2.signal('SIGSTOP');
  await expect.poll(bmc.orders, withinMinute).toContain('power 0');
  await cluster.cutPower('n2');
}, 240_000);
