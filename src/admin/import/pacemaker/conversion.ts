/** The input and the result of converting one primitive. */
import type { XmlText } from '../xml-text.ts';
import type { Cluster } from './cluster.ts';
import type { Operation } from './operations.ts';
import type { Primitive } from './resources.ts';

export interface Conversion {
  readonly primitive: Primitive;
  /** The primitive's ID as a valid and unique name. */
  readonly name: string;
  readonly operations: readonly Operation[];
  readonly cluster: Cluster;
  /** The contents of the guests' definition files, by path, as far as they could be read. */
  readonly definitions: ReadonlyMap<string, string>;
}

/** The type and attributes of a resource, and the operations whose timing applies to it. */
export type Converted = readonly [
  type: string,
  attributes: NonNullable<XmlText['attributes']>,
  timed?: readonly string[],
];

/** Notes the parameters that the new resource has no attribute for. */
export function noteIgnored({ primitive, cluster }: Conversion, rest: object): void {
  const names = Object.keys(rest);
  if (names.length > 0)
    cluster.report.note(primitive.element, `these parameters are not converted: ${names.join(', ')}`, {
      impact: 'behavior',
      resources: [primitive.id],
    });
}
