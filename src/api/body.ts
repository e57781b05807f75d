/** Reads the JSON body of a request. Its size and structure are checked before any value is built. */
import type { IncomingMessage } from 'node:http';
import { immediately, type Turns } from '#src/base/time-slices.ts';
import { ProblemError, problem, refuse } from './problem.ts';

/** The default maximum size of a request body, in bytes. */
export const BODY_LIMIT = 64 * 1024;
const MAX_VALUES = 20_000;
const MAX_DEPTH = 32;
/** Each piece costs time and memory, however small it is. */
export const MAX_PIECES = 8_192;
/** How much of a refused body is read and discarded, so that the client can receive the error response. */
const DRAIN_LIMIT = 16 * 1024 * 1024;

export interface BodyOptions {
  readonly limit?: number | undefined;
  /** Called once if the body exceeds BODY_LIMIT. It can return a reason to refuse the request. */
  readonly admitLarge?: () => ProblemError | undefined;
  readonly inTurn?: Turns;
}

/** An empty body reads as `{}`. Throws ProblemError 400 (not a JSON object) or 413 (beyond a limit). */
export async function readBody(
  request: IncomingMessage,
  { limit = BODY_LIMIT, admitLarge, inTurn = immediately }: BodyOptions = {},
): Promise<Readonly<Record<string, unknown>>> {
  const pieces = await receive(request, limit, admitLarge);
  if (pieces.length === 0) return {};
  const step = sizeOf(pieces) > BODY_LIMIT ? inTurn : immediately;
  const text = await step(() => orInvalid(() => decode(pieces.splice(0))));
  await step(() => checkStructure(text));
  const value: unknown = await step(() => orInvalid(() => JSON.parse(text)));
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    refuse(400, 'the body must be a JSON object');
  return value as Record<string, unknown>;
}

function receive(
  request: IncomingMessage,
  limit: number,
  admitLarge: BodyOptions['admitLarge'],
): Promise<Buffer[]> {
  const { promise, resolve, reject } = Promise.withResolvers<Buffer[]>();
  const pieces: Buffer[] = [];
  const announced = Number(request.headers['content-length'] ?? 0);
  let [size, count] = [0, 0];
  let refusal: ProblemError | undefined;
  const end = (): void => (refusal === undefined ? resolve(pieces) : reject(refusal));
  const tooLarge = (detail: string): ProblemError => new ProblemError(problem(413, detail));

  request.on('data', (piece: Buffer) => {
    const wasSmall = size <= BODY_LIMIT;
    size += piece.length;
    if (Math.max(size, announced) > limit)
      refusal ??= tooLarge(`the body exceeds the limit of ${limit} bytes`);
    // Only closing the connection stops the parser.
    if (++count > MAX_PIECES) request.destroy(tooLarge(`the body arrives in more than ${MAX_PIECES} pieces`));
    if (wasSmall && size > BODY_LIMIT) refusal ??= admitLarge?.();
    if (refusal === undefined) pieces.push(piece);
    else pieces.length = 0;
    if (size <= DRAIN_LIMIT) return;
    request.pause();
    end();
  });
  request.on('end', end);
  request.on('error', reject);
  if (request.destroyed) reject(new Error('the client has disconnected'));
  return promise;
}

function sizeOf(pieces: readonly Buffer[]): number {
  return pieces.reduce((sum, { length }) => sum + length, 0);
}

function decode(pieces: readonly Buffer[]): string {
  return new TextDecoder('utf-8', { fatal: true }).decode(Buffer.concat(pieces));
}

function orInvalid<T>(read: () => T): T {
  try {
    return read();
  } catch {
    return refuse(400, 'the body is not valid JSON');
  }
}

/** Returns early where the text cannot be JSON, because the parser stops there at the latest. */
function checkStructure(text: string): void {
  const mark = /["[\]{},]/g;
  let [values, strings, depth] = [0, 0, 0];
  for (let found = mark.exec(text)?.[0]; found !== undefined; found = mark.exec(text)?.[0]) {
    if (found === '"') {
      if (++strings > 2 * values) return;
      mark.lastIndex = endOfString(text, mark.lastIndex);
    } else if (found === ']' || found === '}') {
      if (--depth < 0) return;
    } else if (++values > MAX_VALUES)
      refuse(413, `the body has more than ${MAX_VALUES} values; divide the request into smaller ones`);
    else if (found !== ',' && ++depth > MAX_DEPTH)
      refuse(
        413,
        `the body is nested more than ${MAX_DEPTH} levels deep; see /v1/openapi.json for its fields`,
      );
  }
}

/** The repetition is bounded, because each one uses the stack of the regular expression. */
const STRING_PART = /[^"\\]*(?:\\.[^"\\]*){0,1000}/sy;

/** Returns the index after the closing quote. */
function endOfString(text: string, from: number): number {
  STRING_PART.lastIndex = from;
  do STRING_PART.test(text);
  while (text[STRING_PART.lastIndex] === '\\' && STRING_PART.lastIndex + 1 < text.length);
  return STRING_PART.lastIndex + 1;
}
