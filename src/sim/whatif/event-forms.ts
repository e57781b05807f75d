/** The event syntax, in the order shown in the help. Uppercase words are placeholders for names in cluster.xml. */
import type { ServiceVerb } from '#src/api/types/commands.ts';
import type { Happening } from './event.ts';

/** A placeholder for a name in cluster.xml. */
export type Slot = 'NODE' | 'LINK' | 'SERVICE' | 'GUEST' | 'DEVICE' | 'TARGET' | 'CHECK';

/** The value of each placeholder: a number for a node or link, and otherwise a name. */
export interface Found {
  readonly node?: number;
  readonly link?: number;
  readonly service?: string;
  readonly device?: string;
  readonly target?: string;
  readonly check?: string;
}

export interface Form {
  readonly words: string;
  /** An alias, which the help omits. */
  readonly also?: true;
  readonly make: (found: Found) => Happening;
}

const onNode =
  <K extends Extract<Happening, { readonly node: number }>['kind']>(kind: K) =>
  ({ node = 0 }: Found): Happening =>
    ({ kind, node }) as Happening;

const onService =
  (kind: 'no-start' | 'no-stop' | 'starts-again') =>
  ({ service = '', node }: Found): Happening => ({ kind, service, ...(node !== undefined && { node }) });

const command =
  (verb: ServiceVerb) =>
  ({ service = '', node }: Found): Happening => ({
    kind: 'command',
    verb,
    service,
    ...(node !== undefined && { node }),
  });

const cable =
  (kind: 'cut' | 'mend') =>
  ({ node, link }: Found): Happening => ({
    kind,
    ...(node !== undefined && { node }),
    ...(link !== undefined && { link }),
  });

const check =
  (kind: 'check-fails' | 'check-passes') =>
  ({ check: name = '', node }: Found): Happening => ({
    kind,
    check: name,
    ...(node !== undefined && { node }),
  });

export const FORMS: readonly Form[] = [
  { words: 'power off NODE', make: onNode('power-off') },
  { words: 'power on NODE', make: onNode('power-on') },
  { words: 'unplug NODE', make: onNode('unplug') },
  { words: 'NODE crashes', make: onNode('crash') },
  { words: 'NODE dies', also: true, make: onNode('crash') },
  { words: 'NODE hangs', make: onNode('hang') },
  { words: 'NODE goes on', make: onNode('wake') },
  { words: 'picketd of NODE dies', make: onNode('daemon-dies') },
  { words: 'picketd of NODE dies for good', make: onNode('daemon-ends') },
  { words: 'stop picketd of NODE', make: onNode('leave') },
  { words: 'start picketd of NODE', make: onNode('daemon-starts') },
  { words: 'cut link LINK', make: cable('cut') },
  { words: 'cut link LINK of NODE', make: cable('cut') },
  { words: 'cut all links', make: cable('cut') },
  { words: 'cut all links of NODE', make: cable('cut') },
  { words: 'mend link LINK', make: cable('mend') },
  { words: 'mend link LINK of NODE', make: cable('mend') },
  { words: 'mend all links', make: cable('mend') },
  { words: 'fence of NODE fails', make: onNode('fence-fails') },
  { words: 'fence of NODE works', make: onNode('fence-works') },
  { words: 'fence device DEVICE fails', make: ({ device = '' }) => ({ kind: 'device-fails', device }) },
  { words: 'fence device DEVICE works', make: ({ device = '' }) => ({ kind: 'device-works', device }) },
  { words: 'gateway does not answer', make: () => ({ kind: 'ping-silent' }) },
  { words: 'gateway answers', make: () => ({ kind: 'ping-answers' }) },
  {
    words: 'ping target TARGET does not answer',
    make: ({ target = '' }) => ({ kind: 'ping-silent', address: target }),
  },
  { words: 'witness does not answer', make: () => ({ kind: 'witness-silent' }) },
  { words: 'witness answers', make: () => ({ kind: 'witness-answers' }) },
  { words: 'health check CHECK fails', make: check('check-fails') },
  { words: 'health check CHECK fails on NODE', make: check('check-fails') },
  { words: 'health check CHECK passes', make: check('check-passes') },
  { words: 'SERVICE fails', make: ({ service = '' }) => ({ kind: 'service-fails', service }) },
  { words: 'SERVICE dies', also: true, make: ({ service = '' }) => ({ kind: 'service-fails', service }) },
  { words: 'SERVICE does not start', make: onService('no-start') },
  { words: 'SERVICE does not start on NODE', make: onService('no-start') },
  { words: 'SERVICE does not stop', make: onService('no-stop') },
  { words: 'SERVICE does not stop on NODE', make: onService('no-stop') },
  { words: 'SERVICE starts again', make: onService('starts-again') },
  { words: 'migrate GUEST to NODE', make: command('migrate') },
  { words: 'relocate SERVICE', make: command('relocate') },
  { words: 'relocate SERVICE to NODE', make: command('relocate') },
  { words: 'enable SERVICE', make: command('enable') },
  { words: 'disable SERVICE', make: command('disable') },
  { words: 'restart SERVICE', make: command('restart') },
  { words: 'freeze SERVICE', make: command('freeze') },
  { words: 'thaw SERVICE', make: command('thaw') },
  { words: 'standby NODE', make: onNode('standby') },
  { words: 'online NODE', make: onNode('online') },
  { words: 'reboot NODE', make: onNode('reboot') },
  { words: 'fence NODE', make: onNode('fence') },
];
