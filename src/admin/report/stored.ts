/** Reads the state that is stored on this host: events, the ledger, cluster.xml versions and guest definitions. */
import { parseJson } from '#src/base/json.ts';
import { type Files, HostError, readText } from '#src/base/ports.ts';
import type { Cleaner } from '#src/config/secrets/cleaner.ts';
import { type Found, type ReportFile, type Span, safeName } from './host-part.ts';
import type { Places } from './known-secrets.ts';

type Reader = Pick<Files, 'read' | 'list'>;

const EVENTS_LIMIT = 6 * 1024 * 1024;
const GUESTS_LIMIT = 4 * 1024 * 1024;

/** An unreadable item is reported as a gap and does not affect the other items. */
export async function storedFiles(
  files: Reader,
  places: Places,
  span: Span,
  clean: Cleaner,
): Promise<readonly Found[]> {
  const part = async (what: string, read: Promise<Found>): Promise<Found> => {
    try {
      return await read;
    } catch (error) {
      if (error instanceof HostError || error instanceof SyntaxError) return gap(what, error.message);
      throw error;
    }
  };
  return Promise.all([
    part('events', readEvents(files, places.state, span, clean)),
    part('ledger', readLedger(files, places.state, clean)),
    part('cluster.xml', readConfig(files, places, clean)),
    part('guest definitions', readGuests(files, places, clean)),
  ]);
}

export function gap(what: string, why: string): Found {
  return { files: [], gaps: [{ what, why }] };
}

async function readEvents(files: Reader, state: string, { from, to }: Span, clean: Cleaner): Promise<Found> {
  const path = `${state}/events.jsonl`;
  const texts = await Promise.all(
    [`${path}.failovers`, `${path}.1`, path].map((file) => readText(files, file)),
  );
  if (texts.every((text) => text === undefined)) return gap('events', `${path} does not exist`);
  const [failovers = [], ...later] = texts.map((text = '') => text.split('\n').flatMap(readEvent));
  const events = later.flat();
  // Most events in the failover file are also in the other files.
  const known = new Set(events.map(identity));
  const all = [...failovers.filter((event) => !known.has(identity(event))), ...events];
  const wanted = all.filter(({ at }) => at >= from && at <= to);
  if (wanted.length === 0) return gap('events', 'none in this period');
  const lines = wanted.map((event) => JSON.stringify(clean.document(event)));
  let [first, size] = [lines.length, 0];
  while (first > 0 && size < EVENTS_LIMIT) size += lines[--first]?.length ?? 0;
  const text = `${lines.slice(first).join('\n')}\n`;
  return {
    files: [
      { name: 'events.jsonl', what: 'the events recorded by this node, one JSON object per line', text },
    ],
    gaps: first === 0 ? [] : [{ what: 'events', why: `truncated to the newest ${lines.length - first}` }],
  };
}

interface StoredEvent {
  readonly at: number;
  readonly message?: unknown;
}

function identity({ at, message }: StoredEvent): string {
  return `${at} ${String(message)}`;
}

/** A crash may have left a partial line. */
function readEvent(line: string): readonly StoredEvent[] {
  const event = parseJson<Partial<StoredEvent> | null>(line);
  return typeof event?.at === 'number' ? [event as StoredEvent] : [];
}

async function readLedger(files: Reader, state: string, clean: Cleaner): Promise<Found> {
  const path = `${state}/ledger`;
  const text = await readText(files, path);
  if (text === undefined) return gap('ledger', `${path} does not exist`);
  // The JSON follows a header line with the format and the checksum.
  const value = JSON.parse(text.slice(text.indexOf('\n') + 1)) as { readonly records?: unknown };
  const { records, ...head } = clean.document(value);
  const written = (Array.isArray(records) ? records : []).map((record: unknown) => {
    const { key, stamp, value: its } = record as Readonly<Record<string, unknown>>;
    return `${String(key)}\n${fields(its)}  stamp: ${oneLineOf(stamp)}\n`;
  });
  return {
    files: [
      {
        name: 'ledger.txt',
        what: 'the ledger (the agreed cluster state) as stored on this node',
        text: [`about the ledger\n${fields(head)}`, ...written].join('\n'),
      },
    ],
    gaps: [],
  };
}

function fields(value: unknown): string {
  if (typeof value !== 'object' || value === null) return `  ${oneLineOf(value)}\n`;
  return Object.entries(value)
    .map(([name, inner]) => {
      const shown = times(name, inner);
      return `  ${name}: ${typeof shown === 'string' ? shown.replaceAll('\n', '\n    ') : oneLineOf(shown)}\n`;
    })
    .join('');
}

function oneLineOf(value: unknown): string {
  return JSON.stringify(value, times) ?? '-';
}

/** Replaces Unix timestamps in milliseconds with ISO dates. */
function times(_name: string, value: unknown): unknown {
  return typeof value === 'number' && value > 1.5e12 && value < 4e12 ? new Date(value).toISOString() : value;
}

async function readConfig(files: Reader, { config, state }: Places, clean: Cleaner): Promise<Found> {
  const directory = `${state}/config`;
  const names = await files.list(directory).catch(() => []);
  const versions = names
    .filter((name) => /^\d+-[0-9a-f]+\.xml$/.test(name))
    .toSorted((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10));
  const history = clean.document(
    JSON.parse((await readText(files, `${directory}/history.json`)) ?? '[]'),
  ) as unknown;
  const newest = (Array.isArray(history) ? history[0] : undefined) as
    | { readonly version?: unknown; readonly digest?: unknown }
    | undefined;
  const activeName = `${String(newest?.version)}-${String(newest?.digest).slice(0, 32)}.xml`;
  const found: ReportFile[] = [];
  async function add(path: string, name: string, what: string): Promise<void> {
    const text = await readText(files, path);
    if (text !== undefined) found.push({ name, what: `${what}, without passwords`, text: clean.xml(text) });
  }
  for (const name of versions)
    if (name === activeName) await add(`${directory}/${name}`, 'cluster.xml', 'the active version');
    else await add(`${directory}/${name}`, `cluster-xml/${name}`, 'another version');
  await add(config, 'cluster-xml/file-on-this-node.xml', `${config} as it is now`);
  if (Array.isArray(history) && history.length > 0)
    found.push({
      name: 'cluster-xml/history.txt',
      what: 'who applied each version, when and why',
      text: `${JSON.stringify(history, times, 2)}\n`,
    });
  const isKnown = found.some(({ name }) => name === 'cluster.xml');
  return {
    files: found,
    gaps: isKnown ? [] : [{ what: 'the active cluster.xml', why: `not found in ${directory}` }],
  };
}

async function readGuests(files: Reader, { etc }: Places, clean: Cleaner): Promise<Found> {
  const directory = `${etc}/libvirt/qemu`;
  const names = (await files.list(directory).catch(() => [])).filter((name) => name.endsWith('.xml'));
  const found: ReportFile[] = [];
  let size = 0;
  for (const name of names.toSorted()) {
    const text = await readText(files, `${directory}/${name}`);
    size += text?.length ?? 0;
    if (text === undefined) continue;
    if (size > GUESTS_LIMIT)
      return { files: found, gaps: [{ what: 'guest definitions', why: 'truncated: too many guests' }] };
    const what = 'definition of a guest, without passwords';
    found.push({ name: `guests/${safeName(name)}`, what, text: clean.xml(text) });
  }
  return { files: found, gaps: [] };
}
