/** The output of `picket config diff`: the effect of a push on each service, and any reasons to refuse it. */
import type { ConfigDiff, ConfigServiceDiff } from '#src/api/types/config-results.ts';

export function diffLines(diff: ConfigDiff): readonly string[] {
  const { from, to, services, others, objections } = diff;
  if (to === null) return ['the file has errors, so nothing would change'];
  const names = `version ${from.version} (${short(from.digest)}) -> version ${to.version} (${short(to.digest)})`;
  if (from.digest === to.digest)
    return [`version ${from.version} (${short(from.digest)}) is already active: no differences`];
  const nothing = services.length + others.length === 0;
  return [
    names,
    ...(nothing ? ['nothing stops, starts or changes'] : []),
    ...services.flatMap(serviceLines),
    ...(others.length === 0
      ? []
      : [`other changes${objections.length === 0 ? ', applied immediately' : ''}: ${others.join('; ')}`]),
    ...objections.map((objection) => `refused: ${objection}`),
  ];
}

function serviceLines(diff: ConfigServiceDiff): readonly string[] {
  const { service, change, owner, settings, leftAlone } = diff;
  const where = owner === null ? 'not running' : `running on ${owner}`;
  if (leftAlone) return [`${service} is removed (${where}): its resources are not stopped`];
  const head = `${service} is ${change} (${change === 'added' ? 'new' : where})`;
  if (change === 'changed' && owner === null) return [head, ...changedLines(diff)];
  return [
    head,
    ...changedLines(diff),
    ...list('stop', diff.stop),
    ...list('start', diff.start),
    ...list('reconfigure without a restart', diff.reconfigure),
    ...(settings.length > 0 && diff.stop.length + diff.start.length === 0
      ? ['  no resources are stopped']
      : []),
  ];
}

function changedLines({ changed, settings }: ConfigServiceDiff): readonly string[] {
  return [
    ...(settings.length > 0 ? [`  settings: ${settings.join(', ')}`] : []),
    ...changed.map(({ resource, attributes }) => `  ${resource}: ${attributes.join(', ')}`),
  ];
}

function list(what: string, resources: readonly string[]): readonly string[] {
  return resources.length === 0 ? [] : [`  ${what}: ${resources.join(', ')}`];
}

function short(digest: string): string {
  return digest.slice(0, 12);
}
