/** Collects the attributes of a new `<alert>` from the arguments, files and prompts. The parser validates them. */
import type { Problem } from '#src/admin/setup/answers.ts';
import { askFor, valid } from '#src/apps/cli/shared/ask.ts';
import { readAddresses, unusedName } from '#src/config/alerts.ts';
import type { SetupPorts } from '../setup/ports.ts';
import { CliError } from '../shared/run.ts';

export interface GivenTarget {
  readonly kind: string | undefined;
  readonly destinations: readonly string[];
}

export interface TargetOptions {
  readonly urlFile?: string;
  readonly tokenFile?: string;
  readonly from?: string;
  readonly name?: string;
  readonly severity?: string;
  readonly remind?: string;
  readonly interval?: string;
}

type Ports = Pick<SetupPorts, 'asker' | 'readSecret'>;
type Attributes = Readonly<Record<string, string | undefined>>;

const URL_PROMPTS = {
  slack: 'URL of the Slack webhook',
  ntfy: 'URL of the ntfy topic',
  json: 'URL of the webhook',
  ping: "URL of the dead man's switch",
} as const;
const KINDS = ['mail', 'slack', 'ntfy', 'json', 'program', 'ping'] as const;
type Kind = (typeof KINDS)[number];

/** `taken` holds the names of the existing targets. */
export async function gatherTarget(
  given: GivenTarget,
  options: TargetOptions,
  taken: ReadonlySet<string>,
  ports: Ports,
): Promise<Attributes & { readonly name: string }> {
  if ([given.kind, ...given.destinations, options.urlFile].some((one) => one?.includes('://')))
    throw new CliError(
      'a URL is a secret, and other users can read the arguments of a command. Omit it to be prompted, or use --url-file FILE',
      2,
    );
  const kind =
    given.kind === undefined && ports.asker !== undefined
      ? await askFor<Kind>(ports.asker, `Kind of target (${KINDS.join(', ')})`, 'mail', readKind)
      : valid<Kind>(readKind(given.kind ?? ''));
  const { name = unusedName(kind, taken), from, severity, remind, interval } = options;
  const destination =
    kind === 'mail' || kind === 'program'
      ? await gatherLocal(kind, given.destinations, options, ports)
      : await gatherUrl(kind, given.destinations, options, ports);
  return { name, ...destination, from, severity, remind, interval };
}

function readKind(text: string): Kind | Problem {
  return KINDS.find((kind) => kind === text) ?? { problem: `the kind must be one of: ${KINDS.join(', ')}` };
}

async function gatherLocal(
  kind: 'mail' | 'program',
  destinations: readonly string[],
  { urlFile, tokenFile }: TargetOptions,
  { asker }: Ports,
): Promise<Attributes> {
  if ((urlFile ?? tokenFile) !== undefined)
    throw new CliError(`--url-file and --token-file do not apply to ${kind}`, 2);
  if (kind === 'program' && destinations.length > 1)
    throw new CliError('a program cannot have arguments. Use a script that passes them', 2);
  const [question, usage, read] =
    kind === 'mail'
      ? (['Email address', 'ADDRESS', readAddresses] as const)
      : (['Path of the program', 'PATH', readPath] as const);
  if (destinations.length > 0) return { [kind]: valid<string>(read(destinations.join(' '))) };
  if (asker === undefined)
    throw new CliError(`the destination is missing: picket notify add ${kind} ${usage}`, 2);
  return { [kind]: await askFor<string>(asker, question, undefined, read) };
}

function readPath(text: string): string | Problem {
  return text.startsWith('/') ? text : { problem: `"${text}" is not an absolute path` };
}

async function gatherUrl(
  kind: keyof typeof URL_PROMPTS,
  destinations: readonly string[],
  { urlFile, tokenFile }: TargetOptions,
  { asker, readSecret }: Ports,
): Promise<Attributes> {
  if (destinations.length > 0)
    throw new CliError(
      `${kind} takes no argument. Omit it to be prompted for the URL, or use --url-file FILE`,
      2,
    );
  if (urlFile === '-' && tokenFile === '-')
    throw new CliError('only one of --url-file and --token-file can read standard input', 2);
  const url = await (urlFile === undefined
    ? asker?.secret(`${URL_PROMPTS[kind]} (not shown)`)
    : readSecret(urlFile));
  if (url === undefined)
    throw new CliError('cannot prompt without a terminal. Missing option: --url-file FILE', 2);
  const asksToken = kind === 'ntfy' && urlFile === undefined;
  const token = await (tokenFile !== undefined
    ? readSecret(tokenFile)
    : asksToken
      ? asker?.secret('Access token (press Enter for none)')
      : undefined);
  const address = kind === 'ping' ? { ping: url.trim() } : { url: url.trim(), format: kind };
  return { ...address, token: token?.trim() || undefined };
}
