/** Reads and writes actions as lines of a scenario: `cut node1 -> node2 on sn`. */
import type { Action, DeviceMode, DiskMode, Manner } from '#src/sim/action.ts';
import { ERRNOS, type InterfaceMode } from '#src/sim/interfaces.ts';
import type { KeyFile } from '#src/sim/key-files.ts';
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
  mark,
  type Names,
  optional,
  readForm,
  word,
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
const DISK_MODES = choice<DiskMode>('ok', 'slow', 'fails', 'hangs', 'full');
const MANNERS = choice<Manner>('ok', 'fail', 'hang', 'slow', 'post-copy', 'no-cancel', 'torn', 'withdrawn');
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
  'power-on': [word('power-on'), AT],
  'power-off': [word('power-off'), AT],
  reset: [word('reset'), AT],
  'kill-daemon': [word('kill-daemon'), AT, mark('restart', 'for-good', false)],
  'start-daemon': [word('start-daemon'), AT],
  'restart-daemon': [word('restart-daemon'), AT],
  leave: [word('leave'), AT],
  pause: [word('pause'), AT, word('for'), field('ms', duration)],
  'stop-daemon': [word('stop-daemon'), AT, word('for'), field('ms', duration)],
  cut: [
    word('cut'),
    field('from', node),
    field('oneWay', either('->', '-')),
    field('to', node),
    optional(word('on'), field('link', link)),
  ],
  isolate: [word('isolate'), AT, optional(word('on'), field('link', link))],
  split: [word('split'), field('groups', groups)],
  heal: [word('heal')],
  interface: [word('interface'), AT, field('mode', INTERFACE_MODES), word('on'), field('link', link)],
  socket: [
    word('socket'),
    AT,
    field('call', SOCKET_CALLS),
    field('error', SOCKET_ERRORS),
    word('on'),
    field('link', link),
  ],
  mtu: [word('mtu'), field('bytes', count), word('on'), field('link', link)],
  key: [word('key'), AT, field('file', KEY_FILES)],
  reinstall: [word('reinstall'), AT],
  loss: [
    word('loss'),
    field('lost', share),
    word('doubled'),
    field('doubled', share),
    word('late'),
    field('late', share),
  ],
  latency: [word('latency'), field('ms', duration)],
  'break-sessions': [word('break-sessions'), AT],
  replay: [word('replay'), AT],
  'unauthenticated-peer': [word('unauthenticated-peer'), AT],
  'ping-target': [word('ping-target'), field('up', UP), optional(word('for'), AT)],
  witness: [word('witness'), field('up', UP), optional(word('for'), AT)],
  device: [word('device'), AT, field('mode', DEVICE_MODES), optional(word('after'), field('ms', duration))],
  'device-path': [word('device-path'), AT, word('from'), field('by', node), field('up', UP)],
  disk: [word('disk'), AT, field('mode', DISK_MODES)],
  tear: [word('tear'), AT],
  corrupt: [word('corrupt'), AT],
  clock: [word('clock'), AT, field('by', jump)],
  crash: [word('crash'), field('service', service), optional(word('resource'), field('resource', resource))],
  'by-hand': [word('by-hand'), field('service', service), word('to'), field('target', node)],
  'manual-start': [
    word('manual-start'),
    field('service', service),
    word('on'),
    field('node', node),
    optional(word('resource'), field('resource', resource)),
  ],
  behave: [
    word('behave'),
    field('service', service),
    word('on'),
    AT,
    field('operation', OPERATIONS),
    field('manner', MANNERS),
  ],
  fence: [
    word('operator'),
    AT,
    word('fence'),
    field('target', node),
    field('action', choice('off', 'reboot')),
  ],
  'follow-advice': [word('operator'), AT, word('follows advice')],
  'resolve-split-brain': [word('operator'), AT, word('resolve-split-brain')],
  'use-data': [word('operator'), AT, word('use-data'), field('resource', resource)],
  kernel: [word('kernel'), AT, field('version', choice('6.1', '6.19'))],
  mount: [word('operator'), AT, word('mount'), field('resource', resource)],
  unmount: [word('operator'), AT, word('unmount'), field('resource', resource)],
  'confirm-down': [word('operator'), AT, word('confirm-down'), field('target', node)],
  'confirm-blindly': [word('operator'), AT, word('blindly confirm-down'), field('target', node)],
  standby: [word('operator'), AT, field('on', either('standby', 'online')), field('target', node)],
  reboot: [word('operator'), AT, word('reboot'), field('target', node)],
  restrict: [word('operator'), AT, field('verb', RESTRICTS)],
  operator: [
    word('operator'),
    AT,
    field('verb', VERBS),
    field('service', service),
    optional(word('to'), field('target', node)),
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
