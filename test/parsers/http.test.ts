/** Paths and bodies of requests. */
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readBody } from '#src/api/body.ts';
import { ROUTES } from '#src/api/operations.ts';
import { ProblemError } from '#src/api/problem.ts';
import { match } from '#src/api/request.ts';
import { damaged, forAll } from './damaged.ts';

test('every name survives encoding in a path', async () => {
  await forAll(fc.string({ unit: 'grapheme', minLength: 1 }), (id) => {
    const found = match('POST', `/v1/services/${encodeURIComponent(id)}/enable`);
    expect(found).toMatchObject({ kind: 'route', path: { service: id, verb: 'enable' } });
  });
});

test('a damaged path is refused, or has all its parts', async () => {
  const paths = ROUTES.map(({ path }) => path.replaceAll(/{\w+}/g, 'web%20one'));
  const methods = fc.constantFrom('GET', 'HEAD', 'POST', 'PUT', '__proto__');
  await forAll(fc.tuple(methods, damaged(...paths)), ([method, path]) => {
    try {
      const found = match(method, path);
      if (found.kind === 'route') expect(Object.values(found.path)).not.toContain('');
    } catch (error) {
      expect(error).toBeInstanceOf(ProblemError);
    }
  });
});

function request(body: string): IncomingMessage {
  const message = new IncomingMessage(new Socket());
  message.push(body);
  message.push(null);
  return message;
}

test('a body is an object as it was sent, or refused', async () => {
  await forAll(fc.dictionary(fc.string(), fc.jsonValue()), async (value) => {
    const text = JSON.stringify(value);
    expect(await readBody(request(text))).toEqual(JSON.parse(text));
  });
  await forAll(damaged('{"who":"root on node1","althoughPowerIsOn":true}'), async (text) => {
    const read = await readBody(request(text)).catch((error: unknown) => error);
    expect(read instanceof ProblemError || (typeof read === 'object' && !Array.isArray(read))).toBe(true);
  });
});
