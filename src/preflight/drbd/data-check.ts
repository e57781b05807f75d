/** Settings of DRBD that let data go apart, throw it away, or let somebody else than Picket choose the Primary. Pure. */
import { type Complaint, error, warning } from '../wanted.ts';
import { type DrbdDefinition, setOption, valuesOf } from './definitions.ts';
import type { DrbdUse } from './use.ts';

type Option = `${string}/${string}`;

/** What DRBD does by itself after both copies were written, or when roles and data contradict each other. */
const LOSES: Readonly<Record<string, string>> = {
  'discard-younger-primary': 'what was written on the node that became Primary last',
  'discard-older-primary': 'what was written on the node that became Primary first',
  'discard-least-changes': 'what was written on the node with fewer changes',
  'discard-local': 'what was written on this node',
  'discard-remote': 'what was written on the other node',
  'discard-secondary': 'what the present Secondary has written, however much that is',
  consensus: 'what the present Secondary has written, where after-sb-0pri says so, too',
  'violently-as0p': 'what one node has written, beneath a running guest',
  'call-pri-lost-after-sb': 'what one node has written, after a reboot',
  'call-pri-lost': 'what one node has written, after a reboot',
  violently: 'what one node has written, beneath a running guest',
  'auto-discard': 'the last writes of a Primary that has crashed',
};

export function dataComplaints(definition: DrbdDefinition, use: DrbdUse): readonly Complaint[] {
  return [
    ...protocolComplaints(definition),
    ...primaryComplaints(definition, use),
    ...discardComplaints(definition),
  ];
}

function protocolComplaints(definition: DrbdDefinition): readonly Complaint[] {
  const other = valuesOf(definition, 'net/protocol', 'C').find((value) => value !== 'C');
  if (other === undefined) return [];
  return [
    error(
      `DRBD replicates by protocol ${other}: the last writes are lost with their node, and no guest can migrate`,
      'write protocol C; where it says otherwise, then drbdadm adjust all',
    ),
  ];
}

function primaryComplaints(definition: DrbdDefinition, { shared }: DrbdUse): readonly Complaint[] {
  const found: Complaint[] = [];
  const isSet = (option: Option, fallback = 'no'): boolean =>
    valuesOf(definition, option, fallback).some((value) => value !== 'no');
  if (definition.version === 9 && isSet('options/auto-promote', 'yes'))
    found.push(
      error(
        'DRBD makes a node Primary as soon as anything there opens the device for writing (auto-promote)',
        setOption(definition, 'options/auto-promote', 'options { auto-promote no; }'),
      ),
    );
  const both = isSet('net/allow-two-primaries');
  if (both && !shared)
    found.push(
      warning(
        'DRBD allows two Primaries all the time (allow-two-primaries): nothing keeps a second guest off the disk',
        'take the line out, then drbdadm adjust all: Picket allows it while a guest migrates',
      ),
    );
  if (!both && shared)
    found.push(
      error(
        'shared="yes", but DRBD allows one Primary only',
        'write net { allow-two-primaries yes; } into the resource, then drbdadm adjust all',
      ),
    );
  if (!shared && isSet('startup/become-primary-on'))
    found.push(
      error(
        'drbd.service makes a node Primary at its boot (become-primary-on), wherever the service runs',
        'take become-primary-on out of the section startup',
      ),
    );
  return found;
}

/** Only warnings: they act after both copies have been written, which fencing prevents. */
function discardComplaints(definition: DrbdDefinition): readonly Complaint[] {
  const policies = ['after-sb-0pri', 'after-sb-1pri', 'after-sb-2pri', 'rr-conflict'].flatMap((name) =>
    valuesOf(definition, `net/${name}`, 'disconnect').flatMap((value) => {
      const lost = lostBy(value);
      return lost === undefined ? [] : [{ name, value, lost }];
    }),
  );
  // A consensus needs a policy for two Secondaries that would discard something.
  const isIdle = policies.every(({ name }) => name !== 'after-sb-0pri');
  const found = policies
    .filter(({ value }) => value !== 'consensus' || !isIdle)
    .map(({ name, value, lost }) =>
      warning(
        `${name} ${value} in DRBD: it may throw away ${lost}, and asks nobody`,
        `write ${name} disconnect; in the section net, then drbdadm adjust all`,
      ),
    );
  const always = valuesOf(definition, 'net/always-asbp', 'no').some((value) => value !== 'no');
  if (!always || found.length === 0) return found;
  return [
    ...found,
    warning(
      'always-asbp: DRBD does so also with copies that have gone apart long ago, and all since is lost',
      'take always-asbp out of the section net, then drbdadm adjust all',
    ),
  ];
}

function lostBy(value: string): string | undefined {
  if (value.startsWith('discard-node-')) return `what ${value.slice('discard-node-'.length)} has written`;
  return Object.hasOwn(LOSES, value) ? LOSES[value] : undefined;
}
