/** The plan of `picket shutdown`. */
import { type Infer, list, nullable, object, optional, text } from './schema.ts';

export type ShutdownPlan = Infer<typeof ShutdownPlan>;
export const ShutdownPlan = object({
  nodes: list(text(), 'Nodes that take part'),
  stops: list(
    list(object({ service: text(), node: text() })),
    'Groups that stop concurrently, in stop order',
  ),
  warnings: list(text(), 'What would not stop, or would not start again automatically'),
  refusal: nullable(text('Why the shutdown would be refused')),
  dataLoss: optional(text('Why the shutdown requires `force` or `within`')),
});
