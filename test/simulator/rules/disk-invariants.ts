/** Checks the second half of S1: two resources with the same `disk` attribute are never active together. */
import { parseJson } from '#src/base/json.ts';
import type { ReportViolation } from '#test/simulator/rules/invariants.ts';

export interface DiskInvariants {
  /** See ServiceWitness.resourceChanged. */
  changed(resource: string, node: number, attributes: string | undefined): void;
}

export function createDiskInvariants(report: ReportViolation): DiskInvariants {
  const writers = new Map<string, { readonly resource: string; readonly disk: string }>();
  return {
    changed(resource, node, attributes = '{}') {
      const writer = `${resource} on node ${node}`;
      const { disk } = (parseJson(attributes) ?? {}) as { readonly disk?: string };
      writers.delete(writer);
      if (disk === undefined) return;
      for (const [other, use] of writers)
        if (use.disk === disk && use.resource !== resource)
          report('S1', `disk ${disk} is written by ${writer} and by ${other}`);
      writers.set(writer, { resource, disk });
    },
  };
}
