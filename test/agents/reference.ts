/** The tables that docs/agents.md must contain. Only the meanings are written manually. */
import { expect } from 'vitest';
import type { MappedAttribute } from '#src/agents/mapped/mapped-type.ts';
import { TABLES } from '#src/agents/rgmanager-types.ts';
import type { Agent, AttributeSpec } from '#src/config/agent.ts';

/** Matchers for the heading and rows of the table for one type, without line endings. */
export function referenceOf(agent: Agent): readonly unknown[] {
  const mapped = TABLES.some(({ type }) => type === agent.type);
  const columns = mapped
    ? ['attribute', 'default', 'parameter', 'meaning']
    : ['attribute', 'default', 'meaning'];
  const rows = agent.attributes.map((spec) => rowOf(spec, mapped));
  return [line(columns), line(columns.map(() => '---')), ...rows];
}

function rowOf(spec: AttributeSpec, mapped: boolean): unknown {
  const { to, shapes } = spec as MappedAttribute;
  const parameter = to ?? shapes;
  const cells = [`\`${spec.name}\``, defaultOf(spec)];
  if (mapped) cells.push(parameter === undefined ? '' : `\`${parameter}\``);
  const reason = reasonOf(spec);
  if (reason !== undefined) return line([...cells, reason.replaceAll(/[|<]/g, '\\$&')]);
  const start = line(cells).replaceAll(/[^\w ]/g, '\\$&');
  return expect.stringMatching(new RegExp(`^${start} [^\\s|]`));
}

/** The manual gives the same reason as `picket check`. */
function reasonOf({ ignored, refused }: AttributeSpec): string | undefined {
  if (refused !== undefined) return `Not supported: ${refused.reason}; ${refused.hint}.`;
  return ignored === undefined ? undefined : `Ignored: ${ignored}.`;
}

function defaultOf({ required, inherit, default: fallback }: AttributeSpec): string {
  if (inherit !== undefined) return `\`${inherit}\` around it`;
  if (required) return 'required';
  return fallback === undefined ? '' : `\`${fallback}\``;
}

function line(cells: readonly string[]): string {
  return `| ${cells.join(' | ')} |`;
}
