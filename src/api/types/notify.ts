/** `picket notify test`. */
import { flag, type Infer, list, object, optional, shortText, text } from './schema.ts';
import { nodeReport } from './status.ts';

export const notifyTestFields = {
  name: optional(shortText('Only the `<alert>` with this name')),
  events: optional(flag('Also send the event `notify.test` to every `<notify>`')),
};

export type TestDelivery = Infer<typeof TestDelivery>;
export const TestDelivery = object({
  name: text('The name of the `<alert>`, or `<notify>`'),
  kind: text('The kind of target, such as `mail` or `slack`'),
  destination: text('The address, program or URL, without secrets'),
  problem: text('Why the delivery failed; otherwise empty'),
  remedy: text(),
});

export type NotifyTestResult = Infer<typeof NotifyTestResult>;
export const NotifyTestResult = object({
  nodes: list(
    object({
      ...nodeReport('Why the node sent nothing; otherwise empty'),
      deliveries: list(TestDelivery),
    }),
    'Every node in cluster.xml',
  ),
});
