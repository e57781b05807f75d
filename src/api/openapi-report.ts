/** The part of the OpenAPI document that is about `picket report`. */
import type { Writer } from './openapi-config.ts';

const count = (description: string): object => ({ type: 'integer', minimum: 0, description });
const text = (description: string): object => ({ type: 'string', description });

export function reportPaths({ ok, body }: Writer): Readonly<Record<string, object>> {
  return {
    '/v1/nodes/{name}/report': {
      post: {
        summary: 'What a node has to tell about a span of time, for `picket report`',
        description:
          'With `from` and `to` the node gathers its part, which takes up to two minutes; with `part` and `piece` that is ' +
          'fetched. The pieces together are JSON in gzip. Why there is no answer is an answer: see `problem`.',
        parameters: [
          {
            name: 'name',
            in: 'path',
            required: true,
            description: "The node's name",
            schema: { type: 'string' },
          },
        ],
        requestBody: body(
          {
            from: count('ms since 1970'),
            to: count('ms since 1970'),
            part: count('As it was answered'),
            piece: count('From 0 on'),
          },
          [],
        ),
        responses: ok('The part is ready, a piece of it, or why not', {
          type: 'object',
          properties: {
            part: count('To be given with each piece'),
            pieces: count('How many there are'),
            data: text('A piece, in base64'),
            problem: text('Why there is none, in one line'),
          },
        }),
      },
    },
  };
}
