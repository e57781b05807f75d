/** drbdadm and drbdsetup from DRBD 8.4, with their arguments, messages and exit codes. */
import { configXml, connectionState, type Shown, showText, statusText } from './forms.ts';
import { REFUSALS, type Refusal, type Resource } from './resource.ts';

export interface Answer {
  readonly code: number;
  readonly output?: string;
  readonly errors?: string;
}

/** The resources on one host. */
export interface ToolHost {
  readonly node: string;
  readonly handlers: Readonly<Record<string, string>>;
  resource(name: string): Resource | undefined;
  /** By name; also those that are down. */
  shown(): readonly Shown[];
}

/** Numbers and texts of drbdsetup's other failures. */
const STILL_BOTH =
  '??: Failure: (164) Can not clear allow_two_primaries as long as\nthere a primaries on both sides';
const CONFIGURED = 'Failure: (124) Device is attached to a disk (use detach first)';

type Command = (resource: Resource, node: string, options: readonly string[]) => Promise<Answer>;

function refused(refusal: Refusal): string {
  return `State change failed: (${refusal}) ${REFUSALS[refusal]}`;
}

const COMMANDS: Readonly<Record<string, Command>> = {
  primary: async (resource, node, options) =>
    changed(await resource.primary(node, options.includes('--force'))),
  secondary: async (resource, node) => changed(await resource.secondary(node)),
  down: async (resource, node) => changed(await resource.down(node)),
  disconnect: async (resource, node) => changed(await resource.disconnect(node)),
  async connect(resource, node, options) {
    await resource.connect(node, options.includes('--discard-my-data'));
    return { code: 0 };
  },
  async adjust(resource, node) {
    return (await resource.adjust(node)) ? { code: 0 } : { code: 1, errors: STILL_BOTH };
  },
  async up(resource, node) {
    if (resource.side(node).up) return { code: 1, errors: CONFIGURED };
    await resource.adjust(node);
    return { code: 0 };
  },
  async 'net-options'(resource, node, options) {
    const wanted = /^--allow-two-primaries(?:=(yes|no))?$/.exec(options[0] ?? '');
    if (wanted === null || options.length !== 1)
      return { code: 20, errors: `not played: ${options.join(' ')}` };
    const done = await resource.allowTwoPrimaries(node, wanted[1] !== 'no');
    return done ? { code: 0 } : { code: 10, errors: STILL_BOTH };
  },
  async 'resume-io'(resource, node) {
    await resource.resumeIo(node);
    return { code: 0 };
  },
};

/** Commands that work without the kernel module, and print one line for each resource. */
const QUERIES: Readonly<Record<string, (shown: Shown) => string>> = {
  'sh-resources': ({ name }) => name,
  'sh-minor': ({ minor }) => String(minor),
  // The loop device also serves as the DRBD device that the guests open.
  'sh-dev': ({ device }) => device,
  'sh-ll-dev': ({ device }) => device,
  role: ({ side }) => (side.up ? `${side.role}/${side.peerRole}` : 'Unconfigured'),
  cstate: ({ side }) => connectionState(side),
  dstate: ({ side }) => (side.up ? `${side.disk}/${side.peerDisk}` : 'Unconfigured'),
};

function changed(refusal: Refusal | undefined): Answer {
  return refusal === undefined ? { code: 0 } : { code: refusal === '-2' ? 17 : 11, errors: refused(refusal) };
}

/** Options may appear anywhere, as with getopt. */
function sorted(argv: readonly string[]): {
  readonly names: readonly string[];
  readonly options: readonly string[];
} {
  return {
    names: argv.filter((word) => !word.startsWith('-')),
    options: argv.filter((word) => word.startsWith('-')),
  };
}

export async function drbdadm(argv: readonly string[], host: ToolHost): Promise<Answer> {
  const { names, options } = sorted(argv);
  const [command = '', ...wanted] = names;
  const query = QUERIES[command];
  const act = COMMANDS[command];
  if (query === undefined && act === undefined && command !== 'dump-xml')
    return { code: 1, errors: `drbdadm: Unknown command '${command}'` };
  const all = host.shown();
  const everything =
    wanted[0] === 'all' || (wanted.length === 0 && /^(sh-resources|dump-xml)$/.test(command));
  if (!everything && wanted.length === 0) return { code: 1, errors: 'No resource names specified' };
  const strange = wanted.find((name) => !everything && host.resource(name) === undefined);
  if (strange !== undefined)
    return { code: 1, errors: `'${strange}' not defined in your config (for this host).` };
  const shown = all.filter(({ name }) => everything || wanted.includes(name));
  if (query !== undefined) return { code: 0, output: lines(shown.map(query)) };
  if (act === undefined) return { code: 0, output: configXml(shown, host.handlers) };
  for (const { name, minor } of shown) {
    const answer = await act(host.resource(name) as Resource, host.node, options);
    if (answer.code === 0) continue;
    const by = `Command 'drbdsetup-84 ${command} ${minor}' terminated with exit code ${answer.code}`;
    return {
      code: answer.code,
      errors: `${answer.errors?.startsWith('??') ? '' : `${minor}: `}${answer.errors}\n${by}`,
    };
  }
  return { code: 0 };
}

/** Handles every command except `events2`, which keeps running. */
export async function drbdsetup(argv: readonly string[], host: ToolHost): Promise<Answer> {
  const { names, options } = sorted(argv);
  const [command = '', wanted = 'all'] = names;
  if (command === 'down') return changed(await host.resource(wanted)?.down(host.node));
  if (command === 'outdate') {
    const { name = '' } = host.shown().find(({ minor }) => String(minor) === wanted) ?? {};
    const resource = host.resource(name);
    return resource
      ? changed(await resource.outdate(host.node))
      : { code: 20, errors: `Cannot determine minor device number of device '${wanted}'` };
  }
  const print = { status: statusText, show: showText }[command];
  const strange = options.find((option) => !/^--(verbose|statistics|color|show-defaults)/.test(option));
  if (print === undefined || strange !== undefined) {
    const usage = `\nUSAGE: drbdsetup-84 command device arguments options\n`;
    return { code: 20, output: usage, errors: `drbdsetup-84: unrecognized option '${strange ?? command}'` };
  }
  if (command === 'status' && !options.includes('--verbose'))
    return { code: 20, errors: 'the lab models only drbdsetup status --verbose' };
  const shown = host.shown().filter(({ name, side }) => side.up && ['all', name].includes(wanted));
  return shown.length === 0 && wanted !== 'all'
    ? { code: 10, errors: `${wanted}: No such resource` }
    : { code: 0, output: print(shown) };
}

function lines(all: readonly string[]): string {
  return all.map((line) => `${line}\n`).join('');
}
