/** A check of a wrong address ends with a timeout, so it can outlast the check of the corrected address. */
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { createDeviceWatch } from '#src/cluster/fence-devices/device-watch.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createAgentCatalog } from '#src/fencing/agents/catalog.ts';
import { driverOf } from '#src/fencing/drivers/select.ts';
import { smallBmc } from '#test/fencing/support/small-bmc.ts';
import { method, realPorts } from '#test/fencing/support/world.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

test.each(['password', 'timeout'])('a late failure with the previous %s is ignored', async (setting) => {
  const corrected = (await smallBmc()).ipmi();
  const attributes = { ...corrected.attributes, password: 'wrong' };
  const wrong = setting === 'password' ? { ...corrected, attributes } : { ...corrected, timeout: 0 };
  const driver = driverOf(corrected.agent);
  const { call } = driver;
  const [started, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const spy = vi.spyOn(driver, 'call').mockImplementationOnce(async (...all) => {
    const answer = await call(...all);
    started.resolve();
    await released.promise;
    return answer;
  });
  onTestFinished(() => spy.mockRestore());

  let device = wrong as typeof corrected;
  const plain = clusterConfig({ nodes: 2, services: [] });
  const config = (): ClusterConfig => ({
    ...plain,
    nodes: plain.nodes.map((node) => ({ ...node, fence: [method('bmc', device)] })),
  });
  const ports = realPorts();
  const watch = createDeviceWatch({
    self: 2,
    config,
    ports,
    catalog: createAgentCatalog(ports),
    beingFenced: () => false,
    alive: () => 'boot/1',
    recordedFaults: () => [],
    emit() {},
    changed() {},
  });
  onTestFinished(() => watch.stop());

  watch.start();
  await started.promise;
  device = corrected;
  watch.start();
  await vi.waitFor(() => expect(watch.faults()).toEqual([]), { timeout: 20_000 });
  released.resolve();
  await spy.mock.results[0]?.value;
  await setImmediate();
  expect(watch.faults()).toEqual([]);
});
