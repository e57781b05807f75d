/** `picket metrics`: prints Prometheus metrics for node_exporter's textfile collector. */
import { ControlError } from '#src/api/client-error.ts';
import { metricsText, up } from '#src/api/metrics/exposition.ts';
import type { CliCommand } from '../shared/subcommand.ts';
import { print } from '../shared/terminal.ts';

export function declareMetrics(program: CliCommand): void {
  program
    .command('metrics')
    .description("print Prometheus metrics for node_exporter's textfile collector")
    .example('metrics > picket.tmp && mv picket.tmp /var/lib/prometheus/node-exporter/picket.prom')
    .run(async (client) => {
      print((await client.metrics().catch(withoutDaemon)).trimEnd());
      return 0;
    });
}

/** Reports that the daemon is down, because a stale metrics file would not trigger an alert. */
function withoutDaemon(error: unknown): string {
  if (error instanceof ControlError && error.kind !== 'denied' && error.kind !== 'refused')
    return metricsText([up(false)]);
  throw error;
}
