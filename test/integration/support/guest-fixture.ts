/** A fixture that creates hosts with guests before each test. */
import { afterEach, beforeEach } from 'vitest';
import { createGuestHosts, type GuestHosts, type GuestPlan } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { DEADTIME, type LabCluster } from '#test/lab/picket.ts';

/** Call this once per test file. Each test gets its own hosts, whose logs are printed if it fails. */
export function freshGuestHosts(
  plans: Readonly<Record<string, GuestPlan>>,
  deadtime: string = DEADTIME,
  cluster: Partial<LabCluster> = {},
): { readonly hosts: GuestHosts } {
  let hosts: GuestHosts | undefined;
  beforeEach(async ({ skip }) => {
    const missing = await libvirtMissing();
    skip(missing !== undefined, missing);
    hosts = await createGuestHosts(plans, { deadtime, cluster });
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts?.logs());
    await hosts?.destroy();
    hosts = undefined;
  });
  return {
    get hosts() {
      if (hosts === undefined) throw new Error('the hosts exist only within a test');
      return hosts;
    },
  };
}
