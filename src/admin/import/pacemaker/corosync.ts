/** Reads the node addresses and the quorum settings from corosync.conf. */
import type { Findings, Place } from '../findings.ts';
import type { SourceText } from '../ha-cf-lines.ts';

export interface Setting {
  readonly value: string;
  readonly place: Place;
}

export interface Corosync {
  readonly state: 'read' | 'invalid' | 'not-given';
  /** The settings outside `nodelist`, by their path, such as `totem.token`. */
  readonly settings: ReadonlyMap<string, Setting>;
  readonly nodes: readonly ReadonlyMap<string, Setting>[];
}

export const NO_COROSYNC: Corosync = { state: 'not-given', settings: new Map(), nodes: [] };

/** The settings that are converted, or that only concern Corosync's own transport and logs. */
const HANDLED =
  /^(?:totem\.(?:version|cluster_name|cluster_uuid|config_version|token|transport|secauth|crypto_\w+|ip_version)|logging\..*|quorum\.(?:provider|two_node|device\.(?:model|net\.host)))$/;
const MAX_DEPTH = 8;

/** Reports syntax errors, and notes the settings that are not converted. */
export function readCorosync({ file, text }: SourceText, findings: Findings): Corosync {
  const settings = new Map<string, Setting>();
  const nodes: Map<string, Setting>[] = [];
  const path: string[] = [];
  const fail = (line: number | undefined, message: string): Corosync => {
    findings.problem(
      { file, line },
      `${message}. Use the file that Corosync reads, usually /etc/corosync/corosync.conf`,
    );
    return { ...NO_COROSYNC, state: 'invalid' };
  };
  for (const [index, raw] of text.split(/\r\n|\n|\r/).entries()) {
    const line = raw.trim();
    if (line === '' || line.startsWith('#')) continue;
    const [, name = '', mark, value = ''] = /^([\w.-]+)\s*([:{])(.*)$/s.exec(line) ?? [];
    if (line === '}' && path.length > 0) path.pop();
    else if (mark === '{' && value.trim() === '' && path.length < MAX_DEPTH) {
      path.push(name);
      if (path.join('.') === 'nodelist.node') nodes.push(new Map());
    } else if (mark === ':') {
      const setting = { value: value.trim(), place: { file, line: index + 1 } };
      if (path.join('.') === 'nodelist.node') nodes.at(-1)?.set(name, setting);
      else settings.set([...path, name].join('.'), setting);
    } else return fail(index + 1, 'expected "name {", "name: value" or "}"');
  }
  if (path.length > 0) return fail(undefined, `the section ${path.join('.')} is not closed`);
  if (![...settings.keys()].some((key) => key.startsWith('totem.')))
    return fail(undefined, 'the file has no totem section');
  const ignored = [...settings.keys()].filter((key) => !HANDLED.test(key));
  if (ignored.length > 0)
    findings.note(
      { file, line: undefined },
      `these settings are not converted, so Picket's defaults apply: ${ignored.join(', ')}`,
    );
  return { state: 'read', settings, nodes };
}
