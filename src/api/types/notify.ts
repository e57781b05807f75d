/** `picket notify test`. */
import { flag, type Infer, object, optional, shortText, text } from './schema.ts';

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
