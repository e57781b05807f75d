/** Runs the small BMC on loopback in the test process, until the test finishes. */
import { onTestFinished } from 'vitest';
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { type RunResult, run } from '#test/lab/run.ts';
import { type SimulatedChassis, simulatedChassis } from '#test/lab/small-bmc/chassis.ts';
import { type SmallBmc, type SmallBmcOptions, serveSmallBmc } from '#test/lab/small-bmc/serve.ts';
import { BMC_ONLOOKER, BMC_PASSWORD } from './bmc.ts';
import { device } from './world.ts';

export interface TestBmc extends SmallBmc {
  readonly chassis: SimulatedChassis;
  /** The built-in fence_ipmi for this BMC. */
  ipmi(attributes?: Readonly<Record<string, string>>, timeout?: Millis): FenceDevice;
  /** Runs the real ipmitool as the administrator, with suite 17 unless the arguments override it. */
  ipmitool(args: string, password?: string): Promise<RunResult>;
}

export async function smallBmc(options: Partial<Omit<SmallBmcOptions, 'chassis'>> = {}): Promise<TestBmc> {
  const chassis = simulatedChassis();
  const users = [
    { name: 'admin', password: BMC_PASSWORD, level: 4 },
    { name: BMC_ONLOOKER, password: BMC_ONLOOKER, level: 2 },
  ];
  const bmc = await serveSmallBmc({ users, chassis, ...options });
  onTestFinished(() => bmc.close());
  const [ip, ipport] = [options.host ?? '127.0.0.1', String(bmc.port)];
  const login = ['-I', 'lanplus', '-C', '17', '-H', ip, '-p', ipport, '-U', 'admin', '-E'];
  return {
    ...bmc,
    chassis,
    ipmi: (attributes = {}, timeout = 30_000) =>
      device({
        name: 'ipmi-node2',
        agent: 'fence_ipmi',
        timeout,
        attributes: { ip, ipport, username: 'admin', password: BMC_PASSWORD, ...attributes },
      }),
    ipmitool: (args, password = BMC_PASSWORD) =>
      run(['ipmitool', ...login, ...args.split(' ')], { env: { IPMI_PASSWORD: password } }),
  };
}
