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
  readonly syntax: string;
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
  (kind: 'cut' | 'repair') =>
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
  { syntax: 'power off NODE', make: onNode('power-off') },
  { syntax: 'power on NODE', make: onNode('power-on') },
  { syntax: 'unplug NODE', make: onNode('unplug') },
  { syntax: 'NODE crashes', make: onNode('crash') },
  { syntax: 'NODE dies', also: true, make: onNode('crash') },
  { syntax: 'NODE hangs', make: onNode('hang') },
  { syntax: 'NODE resumes', make: onNode('wake') },
  { syntax: 'NODE goes on', also: true, make: onNode('wake') },
  { syntax: 'picketd of NODE dies', make: onNode('daemon-dies') },
  { syntax: 'picketd of NODE dies permanently', make: onNode('daemon-ends') },
  { syntax: 'picketd of NODE dies for good', also: true, make: onNode('daemon-ends') },
  { syntax: 'picketd of NODE hangs', make: onNode('daemon-hangs') },
  { syntax: 'picketd of NODE resumes', make: onNode('wake') },
  { syntax: 'stop picketd of NODE', make: onNode('leave') },
  { syntax: 'start picketd of NODE', make: onNode('daemon-starts') },
  { syntax: 'cut link LINK', make: cable('cut') },
  { syntax: 'cut link LINK of NODE', make: cable('cut') },
  { syntax: 'cut all links', make: cable('cut') },
  { syntax: 'cut all links of NODE', make: cable('cut') },
  ...['link LINK', 'link LINK of NODE', 'all links'].flatMap((links): readonly Form[] => [
    { syntax: `repair ${links}`, make: cable('repair') },
    { syntax: `mend ${links}`, also: true, make: cable('repair') },
  ]),
  { syntax: 'restart network of NODE', make: onNode('network-restarts') },
  { syntax: 'data disk of NODE fails', make: onNode('data-disk-fails') },
  { syntax: 'data disk of NODE works', make: onNode('data-disk-works') },
  { syntax: 'system disk of NODE is full', make: onNode('system-disk-full') },
  { syntax: 'system disk of NODE is read-only', make: onNode('system-disk-read-only') },
  { syntax: 'system disk of NODE works', make: onNode('system-disk-works') },
  { syntax: 'fence of NODE fails', make: onNode('fence-fails') },
  { syntax: 'fence of NODE works', make: onNode('fence-works') },
  { syntax: 'fence device DEVICE fails', make: ({ device = '' }) => ({ kind: 'device-fails', device }) },
  { syntax: 'fence device DEVICE works', make: ({ device = '' }) => ({ kind: 'device-works', device }) },
  { syntax: 'gateway does not answer', make: () => ({ kind: 'ping-silent' }) },
  { syntax: 'gateway answers', make: () => ({ kind: 'ping-answers' }) },
  {
    syntax: 'ping target TARGET does not answer',
    make: ({ target = '' }) => ({ kind: 'ping-silent', address: target }),
  },
  { syntax: 'witness does not answer', make: () => ({ kind: 'witness-silent' }) },
  { syntax: 'witness answers', make: () => ({ kind: 'witness-answers' }) },
  { syntax: 'health check CHECK fails', make: check('check-fails') },
  { syntax: 'health check CHECK fails on NODE', make: check('check-fails') },
  { syntax: 'health check CHECK passes', make: check('check-passes') },
  { syntax: 'SERVICE fails', make: ({ service = '' }) => ({ kind: 'service-fails', service }) },
  { syntax: 'SERVICE dies', also: true, make: ({ service = '' }) => ({ kind: 'service-fails', service }) },
  { syntax: 'SERVICE does not start', make: onService('no-start') },
  { syntax: 'SERVICE does not start on NODE', make: onService('no-start') },
  { syntax: 'SERVICE does not stop', make: onService('no-stop') },
  { syntax: 'SERVICE does not stop on NODE', make: onService('no-stop') },
  { syntax: 'SERVICE starts again', make: onService('starts-again') },
  { syntax: 'migrate GUEST to NODE', make: command('migrate') },
  { syntax: 'relocate SERVICE', make: command('relocate') },
  { syntax: 'relocate SERVICE to NODE', make: command('relocate') },
  { syntax: 'enable SERVICE', make: command('enable') },
  { syntax: 'disable SERVICE', make: command('disable') },
  { syntax: 'restart SERVICE', make: command('restart') },
  { syntax: 'freeze SERVICE', make: command('freeze') },
  { syntax: 'thaw SERVICE', make: command('thaw') },
  { syntax: 'standby NODE', make: onNode('standby') },
  { syntax: 'online NODE', make: onNode('online') },
  { syntax: 'reboot NODE', make: onNode('reboot') },
  { syntax: 'fence NODE', make: onNode('fence') },
];
