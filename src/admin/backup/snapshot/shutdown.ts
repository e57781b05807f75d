/** Stops a guest for a revert. After a failed upgrade, it may ignore the request, so the operator can set a limit. */
import type { Cluster } from '#src/admin/storage/node.ts';
import type { Report, Step } from '#src/admin/storage/plan.ts';
import { shutdownStep } from '#src/admin/storage/services.ts';
import { formatDuration } from '#src/base/duration.ts';
import { errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';

const POLL_MS: Millis = 500;

export function boundedShutdown(cluster: Cluster, guest: string, service: string, timeout: Millis): Step {
  const { client, clock, config, nodes } = cluster;
  const shutdown = shutdownStep(cluster, service, true);
  const dependents = dependentsOf(config.services, service);

  /** The time counts from picketd's request to the guest, which follows the stop of its dependents. */
  async function powerOffWhenDue(over: AbortSignal, report: Report): Promise<void> {
    for (let due: Millis | undefined; !over.aborted; await pause(clock, POLL_MS, over)) {
      const { services } = await client.status();
      const { state, owner } = services.find(({ id }) => id === service) ?? {};
      const isWaiting = services.some(
        (one) => dependents.includes(one.id) && !['stopped', 'disabled'].includes(one.state),
      );
      due = state === 'stopping' && !isWaiting ? (due ?? clock.now() + timeout) : undefined;
      if (due === undefined || clock.now() < due || over.aborted) continue;
      const exit = await nodes
        .find(({ name }) => name === owner)
        ?.attempt(['virsh', 'destroy', '--domain', guest]);
      if (exit?.code === 0)
        report(`${guest} did not shut down within ${formatDuration(timeout)}, and was powered off`);
      return;
    }
  }

  return {
    text: `${shutdown.text}, and power off ${guest} if that takes more than ${formatDuration(timeout)}`,
    async run(report) {
      const over = new AbortController();
      const watching = powerOffWhenDue(over.signal, report).catch((error: unknown) =>
        report(`Cannot limit the shutdown: ${errorMessage(error)}`),
      );
      try {
        await shutdown.run(report);
      } finally {
        over.abort();
        await watching;
      }
    },
  };
}
