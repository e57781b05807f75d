/** Derives a client's methods from the operations table. */
import { locate, type NamedOperation, type One, type Operation } from './operation.ts';

/** Creates an object with a method for each of the operations. */
export function implement(
  operations: readonly NamedOperation[],
  call: (name: string, args: unknown[]) => unknown,
): object {
  const methods: Record<string, unknown> = {};
  for (const { name } of operations) {
    const [group = '', nested] = name.split('.');
    if (nested !== undefined) methods[group] ??= {};
    const [part, method] = locate(methods, name);
    part[method] = (...args: unknown[]) => call(name, args);
  }
  return methods;
}

/** The methods that call the operations. */
export type Calls<T> = {
  readonly [K in keyof T]: One<T[K]> extends Operation<infer Args, unknown, infer Seen>
    ? (...args: Args) => Promise<Seen>
    : Calls<T[K]>;
};
