/** `clustat` with its options, tables, XML and exit codes. */
import { createControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import { pause } from '#src/base/ports.ts';
import { findNode } from '#src/config/node-names.ts';
import { noSuchService, serviceId } from '#src/config/services/no-service.ts';
import { createClock } from '#src/host/clock.ts';
import { VERSION } from '#src/wire/version.ts';
import { clustatText } from './rgmanager/clustat-text.ts';
import { type ClustatView, clustatView, memberExit, serviceExit } from './rgmanager/clustat-view.ts';
import { clustatXml, type XmlOptions } from './rgmanager/clustat-xml.ts';
import { getopt } from './rgmanager/getopt.ts';
import { run } from './shared/run.ts';
import { socketPath } from './shared/socket-path.ts';
import { print, printError } from './shared/terminal.ts';

interface Options {
  member?: string;
  service?: string;
  /** The refresh interval in seconds, or 0 to print once. */
  interval: number;
  xml: boolean;
  long: boolean;
  /** -I and -Q report a single value. */
  only?: 'id' | 'quorum';
}

const USAGE = `usage: clustat <options>
    -i <interval>      Refresh every <interval> seconds. May not be used with -x.
    -I                 Display local node ID and exit
    -m <member>        Display status of <member> and exit
    -s <service>       Display status of <service> and exit
    -v                 Display version and exit
    -x                 Dump information as XML
    -Q                 Return 0 if quorate, 1 if not (no output)
    -f                 Enable fast clustat reports (accepted; Picket's always are)
    -l                 Use long format for services`;

/** The messages that perror() prints for system errors. */
const PERROR: Readonly<Record<string, string>> = {
  ENOENT: 'No such file or directory',
  ECONNREFUSED: 'Connection refused',
  EACCES: 'Permission denied',
};

await run('clustat', async () => {
  const options = readOptions(process.argv.slice(2));
  if (typeof options === 'number') return options;
  const clock = createClock();
  for (;;) {
    const code = await show(options);
    if (options.interval === 0) return code;
    await pause(clock, options.interval * 1000);
  }
});

function readOptions(args: readonly string[]): Options | number {
  const options: Options = { interval: 0, xml: false, long: false };
  const given = getopt('clustat', args, 'fIi:lm:Qs:vxh?');
  for (const { option, value = '', message } of given.options) {
    switch (option) {
      case 'i':
        if (!/^[1-9]\d*$/.test(value)) {
          printError(`Error: '-i' needs a number of seconds, not '${value}'`);
          return 1;
        }
        options.interval = Number(value);
        break;
      case 'x':
        if (options.interval > 0) {
          printError("Error: Options '-i' and '-x' are mutually exclusive");
          return 1;
        }
        options.xml = true;
        break;
      case 'm':
        options.member = value;
        break;
      case 's':
        options.service = serviceId(value);
        break;
      case 'l':
        options.long = true;
        break;
      case 'I':
        options.only = 'id';
        break;
      case 'Q':
        options.only = 'quorum';
        break;
      case 'f':
        break;
      case 'v':
        print(`clustat version ${VERSION}`);
        return 0;
      default:
        if (message !== undefined) {
          printError(`${message}\n${USAGE}`);
          return 1;
        }
        print(USAGE);
        return 0;
    }
  }
  if (given.operands.length > 0) {
    printError(USAGE);
    return 1;
  }
  return options;
}

async function show(given: Options): Promise<number> {
  const status = await createControlClient(socketPath()).status().catch(explainAbsence);
  if (status === undefined) return 1;
  const view = clustatView(status);
  const { member: wanted, service } = given;
  const options = { ...given, service, member: wanted && (findNode(view.members, wanted)?.name ?? wanted) };
  if (options.only === 'quorum') return view.quorate ? 0 : 1;
  if (options.only === 'id') {
    print(`0x${status.nodeId.toString(16).padStart(8, '0')}`);
    return 0;
  }
  const width = process.stdout.isTTY ? process.stdout.columns : 80;
  const lines = options.xml
    ? clustatXml(view, options)
    : clustatText(view, { ...options, width, at: status.at });
  if (options.interval > 0) process.stdout.write('\x1b[H\x1b[2J');
  print(lines.join('\n'));

  if (service !== undefined && view.manages && view.services.every(({ name }) => name !== service))
    printError(`clustat: ${noSuchService(service, status.services)}`);
  return exitOf(view, options);
}

/** The exit code for -m takes precedence. The exit code for -s is used only if the member is online. */
function exitOf(view: ClustatView, { member, service }: XmlOptions): number {
  const ofMember = member === undefined ? 0 : memberExit(view, member);
  if (ofMember !== 0 || service === undefined) return ofMember;
  return serviceExit(view, service);
}

/** Prints rgmanager's error message, followed by Picket's, which includes the remedy. */
function explainAbsence(error: unknown): undefined {
  if (!(error instanceof ControlError)) throw error;
  printError(`Could not connect to CMAN: ${PERROR[error.code ?? ''] ?? 'Input/output error'}`);
  printError(`clustat: ${error.message}`);
  return undefined;
}
