/** picketd's command line. */
import { parseArgs } from 'node:util';
import type { LogLevel } from '#src/host/log.ts';

const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error'];

export interface DaemonOptions {
  readonly config: string;
  /** This node's name in cluster.xml. Defaults to the node that matches the host name. */
  readonly node: string | undefined;
  readonly state: string;
  readonly run: string;
  readonly bootIdFile: string | undefined;
  readonly dmiDirectory: string | undefined;
  /** Overrides the watchdog device in cluster.xml. */
  readonly watchdog: string | undefined;
  /** Where metrics are served over TCP; see metrics-address.ts. */
  readonly metrics: string;
  readonly logLevel: LogLevel;
}

export const RUN_DIRECTORY = '/run/picket';

export const USAGE = `usage: picketd [options]

  --config FILE        path of cluster.xml (default /etc/picket/cluster.xml)
  --node NAME          this node's name in cluster.xml (default: the host name)
  --state DIRECTORY    persistent state (default /var/lib/picket)
  --run DIRECTORY      control socket and PID files (default /run/picket)
  --boot-id-file FILE  separate boot ID, for nodes that share a kernel (containers, labs)
  --dmi DIRECTORY      machine identity, for nodes that share a kernel (default /sys/class/dmi/id)
  --watchdog DEVICE    override the <watchdog> device (labs can use a regular file outside /dev)
  --metrics [IP:]PORT  serve GET /metrics for Prometheus (default PICKET_METRICS, or disabled)
  --log-level LEVEL    ${LOG_LEVELS.join(', ')} (default info, or PICKET_LOG)
  --version
  --help

picketd runs in the foreground and logs JSON to standard output. Under journald it logs plain text, unless
PICKET_LOG_FORMAT is json. On SIGTERM it moves its services away and leaves the cluster. On SIGHUP it rereads cluster.xml.
`;

/** Throws an Error with a one-line message for the user. */
export function readOptions(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): DaemonOptions | 'help' | 'version' {
  const { values } = parseArgs({
    args: [...args],
    options: {
      config: { type: 'string', default: '/etc/picket/cluster.xml' },
      node: { type: 'string' },
      state: { type: 'string', default: '/var/lib/picket' },
      run: { type: 'string', default: RUN_DIRECTORY },
      'boot-id-file': { type: 'string' },
      dmi: { type: 'string' },
      watchdog: { type: 'string' },
      metrics: { type: 'string', default: env['PICKET_METRICS'] ?? '' },
      'log-level': { type: 'string', default: env['PICKET_LOG'] ?? 'info' },
      version: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return 'help';
  if (values.version) return 'version';
  const logLevel = LOG_LEVELS.find((level) => level === values['log-level']);
  if (logLevel === undefined) throw new Error(`log level must be one of ${LOG_LEVELS.join(', ')}`);
  return {
    config: values.config,
    node: values.node,
    state: values.state,
    run: values.run,
    bootIdFile: values['boot-id-file'],
    dmiDirectory: values.dmi,
    watchdog: values.watchdog,
    metrics: values.metrics,
    logLevel,
  };
}
