/** Encodes and decodes heartbeats. Decoding checks every range, so its result is always well-formed. */
import { BLOCKED } from '#src/base/ports.ts';
import {
  readEpoch,
  readIncarnation,
  readNumber,
  tryDecode,
  WireError,
  writeEpoch,
  writeIncarnation,
} from './epochs.ts';
import { setFlags } from './frame-types.ts';
import type * as proto from './message-types.d.ts';
import { picket } from './messages.ts';
import type { BlockedLink, Carrier, Echo, Heartbeat, HeartbeatState, RaceTerms } from './types.ts';

const STATES: readonly HeartbeatState[] = ['joining', 'member', 'leaving', 'left', 'restarting'];
const CARRIERS: readonly Carrier[] = ['unknown', 'up', 'down'];

const FLAGS = [
  'diskFull',
  'unwritable',
  'servesNothing',
  'toLeave',
  'feedsBmc',
  'lacksWitness',
  'contained',
] as const;
/** The maximum length of `unstored`, because a heartbeat must fit in one packet. */
const MAX_REASON_LENGTH = 200;
const MAX_VERSION_LENGTH = 20;

export function encodeHeartbeat(heartbeat: Heartbeat): Uint8Array {
  return picket.Heartbeat.encode({
    sender: heartbeat.sender,
    incarnation: writeIncarnation(heartbeat.incarnation),
    sequence: heartbeat.sequence,
    link: heartbeat.link,
    state: (STATES as readonly string[]).indexOf(heartbeat.state),
    view: heartbeat.view === undefined ? null : writeEpoch(heartbeat.view),
    highestEpoch: heartbeat.highestEpoch,
    configVersion: heartbeat.configVersion,
    echoes: heartbeat.echoes.map((echo) => ({
      node: echo.node,
      incarnation: writeIncarnation(echo.incarnation),
      sequence: echo.sequence,
      up: echo.up ?? null,
      keptUs: echo.keptUs ?? 0,
      ...(echo.padded !== undefined && { padded: echo.padded }),
      ...(echo.heardOn !== undefined && { heardOn: echo.heardOn }),
      ...(echo.off === 'incarnation' && { off: true }),
      ...(echo.off === 'boot' && { bootOff: true }),
      ...(echo.off === 'earlier' && { earlierOff: true }),
      ...(echo.off === 'idle' && { idle: true, earlierOff: true }),
      ...(echo.off === 'earlier-idle' && { earlierIdle: true, earlierOff: true }),
    })),
    pausedMs: heartbeat.pausedMs,
    ready: heartbeat.ready,
    failedSends: heartbeat.failedSends ?? 0,
    keys: [...(heartbeat.keys ?? [])],
    carriers: (heartbeat.carriers ?? []).map((carrier) => CARRIERS.indexOf(carrier)),
    mtus: [...(heartbeat.mtus ?? [])],
    ...(heartbeat.padding !== undefined && { padding: new Uint8Array(heartbeat.padding) }),
    unstored: (heartbeat.unstored ?? '').slice(0, MAX_REASON_LENGTH),
    ...setFlags(heartbeat, FLAGS),
    ...(heartbeat.unfedLimit !== undefined && { unfedLimitMs: Math.ceil(heartbeat.unfedLimit) }),
    ...(heartbeat.disksDown && { disksDown: true, disksUp: [...heartbeat.disksDown.except] }),
    ...(heartbeat.version !== undefined && { version: heartbeat.version.slice(0, MAX_VERSION_LENGTH) }),
    ...(heartbeat.commit !== undefined && { commit: heartbeat.commit.slice(0, MAX_VERSION_LENGTH) }),
    ...(heartbeat.abilities !== undefined && { abilities: [...heartbeat.abilities] }),
    ...(heartbeat.wall !== undefined && { wallMs: Math.max(0, Math.round(heartbeat.wall)) }),
    ...(heartbeat.blocked !== undefined && {
      blocked: heartbeat.blocked.map((one) => ({ ...one, result: BLOCKED.indexOf(one.result) })),
    }),
    ...(heartbeat.firewall !== undefined && { firewall: heartbeat.firewall }),
    ...(heartbeat.race !== undefined && { race: writeRaceTerms(heartbeat.race) }),
  }).finish();
}

function writeRaceTerms(terms: RaceTerms): proto.Draft<proto.RaceTerms> {
  const { keepalive, warntime, deadtime, fenceDelay, ...flags } = terms;
  return {
    keepaliveMs: Math.ceil(keepalive),
    warntimeMs: Math.ceil(warntime),
    deadtimeMs: Math.ceil(deadtime),
    fenceDelayMs: fenceDelay === 'auto' ? null : Math.ceil(fenceDelay),
    ...flags,
  };
}

/** Returns undefined for anything but a complete, valid heartbeat. Never throws. */
export function decodeHeartbeat(bytes: Uint8Array): Heartbeat | undefined {
  return tryDecode(() => read(picket.Heartbeat.decode(bytes)));
}

function read(wire: proto.Heartbeat): Heartbeat {
  const state = STATES[wire.state] ?? 'unknown';
  if (wire.sender < 1) throw new WireError('no sender');
  return {
    sender: wire.sender,
    incarnation: readIncarnation(wire.incarnation),
    sequence: readNumber(wire.sequence),
    link: wire.link,
    state,
    view: wire.view ? readEpoch(wire.view) : undefined,
    highestEpoch: readNumber(wire.highestEpoch),
    configVersion: readNumber(wire.configVersion),
    echoes: wire.echoes.map(readEcho),
    pausedMs: wire.pausedMs,
    // A node in an unknown state cannot be asked to accept a view.
    ready: wire.ready && state !== 'unknown',
    ...(wire.failedSends > 0 && { failedSends: wire.failedSends }),
    ...(wire.keys.length > 0 && { keys: wire.keys }),
    ...(wire.carriers.length > 0 && { carriers: wire.carriers.map((one) => CARRIERS[one] ?? 'unknown') }),
    ...(wire.mtus.length > 0 && { mtus: wire.mtus }),
    ...(wire.padding.length > 0 && { padding: wire.padding.length }),
    ...(wire.unstored !== '' && { unstored: wire.unstored }),
    ...setFlags(wire, FLAGS),
    ...(wire.unfedLimitMs > 0 && { unfedLimit: wire.unfedLimitMs }),
    ...(wire.disksDown && { disksDown: { except: wire.disksUp } }),
    ...(wire.version !== '' && { version: wire.version }),
    ...(wire.commit !== '' && { commit: wire.commit }),
    ...(wire.abilities.length > 0 && { abilities: wire.abilities }),
    ...(readNumber(wire.wallMs) > 0 && { wall: readNumber(wire.wallMs) }),
    ...(wire.blocked.length > 0 && { blocked: wire.blocked.map(readBlocked) }),
    ...(wire.firewall !== '' && { firewall: wire.firewall }),
    ...(wire.race && { race: readRaceTerms(wire.race) }),
  };
}

function readRaceTerms(wire: proto.RaceTerms): RaceTerms {
  return {
    keepalive: wire.keepaliveMs,
    warntime: wire.warntimeMs,
    deadtime: wire.deadtimeMs,
    fastDeath: wire.fastDeath,
    fenceDelay: wire.fenceDelayMs ?? 'auto',
    asksPings: wire.asksPings,
    twoNode: wire.twoNode,
  };
}

function readBlocked({ node, link, result, udp }: proto.BlockedLink): BlockedLink {
  return { node, link, result: BLOCKED[result] ?? 'rejected', udp };
}

function readEcho(wire: proto.Echo): Echo {
  // This avoids copies because every heartbeat contains one echo per peer.
  const echo: { -readonly [Field in keyof Echo]: Echo[Field] } = {
    node: wire.node,
    incarnation: readIncarnation(wire.incarnation),
    sequence: readNumber(wire.sequence),
  };
  if (wire.up !== null) echo.up = wire.up;
  if (wire.keptUs > 0) echo.keptUs = wire.keptUs;
  const padded = readNumber(wire.padded);
  if (padded > 0) echo.padded = padded;
  if (wire.heardOn > 0) echo.heardOn = wire.heardOn;
  if (wire.off) echo.off = 'incarnation';
  else if (wire.bootOff) echo.off = 'boot';
  else if (wire.idle) echo.off = 'idle';
  else if (wire.earlierIdle) echo.off = 'earlier-idle';
  else if (wire.earlierOff) echo.off = 'earlier';
  return echo;
}
