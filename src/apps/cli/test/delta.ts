/** `picket test delta`: shows what a configuration change would stop and start, without applying it. */
import { agents } from '#src/agents/registry.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { configDelta, type ServiceDelta } from '#src/config/delta.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { createFiles } from '#src/host/files.ts';
import { type OutputOptions, print, printJson } from '../shared/terminal.ts';
import { readTestFile } from './file.ts';

/** Returns exit code 0 even if there are changes. Attribute values are never shown, because they may be secrets. */
export async function testDelta(before: string, after: string, { json }: OutputOptions): Promise<number> {
  const files = createFiles();
  const old = await readTestFile(files, before);
  const next = await readTestFile(files, after);
  const deltas = configDelta(old.services, next.services, agents);
  if (json === true) printJson({ ok: true, services: deltas.map(asJson) });
  else for (const line of deltaLines(deltas)) print(oneLine(line));
  return 0;
}

function deltaLines(deltas: readonly ServiceDelta[]): readonly string[] {
  return [
    '=== Changes ===',
    ...(deltas.length === 0 ? ['none'] : deltas.flatMap(changes)),
    '=== Operations (down-phase) ===',
    ...deltas.flatMap(downPhase),
    '=== Operations (up-phase) ===',
    ...deltas.flatMap(upPhase),
  ];
}

function changes(delta: ServiceDelta): readonly string[] {
  const { service, change, stop, start, changed, settings } = delta;
  if (change !== 'changed') return [`${service}: ${change}`];
  const again = new Set(start.map(({ id }) => id));
  const listed = new Set([
    ...changed.map(({ resource }) => resource),
    ...delta.removed,
    ...delta.added,
    ...delta.moved,
  ]);
  return [
    ...(settings.length > 0 ? [`${service}: ${settings.join(', ')}`] : []),
    ...changed.map(({ resource, attributes }) => `${service}, ${resource}: ${attributes.join(', ')}`),
    ...delta.removed.map((id) => `${service}, ${id}: removed`),
    ...delta.added.map((id) => `${service}, ${id}: added`),
    ...delta.moved.map((id) => `${service}, ${id}: moved under another parent`),
    ...stop
      .filter(({ id }) => again.has(id) && !listed.has(id))
      .map(({ id }) => `${service}, ${id}: restarted because a resource it depends on is restarted`),
  ];
}

function downPhase({ service, change, stop, leftAlone }: ServiceDelta): readonly string[] {
  if (leftAlone) return [`[no-op] ${service} was removed; it is not stopped if it is running`];
  const lines = operations('stop', stop);
  if (change === 'removed') return [`[kill] ${service}`, ...lines, ...itself('stop', service)];
  return lines.length === 0 ? [] : [`Node ${service} - CONDSTOP`, ...lines];
}

function upPhase({ service, change, start, reconfigure, settings }: ServiceDelta): readonly string[] {
  const lines = [...operations('reconfig', reconfigure), ...operations('start', start)];
  if (change === 'added') return [`[init] ${service}`, ...itself('start', service), ...lines];
  const own = settings.length > 0 ? itself('reconfig', service) : [];
  return lines.length + own.length === 0 ? [] : [`Node ${service} - CONDSTART`, ...own, ...lines];
}

/** The operation on the service itself. A guest has none, because it is its own resource. */
function itself(op: string, service: string): readonly string[] {
  return service.startsWith('vm:') ? [] : [`[${op}] ${service}`];
}

function operations(op: string, resources: readonly ResourceConfig[]): readonly string[] {
  return resources.map(({ id }) => `[${op}] ${id}`);
}

function asJson(delta: ServiceDelta): object {
  const { stop, start, reconfigure, ...rest } = delta;
  const ids = (resources: readonly ResourceConfig[]): readonly string[] => resources.map(({ id }) => id);
  return { ...rest, stop: ids(stop), start: ids(start), reconfigure: ids(reconfigure) };
}
