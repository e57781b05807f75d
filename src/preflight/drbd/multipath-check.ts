/** Whether multipathd leaves DRBD's devices alone, by what `multipath -t` says of its settings. Pure. */
import { isFound } from '../foreign-pattern.ts';
import { type Complaint, warning } from './complaint.ts';

export function multipathComplaints(settings: string): readonly Complaint[] {
  const patterns: Record<string, string[]> = { blacklist: [], blacklist_exceptions: [] };
  let section = '';
  for (const line of settings.split('\n')) {
    section = /^(\w+) \{/.exec(line)?.[1] ?? section;
    const pattern = /^\s+devnode "(.*)"$/.exec(line)?.[1];
    if (pattern !== undefined && Object.hasOwn(patterns, section)) patterns[section]?.push(pattern);
  }
  const { blacklist = [], blacklist_exceptions: exceptions = [] } = patterns;
  // No version is without a blacklist of its own: this is something else.
  if (blacklist.length === 0) return [];
  const isMeant = (pattern: string): boolean | undefined => {
    const isNegated = pattern.startsWith('!');
    const found = isFound(isNegated ? pattern.slice(1) : pattern, 'drbd0');
    return found === undefined ? undefined : found !== isNegated;
  };
  const isOut = blacklist.map(isMeant);
  const isBackIn = exceptions.map(isMeant).includes(true);
  if (!isBackIn && (isOut.includes(true) || isOut.includes(undefined))) return [];
  return [
    warning(
      "multipathd opens DRBD devices on this host: then DRBD can't become Secondary",
      isBackIn
        ? 'take them out of blacklist_exceptions in /etc/multipath.conf, then multipathd reconfigure'
        : 'write blacklist { devnode "^drbd" } into /etc/multipath.conf, then multipathd reconfigure',
    ),
  ];
}
