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
import { type Form, field, mark, type Names, optional, readForm, word, writeForm } from './forms.ts';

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

function onNode<Kind extends Action['kind']>(kind: Kind): Form<Kind> {
  return { kind, pieces: [word(kind), AT] };
}

const FORMS: { readonly [Kind in Action['kind']]: Form<Kind> } = {
  'power-on': onNode('power-on'),
  'power-off': onNode('power-off'),
  reset: onNode('reset'),
  'kill-daemon': {
    kind: 'kill-daemon',
    pieces: [word('kill-daemon'), AT, mark('restart', 'for-good', false)],
  },
  'start-daemon': onNode('start-daemon'),
  'restart-daemon': onNode('restart-daemon'),
  leave: onNode('leave'),
  pause: { kind: 'pause', pieces: [word('pause'), AT, word('for'), field('ms', duration)] },
  'stop-daemon': {
    kind: 'stop-daemon',
    pieces: [word('stop-daemon'), AT, word('for'), field('ms', duration)],
  },
  cut: {
    kind: 'cut',
    pieces: [
      ...[word('cut'), field('from', node), field('oneWay', either('->', '-')), field('to', node)],
      optional(word('on'), field('link', link)),
    ],
  },
  isolate: { kind: 'isolate', pieces: [word('isolate'), AT, optional(word('on'), field('link', link))] },
  split: { kind: 'split', pieces: [word('split'), field('groups', groups)] },
  heal: { kind: 'heal', pieces: [word('heal')] },
  interface: {
    kind: 'interface',
    pieces: [word('interface'), AT, field('mode', INTERFACE_MODES), word('on'), field('link', link)],
  },
  socket: {
    kind: 'socket',
    pieces: [
      ...[word('socket'), AT, field('call', SOCKET_CALLS), field('error', SOCKET_ERRORS)],
      ...[word('on'), field('link', link)],
    ],
  },
  mtu: { kind: 'mtu', pieces: [word('mtu'), field('bytes', count), word('on'), field('link', link)] },
  key: { kind: 'key', pieces: [word('key'), AT, field('file', KEY_FILES)] },
  reinstall: onNode('reinstall'),
  loss: {
    kind: 'loss',
    pieces: [
      ...[word('loss'), field('lost', share), word('doubled'), field('doubled', share)],
      ...[word('late'), field('late', share)],
    ],
  },
  latency: { kind: 'latency', pieces: [word('latency'), field('ms', duration)] },
  'break-sessions': onNode('break-sessions'),
  replay: onNode('replay'),
  'unauthenticated-peer': onNode('unauthenticated-peer'),
  'ping-target': {
    kind: 'ping-target',
    pieces: [word('ping-target'), field('up', UP), optional(word('for'), AT)],
  },
  witness: { kind: 'witness', pieces: [word('witness'), field('up', UP), optional(word('for'), AT)] },
  device: {
    kind: 'device',
    pieces: [
      ...[word('device'), AT, field('mode', DEVICE_MODES)],
      optional(word('after'), field('ms', duration)),
    ],
  },
  'device-path': {
    kind: 'device-path',
    pieces: [word('device-path'), AT, word('from'), field('by', node), field('up', UP)],
  },
  disk: { kind: 'disk', pieces: [word('disk'), AT, field('mode', DISK_MODES)] },
  tear: onNode('tear'),
  corrupt: onNode('corrupt'),
  clock: { kind: 'clock', pieces: [word('clock'), AT, field('by', jump)] },
  crash: {
    kind: 'crash',
    pieces: [
      word('crash'),
      field('service', service),
      optional(word('resource'), field('resource', resource)),
    ],
  },
  'by-hand': {
    kind: 'by-hand',
    pieces: [word('by-hand'), field('service', service), word('to'), field('target', node)],
  },
  'manual-start': {
    kind: 'manual-start',
    pieces: [
      word('manual-start'),
      field('service', service),
      word('on'),
      field('node', node),
      optional(word('resource'), field('resource', resource)),
    ],
  },
  behave: {
    kind: 'behave',
    pieces: [
      ...[word('behave'), field('service', service), word('on'), AT],
      ...[field('operation', OPERATIONS), field('manner', MANNERS)],
    ],
  },
  fence: {
    kind: 'fence',
    pieces: [
      ...[word('operator'), AT, word('fence'), field('target', node)],
      field('action', choice('off', 'reboot')),
    ],
  },
  'follow-advice': { kind: 'follow-advice', pieces: [word('operator'), AT, word('follows advice')] },
  'resolve-split-brain': {
    kind: 'resolve-split-brain',
    pieces: [word('operator'), AT, word('resolve-split-brain')],
  },
  'use-data': {
    kind: 'use-data',
    pieces: [word('operator'), AT, word('use-data'), field('resource', resource)],
  },
  kernel: { kind: 'kernel', pieces: [word('kernel'), AT, field('version', choice('6.1', '6.19'))] },
  mount: { kind: 'mount', pieces: [word('operator'), AT, word('mount'), field('resource', resource)] },
  unmount: { kind: 'unmount', pieces: [word('operator'), AT, word('unmount'), field('resource', resource)] },
  'confirm-down': {
    kind: 'confirm-down',
    pieces: [word('operator'), AT, word('confirm-down'), field('target', node)],
  },
  'confirm-blindly': {
    kind: 'confirm-blindly',
    pieces: [word('operator'), AT, word('blindly confirm-down'), field('target', node)],
  },
  standby: {
    kind: 'standby',
    pieces: [...[word('operator'), AT, field('on', either('standby', 'online'))], field('target', node)],
  },
  reboot: { kind: 'reboot', pieces: [word('operator'), AT, word('reboot'), field('target', node)] },
  restrict: { kind: 'restrict', pieces: [word('operator'), AT, field('verb', RESTRICTS)] },
  operator: {
    kind: 'operator',
    pieces: [
      ...[word('operator'), AT, field('verb', VERBS), field('service', service)],
      optional(word('to'), field('target', node)),
    ],
  },
};

const ALL: readonly Form[] = Object.values(FORMS);

/** Reads an action. Throws WrongWords with what is allowed. */
export function readAction(words: readonly string[], names: Names): Action {
  return readForm<Action>(ALL, words, names);
}

/** {@link readAction} reads it back as the same. */
export function writeAction(what: Action, names: Names): string {
  return writeForm(ALL, what, names);
}
