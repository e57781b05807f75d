/** The limit for a takeover: a host without a cluster manager runs `virsh start` for all guests concurrently. */
import { bootTimes, type Plan, type Result, timesOf, withGuests } from './guests.ts';

const START_ALL = 'date +%s%3N; for guest; do virsh --quiet start "$guest" >&2 & done; wait';

export function measureVirsh(plan: Plan): Promise<Result> {
  return withGuests(plan, { smallBmc: {} }, async (lab, libvirt, guests) => {
    await lab.boot('n1');
    await libvirt.ready('n1');
    for (const guest of guests) await guest.define('n1');
    const { stdout, stderr } = await lab.exec('n1', ['sh', '-c', START_ALL, 'sh', ...plan.names], {
      timeout: 120_000,
    });
    if (stderr.includes('error:')) throw new Error(stderr);
    return timesOf(await bootTimes(lab, plan.names), Number(stdout));
  });
}
