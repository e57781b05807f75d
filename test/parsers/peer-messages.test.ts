/** Damaged arguments, replies and facts from a peer are refused and logged, and never reach a handler. */
import * as fc from 'fast-check';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { CallError } from '#src/cluster/base/call-error.ts';
import { CALLS, type CallName, type CallTo } from '#src/cluster/base/calls.ts';
import { reportKinds } from '#src/cluster/calls/reports.ts';
import { type ClusterRpcDeps, createClusterRpc } from '#src/cluster/calls/transport.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { epoch, member, view } from '#test/membership/support/samples.ts';
import { damaged, forAll } from './damaged.ts';

interface Node extends v.GenericSchema {
  readonly entries: Readonly<Record<string, Node>>;
  readonly options: readonly Node[];
  readonly items: readonly Node[];
  readonly wrapped: Node;
  readonly item: Node;
  readonly value: Node;
  readonly literal: unknown;
}

/** Each strict schema accepts one of these. */
const STRICT_VALUES = [
  1,
  'stop',
  'off',
  'lock',
  'check',
  'switch',
  'in',
  'listen',
  'look',
  'storage',
  'neighbor',
  'a'.repeat(64),
];

/** Values of the schema as a newer version might send them, with unknown fields and enumerated values. */
function valuesOf(schema: v.GenericSchema): fc.Arbitrary<unknown> {
  const node = schema as Node;
  const fields = () => Object.entries(node.entries).map(([name, one]) => [name, valuesOf(one)]);
  const generators: Record<string, () => fc.Arbitrary<unknown>> = {
    strict_object: () => fc.record({ ...Object.fromEntries(fields()), addedLater: fc.constant(1) }),
    record: () => fc.record({ some: valuesOf(node.value) }),
    array: () => fc.array(valuesOf(node.item), { maxLength: 1 }),
    tuple: () => fc.tuple(...node.items.map(valuesOf)),
    union: () => fc.oneof(...node.options.map(valuesOf)),
    literal: () => fc.constant(node.literal),
    picklist: () => fc.constantFrom<unknown>(...node.options, 'added-later'),
    string: () => fc.constantFrom('', 'n1'),
    number: () => fc.nat(9),
    boolean: () => fc.boolean(),
    unknown: () => fc.constant('anything'),
    custom: () => fc.constantFrom(...STRICT_VALUES.filter((value) => v.is(schema, value))),
  };
  return generators[node.type]?.() ?? valuesOf(node.wrapped);
}

/** Copies of the value in which one part has a type that no schema accepts in its place. */
function corruptions(value: unknown): readonly unknown[] {
  if (value === 'anything') return [];
  if (typeof value !== 'object' || value === null) return [[[null]]];
  const inner = Object.entries(value)
    .filter(([key]) => key !== 'addedLater')
    .flatMap(([key, one]) =>
      corruptions(one).map((bad) =>
        Array.isArray(value) ? value.with(Number(key), bad) : { ...value, [key]: bad },
      ),
    );
  return ['text', ...inner];
}

/** Unions, and values that are validated later, may tolerate a corruption inside them, but never at the top. */
const isLenient = (schema: v.GenericSchema): boolean => /"union"|"unknown"/.test(JSON.stringify(schema));

const messagesOf = (schema: v.GenericSchema) =>
  valuesOf(schema).chain((valid) =>
    fc.record({
      valid: fc.constant(JSON.stringify(valid)),
      invalid: fc
        .constantFrom(...corruptions(valid).slice(0, isLenient(schema) ? 1 : undefined))
        .map((one) => JSON.stringify(one)),
      garbled: damaged(JSON.stringify(valid)),
    }),
  );

/** Node 1 as coordinator. Its peer replies with `result`, and `handled` lists the arguments of all its handlers. */
function bench(result = '') {
  const handled: unknown[][] = [];
  const logged: unknown[] = [];
  function handler(...values: unknown[]): object {
    handled.push(values);
    return {};
  }
  const handlers = new Proxy({}, { get: () => handler });
  const activeView = view(4, 1, 1, 2);
  const services = { entry: () => ({}), apply: handler, strayFound: handler };
  const request = async (): Promise<Reply> => ({ type: 'forwarded', result });
  const rpc = createClusterRpc({
    self: member(1),
    membership: () => ({ agreement: { activeView }, request }),
    coordinator: () => ({ view: activeView, facts: handlers, services }),
    handlers: () => handlers,
    onProgress: handler,
    onGuestReport: handler,
    onLockspacesReport: handler,
    deadtime: () => 5_000,
    log: { warn: (fields: unknown) => void logged.push(fields) },
  } as unknown as ClusterRpcDeps);
  return { rpc, handled, logged };
}

async function receive(request: Request) {
  const { rpc, handled, logged } = bench();
  const reply = await rpc.handle(member(2), request);
  const isRefused =
    reply.type === 'refused' || (reply.type === 'forwarded' && reply.result.includes('"INVAL"'));
  return { handled, outcome: [handled.length, logged.length, isRefused] };
}

const ACCEPTED = [1, 0, false];
const REFUSED = [0, 1, true];
const NAMES = Object.keys(CALLS) as CallName[];

const callsWith = (part: 'argument' | 'reply') =>
  fc.oneof(...NAMES.map((name) => fc.tuple(fc.constant(name), messagesOf(CALLS[name][part]))));

test('a handler receives only valid arguments, with their unknown fields', async () => {
  await forAll(callsWith('argument'), async ([name, { valid, invalid, garbled }]) => {
    const send = (argument: string) =>
      receive(
        CALLS[name].isConfigure
          ? { type: 'configure', epoch: epoch(4), step: name, argument }
          : { type: 'forward', command: name, argument },
      );
    const { handled, outcome } = await send(valid);
    expect(outcome).toEqual(ACCEPTED);
    expect(JSON.stringify(handled[0]?.[0])).toBe(valid);
    expect((await send(invalid)).outcome).toEqual(REFUSED);
    expect([ACCEPTED, REFUSED]).toContainEqual((await send(garbled)).outcome);
  });
});

async function replyTo(name: CallName, result: string): Promise<unknown> {
  const { rpc } = bench(result);
  return CALLS[name].to === 'member'
    ? rpc.ask(2, name as CallTo<'member'>, {})
    : rpc.forward(name as CallTo<'coordinator'>, {});
}

test('a caller receives only valid replies, with their unknown fields', async () => {
  await forAll(callsWith('reply'), async ([name, { valid, invalid, garbled }]) => {
    expect(JSON.stringify(await replyTo(name, valid))).toBe(valid);
    const failure = CALLS[name].to === 'member' ? { kind: 'invalid-reply' } : { code: 'FAIL' };
    expect(await replyTo(name, invalid)).toMatchObject(failure);
    expect(await replyTo(name, garbled)).toBeTypeOf('object');
  });
});

test('the coordinator receives only valid facts', async () => {
  const facts = reportKinds({} as never, 2, {} as never)
    .filter(({ schema }) => schema.type !== 'string')
    .map(({ key, schema }) =>
      fc.tuple(fc.constant(key.endsWith(':') ? `${key}web` : key), messagesOf(schema)),
    );
  await forAll(fc.oneof(...facts), async ([service, { valid, invalid, garbled }]) => {
    const send = async (reason: string) =>
      (await receive({ type: 'report', epoch: epoch(4), service, resource: '', reason })).outcome;
    expect(await send(valid)).toEqual(ACCEPTED);
    expect(await send(invalid)).toEqual(REFUSED);
    expect([ACCEPTED, REFUSED]).toContainEqual(await send(garbled));
  });
});

test.each([
  ['doctor', '{"code":"INVAL","message":"unknown command","owner":null}', 'too-old'],
  ['cut-off', '{"code":"AGAIN","message":"the coordinator changed","owner":null}', 'too-old'],
  ['prepare', '{}', 'too-old'],
  ['drbd-state', '{"code":"INVAL"}', 'invalid-reply'],
  ['doctor', '{"came":', 'invalid-reply'],
  ['cut-off', '{"code":"added-later"}', undefined],
  ['drbd-yield', '{"code":"AGAIN","message":"not now","owner":null}', undefined],
] as const)('the call %s with the reply %s has the error %s', async (name, result, kind) => {
  const reply = await replyTo(name, result);
  expect(reply instanceof CallError ? reply.kind : undefined).toBe(kind);
});

test.each([
  ['service', { verb: 'added-later', service: 'web' }],
  ['fence', { node: 'n2', action: 'added-later' }],
  ['drbd-claim', { asker: 2, target: 1, ready: 'no' }],
])('the command %s is not executed with %j', async (command, argument) => {
  const { outcome } = await receive({ type: 'forward', command, argument: JSON.stringify(argument) });
  expect(outcome).toEqual(REFUSED);
});

test.each(['added-later', 'constructor', 'prepare'])(
  'the unknown command %s is answered as by a release',
  async (command) => {
    expect((await receive({ type: 'forward', command, argument: '{}' })).outcome).toEqual([0, 0, true]);
  },
);
