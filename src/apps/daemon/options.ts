/** picketd's command line. */
import { parseArgs } from 'node:util';
import type { LogLevel } from '#src/host/log.ts';

const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error'];

export interface DaemonOptions {
  readonly config: string;
  /** Name of this node in cluster.xml; by default the one that fits the host's name. */
  readonly node: string | undefined;
  readonly state: string;
  readonly run: string;
  readonly bootIdFile: string | undefined;
  readonly dmiFolder: string | undefined;
  /** Device to use in place of that in cluster.xml. */
  readonly watchdog: string | undefined;
  /** Where metrics are served over TCP; see metrics-address.ts. */
  readonly metrics: string;
  readonly logLevel: LogLevel;
}

export const USAGE = `usage: picketd [options]

  --config FILE        cluster.xml (default /etc/picket/cluster.xml)
  --node NAME          this node's name in cluster.xml (default: the host's name)
  --state FOLDER       what must survive a reboot (default /var/lib/picket)
  --run FOLDER         control socket and pid files (default /run/picket)
  --boot-id-file FILE  a boot id of its own, for nodes that share a kernel (containers, labs)
  --dmi FOLDER         who this machine is, for nodes that share a kernel (default /sys/class/dmi/id)
  --watchdog DEVICE    in place of the device of <watchdog>; a plain file outside /dev, for labs
  --metrics [IP:]PORT  serve GET /metrics there, for Prometheus (default PICKET_METRICS, or not at all)
  --log-level LEVEL    ${LOG_LEVELS.join(', ')} (default info, or PICKET_LOG)
  --version
  --help

Runs in the foreground and logs to standard output: JSON, but plain lines for journald unless PICKET_LOG_FORMAT is json. SIGTERM moves the services away and leaves the
cluster; SIGHUP reads cluster.xml again.
`;

/** Throws Error with one line for the user. */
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
      run: { type: 'string', default: '/run/picket' },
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
    dmiFolder: values.dmi,
    watchdog: values.watchdog,
    metrics: values.metrics,
    logLevel,
  };
}
