/** Generates the tables in docs/cluster-xml.md from the grammar, so that the reference matches the validation. */
import { formatDuration } from '#src/base/duration.ts';
import { BACKUP, VARIABLE } from '#src/config/grammar/backup.ts';
import { BMC_TIMER } from '#src/config/grammar/watchdog.ts';
import { CLUSTER } from '#src/config/grammar/cluster.ts';
import { CMAN, HEARTBEAT, LINK, PING, WITNESS } from '#src/config/grammar/links.ts';
import {
  ADDRESS,
  ALTNAME,
  CLUSTERNODE,
  DEVICE,
  FENCE_DAEMON,
  FENCEDEVICE,
  METHOD,
  UNFENCE_DEVICE,
} from '#src/config/grammar/nodes.ts';
import { ALERT, NOTIFY } from '#src/config/grammar/notify.ts';
import type { AttributeRule, ElementRule, ValueRule } from '#src/config/grammar/rules.ts';
import {
  ACTION,
  FAILOVERDOMAIN,
  FAILOVERDOMAINNODE,
  HEALTH,
  META_ATTRIBUTES,
  RM,
  SERVICE,
} from '#src/config/grammar/services.ts';
import { WATCHDOG } from '#src/config/grammar/watchdog.ts';
import { DESCRIPTIONS, type Description } from './descriptions.ts';

type Tabled = Pick<ElementRule, 'attributes' | 'ignored' | 'open'>;

const TABLES: Readonly<Record<string, Tabled>> = {
  cluster: CLUSTER,
  heartbeat: HEARTBEAT,
  link: LINK,
  ping: PING,
  cman: CMAN,
  witness: WITNESS,
  clusternode: CLUSTERNODE,
  address: ADDRESS,
  altname: ALTNAME,
  method: METHOD,
  device: DEVICE,
  unfence: UNFENCE_DEVICE,
  fencedevice: FENCEDEVICE,
  fence_daemon: FENCE_DAEMON,
  alert: ALERT,
  notify: NOTIFY,
  watchdog: WATCHDOG,
  bmc_timer: BMC_TIMER,
  backup: BACKUP,
  variable: VARIABLE,
  rm: RM,
  failoverdomain: FAILOVERDOMAIN,
  failoverdomainnode: FAILOVERDOMAINNODE,
  health: HEALTH,
  service: SERVICE,
  meta: { attributes: META_ATTRIBUTES, ignored: {}, open: false },
  action: ACTION,
};

const PLACE = /(<!-- table: (\w+) -->\n)[\s\S]*?(<!-- end of table -->)/g;

/** Regenerates every table between its markers in `text`. Throws for a table that is not in the grammar. */
export function withTables(text: string): string {
  return text.replace(PLACE, (_all, begin: string, name: string, end: string) => {
    const rule = TABLES[name];
    if (rule === undefined) throw new Error(`unknown table "${name}"`);
    return `${begin}${table(name, rule)}${end}`;
  });
}

/** Names of all tables that a reference must have. */
export const TABLE_NAMES: readonly string[] = Object.keys(TABLES);

function table(element: string, { attributes, ignored, open }: Tabled): string {
  const all = Object.entries(attributes);
  const used = all.filter(([, rule]) => rule.ignored === undefined);
  const texts = DESCRIPTIONS[element] ?? {};
  const stale = Object.keys(texts).find((name) => !used.some(([other]) => other === name));
  if (stale !== undefined) throw new Error(`remove ${element}.${stale} from tools/grammar/descriptions.ts`);
  const rows = used.map(([name, rule]) => {
    const text = texts[name];
    if (text === undefined) throw new Error(`describe ${element}.${name} in tools/grammar/descriptions.ts`);
    return row(name, rule, text);
  });
  if (open) rows.push('| any other | | | Passed to the agent unchanged. |');
  const head = ['| Attribute | Value | Default | Description |', '| --- | --- | --- | --- |'];
  const idle = reasons([
    ...all.flatMap(([name, rule]) => (rule.ignored === undefined ? [] : [[name, rule.ignored] as const])),
    ...Object.entries(ignored).map(([name, why]) => [`<${name}>`, why] as const),
  ]);
  const rest = idle.length === 0 ? [] : ['', `Ignored with a warning: ${idle.join('; ')}.`];
  const lines = [...(rows.length === 0 ? [] : [...head, ...rows]), ...rest];
  return `${lines.join('\n').replace(/^\n/, '')}\n`;
}

/** Names grouped by their reason. */
function reasons(all: readonly (readonly [name: string, reason: string])[]): readonly string[] {
  const groups = Map.groupBy(all, ([, reason]) => reason);
  return [...groups].map(([reason, group]) => {
    return `${group.map(([name]) => `\`${name}\``).join(', ')} (${escapeTags(reason)})`;
  });
}

function row(name: string, { value, required }: AttributeRule, [doc, shown]: Description): string {
  const fallback = required ? 'required' : shown === undefined ? '' : isWord(shown) ? `\`${shown}\`` : shown;
  return `| \`${name}\` | ${describe(value)} | ${fallback} | ${doc.replaceAll('|', '\\|')} |`;
}

function isWord(text: string): boolean {
  return !text.includes(' ') && !text.includes('`') && !['yes', 'no', 'none', 'deadtime'].includes(text);
}

function describe(rule: ValueRule): string {
  switch (rule.kind) {
    case 'text':
      return 'text';
    case 'name':
      return 'name';
    case 'label':
      return 'printable text';
    case 'path':
      return 'absolute path';
    case 'flag':
      return 'yes or no';
    case 'factor':
      return '1.0 to 9.99';
    case 'integer':
      return Number.isFinite(rule.max) ? `${rule.min} to ${rule.max}` : 'integer';
    case 'choice':
      return rule.choices.map((word) => `\`${word}\``).join(', ');
    case 'time': {
      const range = `${formatDuration(rule.min)} to ${formatDuration(rule.max)}`;
      return `${rule.style === 'plain' ? 'duration' : 'rgmanager duration'}, ${range}`;
    }
    case 'either':
      return rule.rules.map(describe).join('; ');
  }
}

/** Wraps tags in backticks, because Markdown would otherwise hide them. */
function escapeTags(text: string): string {
  return text.replace(/(?<!`)<([^>]*)>(?!`)/g, '`<$1>`');
}
