/** Reads and writes actions as lines of a scenario: `cut node1 -> node2 on sn`. */

import type { InterfaceMode } from '#src/sim/interfaces.ts';
import type { Action, DeviceMode } from '#test/simulator/actions/action.ts';
import type { DiskMode } from '#test/simulator/disk.ts';
import { ERRNOS } from '#test/simulator/errnos.ts';
import type { Manner } from '#test/simulator/guests.ts';
import type { KeyFile } from '#test/simulator/key-files.ts';
import {
  choice,
  count,
  duration,
  either,
  groups,
  jump,
  link,
  node,
  resource,
  service,
  share,
} from './codecs.ts';
import {
  type FormTable,
  field,
  formsOf,
  keyword,
  mark,
  type Names,
  optional,
  readForm,
  writeForm,
} from './forms.ts';

const DEVICE_MODES = choice<DeviceMode>(
  ...([
    'ok',
    'slow',
    'fails',
    'hangs',
    'wrong-password',
    'does-nothing',
    'drops-on',
    'refuses-on',
    'reads-on',
    'late',
    'lies',
    'restarts',
    'shares-power',
  ] as const),
);
const INTERFACE_MODES = choice<InterfaceMode>('up', 'down', 'no-address', 'no-route');
const SOCKET_CALLS = choice('bind', 'connect', 'send');
const SOCKET_ERRORS = { ...choice('ok', ...ERRNOS), usage: 'ok|ERRNO' };
const KEY_FILES = choice<KeyFile>('shared', 'own', 'other-cluster');
const DISK_MODES = choice<DiskMode>('ok', 'slow', 'fails', 'hangs', 'full', 'read-only');
const MANNERS = choice<Manner>(
  'ok',
  'fail',
  'hang',
  'slow',
  'post-copy',
  'no-cancel',
  'torn',
  'withdrawn',
  'locked',
);
const RESETS = choice('both', 'hardware', 'software', 'nothing');
const OPERATIONS = choice('start', 'stop', 'monitor', 'migrate');
const VERBS = choice(
  ...([
    'enable',
    'disable',
    'stop',
    'restart',
    'relocate',
    'migrate',
    'convalesce',
    'freeze',
    'thaw',
  ] as const),
);
const RESTRICTS = choice('lock', 'unlock', 'maintenance-on', 'maintenance-off');

const UP = either('up', 'down');
const AT = field('node', node);

const FORMS: FormTable<Action['kind']> = {
  'power-on': [keyword('power-on'), AT],
  'power-off': [keyword('power-off'), AT],
  reset: [keyword('reset'), AT],
  'kill-daemon': [keyword('kill-daemon'), AT, mark('restart', 'permanently', false)],
  'start-daemon': [keyword('start-daemon'), AT],
  'restart-daemon': [keyword('restart-daemon'), AT],
  leave: [keyword('leave'), AT],
  pause: [keyword('pause'), AT, keyword('for'), field('ms', duration)],
  'stop-daemon': [keyword('stop-daemon'), AT, keyword('for'), field('ms', duration)],
  'fast-failover': [keyword('fast-failover'), AT, field('on', either('on', 'off'))],
  deadtime: [keyword('deadtime'), AT, field('ms', duration)],
  flap: [
    keyword('flap'),
    AT,
    field('times', count),
    keyword('times down'),
    field('down', duration),
    keyword('up'),
    field('up', duration),
  ],
  cut: [
    keyword('cut'),
    field('from', node),
    field('oneWay', either('->', '-')),
    field('to', node),
    optional(keyword('on'), field('link', link)),
  ],
  isolate: [keyword('isolate'), AT, optional(keyword('on'), field('link', link))],
  split: [keyword('split'), field('groups', groups)],
  heal: [keyword('heal')],
  interface: [keyword('interface'), AT, field('mode', INTERFACE_MODES), keyword('on'), field('link', link)],
  'restart-network': [keyword('restart-network'), AT, keyword('for'), field('ms', duration)],
  socket: [
    keyword('socket'),
    AT,
    field('call', SOCKET_CALLS),
    field('error', SOCKET_ERRORS),
    keyword('on'),
    field('link', link),
  ],
  mtu: [keyword('mtu'), field('bytes', count), keyword('on'), field('link', link)],
  key: [keyword('key'), AT, field('file', KEY_FILES)],
  reinstall: [keyword('reinstall'), AT],
  loss: [
    keyword('loss'),
    field('lost', share),
    keyword('doubled'),
    field('doubled', share),
    keyword('late'),
    field('late', share),
  ],
  latency: [keyword('latency'), field('ms', duration)],
  'watchdog-resets': [keyword('watchdog'), AT, keyword('resets by'), field('by', RESETS)],
  'watchdog-untested': [keyword('watchdog'), AT, keyword('is untested')],
  'watchdog-latency': [keyword('watchdog'), AT, keyword('takes'), field('ms', duration)],
  'ipmi-latency': [keyword('ipmi'), AT, keyword('takes'), field('ms', duration)],
  'watchdog-clock': [
    keyword('watchdog'),
    AT,
    keyword('ticks every'),
    field('tick', duration),
    field('drift', share),
    field('isFast', either('fast', 'slow')),
  ],
  'watchdog-lost': [keyword('watchdog'), AT, keyword('loses its timer')],
  'break-sessions': [keyword('break-sessions'), AT],
  replay: [keyword('replay'), AT],
  'unauthenticated-peer': [keyword('unauthenticated-peer'), AT],
  'ping-target': [keyword('ping-target'), field('up', UP), optional(keyword('for'), AT)],
  witness: [keyword('witness'), field('up', UP), optional(keyword('for'), AT)],
  device: [
    keyword('device'),
    AT,
    field('mode', DEVICE_MODES),
    optional(keyword('after'), field('ms', duration)),
  ],
  'device-path': [keyword('device-path'), AT, keyword('from'), field('by', node), field('up', UP)],
  disk: [keyword('disk'), AT, field('mode', DISK_MODES)],
  tear: [keyword('tear'), AT],
  corrupt: [keyword('corrupt'), AT],
  memory: [keyword('memory'), AT, field('mebibytes', count), keyword('MiB')],
  clock: [keyword('clock'), AT, field('by', jump)],
  crash: [
    keyword('crash'),
    field('service', service),
    optional(keyword('resource'), field('resource', resource)),
  ],
  backup: [
    keyword('backup'),
    field('service', service),
    keyword('on'),
    AT,
    mark('scheduled', 'scheduled', true),
    field('outcome', choice('succeeds', 'fails', 'is-killed')),
    keyword('after'),
    field('ms', duration),
  ],
  'manual-migration': [
    keyword('manual-migration'),
    field('service', service),
    keyword('to'),
    field('target', node),
  ],
  'manual-start': [
    keyword('manual-start'),
    field('service', service),
    keyword('on'),
    field('node', node),
    optional(keyword('resource'), field('resource', resource)),
  ],
  behave: [
    keyword('behave'),
    field('service', service),
    keyword('on'),
    AT,
    field('operation', OPERATIONS),
    field('manner', MANNERS),
  ],
  unit: [
    keyword('unit'),
    field('service', service),
    keyword('on'),
    AT,
    field('missing', either('missing', 'ok')),
  ],
  'drbd-timeout': [keyword('drbd-timeout'), field('ms', duration)],
  'drbd-outdate': [keyword('drbd-outdate'), keyword('on'), AT, field('fails', either('fails', 'ok'))],
  'drbd-backing': [
    keyword('drbd-backing'),
    field('resource', resource),
    keyword('on'),
    AT,
    field('missing', either('missing', 'ok')),
  ],
  'drbd-disk': [
    keyword('drbd-disk'),
    field('resource', resource),
    keyword('on'),
    AT,
    field('dead', either('dead', 'ok')),
  ],
  fence: [
    keyword('operator'),
    AT,
    keyword('fence'),
    field('target', node),
    field('action', choice('off', 'reboot')),
  ],
  'follow-advice': [keyword('operator'), AT, keyword('follows advice')],
  'resolve-split-brain': [keyword('operator'), AT, keyword('resolve-split-brain')],
  'use-data': [keyword('operator'), AT, keyword('use-data'), field('resource', resource)],
  kernel: [keyword('kernel'), AT, field('version', choice('6.1', '6.19'))],
  mount: [keyword('operator'), AT, keyword('mount'), field('resource', resource)],
  unmount: [keyword('operator'), AT, keyword('unmount'), field('resource', resource)],
  'confirm-down': [keyword('operator'), AT, keyword('confirm-down'), field('target', node)],
  'confirm-blindly': [keyword('operator'), AT, keyword('blindly confirm-down'), field('target', node)],
  standby: [keyword('operator'), AT, field('on', either('standby', 'online')), field('target', node)],
  reboot: [keyword('operator'), AT, keyword('reboot'), field('target', node)],
  'reboot-all': [keyword('operator'), AT, keyword('reboot-all')],
  'config-edit': [keyword('operator'), AT, keyword('config-edit')],
  'key-rotate': [keyword('operator'), AT, keyword('key-rotate')],
  'watchdog-drill': [keyword('operator'), AT, keyword('watchdog-drill'), field('target', node)],
  drill: [keyword('operator'), AT, keyword('drill'), field('target', node)],
  shutdown: [
    keyword('operator'),
    AT,
    keyword('shutdown'),
    mark('poweroff', 'poweroff', true),
    optional(keyword('within'), field('within', duration)),
  ],
  'cancel-shutdown': [keyword('operator'), AT, keyword('cancel-shutdown')],
  restrict: [keyword('operator'), AT, field('verb', RESTRICTS)],
  operator: [
    keyword('operator'),
    AT,
    field('verb', VERBS),
    field('service', service),
    optional(keyword('to'), field('target', node)),
  ],
};

const ALL = formsOf(FORMS);

/** Parses an action. Throws WrongWords with the expected syntax. */
export function readAction(tokens: readonly string[], names: Names): Action {
  return readForm<Action>(ALL, tokens, names);
}

/** The inverse of {@link readAction}. */
export function writeAction(what: Action, names: Names): string {
  return writeForm(ALL, what, names);
}
