/** Values as an agent gets them that reads its standard input by the library of fence-agents. */
import { programOf } from '#src/config/fencing/idle-agents.ts';
import { IPMI_AGENT } from '#src/fencing/agents/ipmi/call.ts';

/** Whether an agent reads by that library: all but the built-in one, and an administrator's own program. */
export function readsByLibrary(agent: string): boolean {
  return agent !== IPMI_AGENT && !programOf(agent).startsWith('/');
}

/** The value as the library reads it: without blanks at the end of the line, then without one pair of quotes. */
export function asLibraryReads(value: string): string {
  return value.trimEnd().replace(/^"(.*)"$/, '$1');
}
