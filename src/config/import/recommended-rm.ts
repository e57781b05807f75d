/** Adds the attributes that `picket init` writes to an imported `<rm>`. */
import { RECOMMENDED_ATTRIBUTES } from '#src/config/recommended.ts';
import type { Findings } from './findings.ts';
import type { XmlText } from './xml-text.ts';

/** The memory limit is omitted for existing guests, because it could keep one down that the old cluster would start. */
export function withRecommended(rm: XmlText, findings: Findings, file: string): XmlText {
  const { overcommit, ...unlimited } = RECOMMENDED_ATTRIBUTES.rm;
  const isUnlimited = hasGuest(rm) && rm.attributes?.['overcommit'] === undefined;
  if (isUnlimited)
    findings.note(
      { file, line: undefined },
      `guests start on a node regardless of its free memory. To prevent that, set overcommit="${overcommit}" in <rm> (docs/guests.md#memory)`,
    );
  return {
    ...rm,
    attributes: { ...(isUnlimited ? unlimited : RECOMMENDED_ATTRIBUTES.rm), ...rm.attributes },
  };
}

function hasGuest({ name, children = [] }: XmlText): boolean {
  return name === 'vm' || children.some(hasGuest);
}
