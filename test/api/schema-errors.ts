/** Strict validation of API responses. */
import * as v from 'valibot';

/** Lists the fields of `value`, as JSON would transmit it, that are undocumented, missing or of the wrong type. */
export function schemaErrors(schema: v.GenericSchema, value: unknown): readonly string[] {
  const { issues = [] } = v.safeParse(schema, JSON.parse(JSON.stringify(value)));
  return issues.map((issue) => `${v.getDotPath(issue)}: ${issue.message}`);
}
