/** `picket test noop`: prints the operations that would start or stop a service, without running them. */
import { oneLine } from '#src/base/safe-text.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder, stopOrder } from '#src/config/resources/order.ts';
import { createFiles } from '#src/host/files.ts';
import { type OutputOptions, print, printJson } from '../shared/terminal.ts';
import { findService, readTestFile } from './file.ts';

export type TestOperation = 'start' | 'stop' | 'status';

/** Returns exit code 0 if the file defines the service. Other problems are left to `picket check`. */
export async function testNoop(
  op: TestOperation,
  path: string,
  wanted: string,
  { json }: OutputOptions,
): Promise<number> {
  const file = await readTestFile(createFiles(), path);
  const service = findService(file, wanted, path);
  const resources = operationsOf(op, service);
  if (json === true) printJson({ ok: true, service: service.id, op, resources });
  else for (const resource of resources) print(oneLine(`[${op}] ${resource}`));
  return 0;
}

/** IDs in order. A service precedes its resources, except in a stop. A guest is its own resource. */
export function operationsOf(op: TestOperation, service: ServiceConfig): readonly string[] {
  const around = service.kind === 'vm' ? [] : [service.id];
  const ids = (op === 'stop' ? stopOrder(service) : startOrder(service)).map(({ id }) => id);
  return op === 'stop' ? [...ids, ...around] : [...around, ...ids];
}
