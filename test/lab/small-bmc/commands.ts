/** The commands that the small BMC supports. Each returns a completion code and the response data. */
import type { Chassis } from './chassis.ts';
import type { Access, Session, Sessions } from './sessions.ts';
import type { WatchdogTimer } from './watchdog.ts';

export interface Parts {
  readonly access: Access;
  readonly sessions: Sessions;
  readonly chassis: Chassis;
  readonly watchdog: WatchdogTimer;
}

type Reply = readonly number[];
type Asker = Pick<Session, 'level' | 'login'>;
type Command = readonly [
  level: number,
  answer: (parts: Parts, data: Buffer, session: Asker) => Reply | Promise<Reply>,
];

const [USER, OPERATOR, ADMINISTRATOR] = [2, 3, 4];
const CHANNEL = 1;
const CONTROLS = [['power 0'], ['power 1'], ['power 0', 'power 1'], ['reset 1']];

/** Channel 1 supports only IPMI 2.0 and named users. */
export function capabilities(data: Buffer, { kg }: Access): Reply {
  const aboutV20 = ((data[0] ?? 0) & 0x80) !== 0;
  return [0, CHANNEL, aboutV20 ? 0x80 : 0, kg === undefined ? 0x04 : 0x24, aboutV20 ? 0x02 : 0, 0, 0, 0, 0];
}

/** Executes Chassis Control. A power-off or a reset stops the watchdog. */
export async function control(
  { chassis, watchdog }: Pick<Parts, 'chassis' | 'watchdog'>,
  what: number,
): Promise<Reply> {
  const orders = CONTROLS[what];
  if (orders === undefined) return [0xcc];
  for (const order of orders) await chassis.set(order);
  if (what >= 2 || (what === 0 && !(await chassis.isOn()))) watchdog.stop();
  return [0];
}

function setPrivilege({ access }: Parts, [level = 0]: Buffer, session: Asker): Reply {
  if (level > Math.min(session.login?.asked ?? 0, access.highestLevel ?? level)) return [0x81];
  if (level !== 0) session.level = level;
  return [0, session.level];
}

function setWatchdog({ watchdog }: Parts, data: Buffer): Reply {
  if (data.length !== 6) return [0xc7];
  watchdog.set(data);
  return [0];
}

function sessionInfo({ access, sessions }: Parts, _: Buffer, { login, level }: Asker): Reply {
  const user = 2 + access.users.findIndex(({ name }) => name === login?.user.name);
  return [0, 1, access.slots, sessions.all.size, user, level, 0x10 | CHANNEL];
}

function userAccess({ access }: Parts, [, id = 0]: Buffer): Reply {
  const user = access.users[id - 2];
  return user === undefined
    ? [0xcc]
    : [0, access.users.length + 1, access.users.length, 1, 0x10 | user.level];
}

/** Chassis, board and product, whose serial numbers end as the GUID does. */
function inventory(guid: Buffer): Reply {
  const text = (field: string): Reply => [0xc0 | field.length, ...Buffer.from(field)];
  const serial = (of: string): string => `${of}-${guid.toString('hex', 14)}`;
  const area = (head: Reply, ...fields: readonly string[]): Reply =>
    summed([...Buffer.concat([Buffer.of(1, 8, ...head, ...fields.flatMap(text), 0xc1)], 63)]);
  return [
    ...summed([1, 0, 1, 9, 17, 0, 0]),
    ...area([0x17], 'part', serial('CHASSIS')),
    ...area([0, 0, 0, 0], 'maker', 'board', serial('BOARD'), 'part', ''),
    ...area([0], 'maker', 'product', 'part', 'version', serial('PRODUCT'), '', ''),
  ];
}

function readInventory({ access }: Parts, data: Buffer): Reply {
  const piece = inventory(access.guid).slice(data.readUInt16LE(1)).slice(0, data[3]);
  return [0, piece.length, ...piece];
}

/** The bytes and their checksum. */
function summed(bytes: Reply): Reply {
  return [...bytes, (256 - (bytes.reduce((a, b) => a + b, 0) % 256)) % 256];
}

const INVALID_COMMAND: Reply = [0xc1];

function repositoryInfo({ access: { sensors } }: Parts): Reply {
  return sensors === undefined ? INVALID_COMMAND : [0, 0x51, sensors.records.length, ...Buffer.alloc(12)];
}

/** The ID of a record is its index. */
function readRecord({ access: { sensors } }: Parts, [, , id = 0, , offset = 0, length = 0]: Buffer): Reply {
  const record = sensors?.records[id];
  if (record === undefined) return [0xcb];
  const next = sensors?.records[id + 1] === undefined ? [0xff, 0xff] : [id + 1, 0];
  return [0, ...next, ...record.subarray(offset, offset + length)];
}

/** By network function and command. */
const COMMANDS: Readonly<Record<string, Command>> = {
  '0 0x01': [USER, async ({ chassis }) => [0, Number(await chassis.isOn()), 0, 0]],
  '0 0x02': [OPERATOR, (parts, [what = 0xff]) => control(parts, what)],
  '4 0x2d': [USER, ({ access }, [number = 0]) => [0, 0, 0xc0, access.sensors?.states.get(number) ?? 0]],
  '6 0x01': [USER, () => [0, 0x20, 1, 1, 0, 0x02, 0x88, 0, 0, 0, 0, 0]],
  '6 0x22': [OPERATOR, ({ watchdog }) => [watchdog.reset() ? 0 : 0x80]],
  '6 0x24': [OPERATOR, setWatchdog],
  '6 0x25': [USER, ({ watchdog }) => [0, ...watchdog.get()]],
  '6 0x37': [USER, ({ access }) => [0, ...access.guid]],
  '6 0x3b': [USER, setPrivilege],
  '6 0x3c': [USER, ({ sessions }, id) => [sessions.end(id) ? 0 : 0x87]],
  '6 0x3d': [USER, sessionInfo],
  '6 0x42': [USER, () => [0, CHANNEL, 4, 1, 0x80, 0xf2, 0x1b, 0, 0, 0]],
  '6 0x44': [OPERATOR, userAccess],
  '6 0x46': [
    OPERATOR,
    ({ access }, [id = 0]) => [0, ...Buffer.concat([Buffer.from(access.users[id - 2]?.name ?? '')], 16)],
  ],
  '10 0x10': [USER, ({ access }) => [0, inventory(access.guid).length, 0, 0]],
  '10 0x11': [USER, readInventory],
  '10 0x20': [USER, repositoryInfo],
  '10 0x23': [USER, readRecord],
};

/** The key in COMMANDS for a request. */
export function commandOf(request: Buffer): string {
  return nameOf(request.readUInt8(1) >> 2, request.readUInt8(5));
}

function nameOf(netFn: number, command: number): string {
  return `${netFn} 0x${command.toString(16).padStart(2, '0')}`;
}

export function answer(parts: Parts, request: Buffer, session: Asker): Promise<Reply> {
  return carryOut(parts, commandOf(request), request.subarray(6, -1), session);
}

/** The BMC's own host needs no session, and may do everything. */
export function answerHost(parts: Parts, netFn: number, command: number, data: Buffer): Promise<Reply> {
  return carryOut(parts, nameOf(netFn, command), data, { level: ADMINISTRATOR });
}

async function carryOut(parts: Parts, name: string, data: Buffer, asker: Asker): Promise<Reply> {
  const [level, command] = COMMANDS[name] ?? [];
  if (level === undefined || command === undefined) return INVALID_COMMAND;
  return asker.level < level ? [0xd4] : command(parts, data, asker);
}

/** The message that carries a reply to that request. */
export function response(request: Buffer, reply: Reply): Buffer {
  const [bmc = 0, netFn = 0, , asker = 0, number = 0, command = 0] = request;
  return Buffer.from([...summed([asker, netFn + 4]), ...summed([bmc, number, command, ...reply])]);
}
