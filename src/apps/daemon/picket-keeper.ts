/** The process that renews the watchdog's lease while picketd is down. Its last argument is the run directory. */
import { runLeaseKeeper } from '#src/cluster/quorum/lease-keeper.ts';
import { createClock } from '#src/host/clock.ts';
import { createDatagrams } from '#src/host/datagrams.ts';
import { createRandom } from '#src/host/random.ts';
import { openKeptLease } from '#src/host/watchdog/keeper-process.ts';

const clock = createClock();
const lease = openKeptLease(process.argv.at(-1) ?? '', clock);
await runLeaseKeeper({ clock, lease, datagrams: createDatagrams(), random: createRandom() });
