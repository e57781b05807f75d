/** `keep_apart` lists groups. Two services that have a group in common never share a node. */
import type { ServiceConfig } from '../model.ts';

export function apartGroups({ keepApart }: ServiceConfig): readonly string[] {
  return keepApart?.split(' ') ?? [];
}

export function commonApartGroup(one: ServiceConfig, other: ServiceConfig): string | undefined {
  const groups = new Set(apartGroups(other));
  return apartGroups(one).find((group) => groups.has(group));
}
