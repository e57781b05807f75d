/**
 * The BMC's side of IPMI 2.0 sessions, with cipher suites 3 and 17. It shares no code with src, so that a mistake there
 * is not made on both sides.
 */
import { createCipheriv, createDecipheriv, createHmac, randomBytes, randomInt } from 'node:crypto';

export interface User {
  readonly name: string;
  readonly password: string;
  /** The highest privilege: 2 user, 3 operator, 4 administrator. */
  readonly level: number;
}

export interface Access {
  /** The sensor data records, and the state bits by sensor number. */
  readonly sensors?:
    | { readonly records: readonly Buffer[]; readonly states: ReadonlyMap<number, number> }
    | undefined;
  readonly users: readonly User[];
  readonly suites: readonly (3 | 17)[];
  /** A privilege limit that only Set Session Privilege Level enforces. */
  readonly highestLevel?: number;
  readonly kg: Buffer | undefined;
  /** The maximum number of sessions, including those that are being opened. */
  readonly slots: number;
  readonly guid: Buffer;
  /** The clock on which sessions expire. */
  readonly now?: () => number;
}

const SUITES = {
  3: { hash: 'sha1', algorithms: '1,1,1', short: 12 },
  17: { hash: 'sha256', algorithms: '3,4,1', short: 16 },
} as const;
/** A session without a datagram for so long is forgotten. */
const IDLE_MS = 60_000;

export interface Session {
  readonly id: Buffer;
  readonly consoleId: Buffer;
  readonly suite: (typeof SUITES)[3 | 17];
  usedAt: number;
  login?: { user: User; asked: number; theirs: Buffer; ours: Buffer; who: Buffer };
  keys?: { sign: Buffer; aes: Buffer };
  level: number;
  sent: number;
  readonly heard: Set<number>;
}

export type Sessions = ReturnType<typeof createSessions>;

function mac({ suite }: Session, key: Buffer | string, ...parts: readonly Buffer[]): Buffer {
  return createHmac(suite.hash, key).update(Buffer.concat(parts)).digest();
}

function datagram(type: number, payload: Buffer, id: Buffer = Buffer.alloc(4), sequence = 0): Buffer {
  const head = Buffer.concat([Buffer.of(6, 0, 0xff, 7, 6, type), id], 16);
  head.writeUInt32LE(sequence, 10);
  head.writeUInt16LE(payload.length, 14);
  return Buffer.concat([head, payload]);
}

export function createSessions(access: Access) {
  const { now = () => performance.now() } = access;
  const all = new Map<string, Session>();
  const end = (id: Buffer): boolean => all.delete(id.toString('hex'));

  function find(id: Buffer): Session | undefined {
    for (const one of all.values()) if (now() - one.usedAt > IDLE_MS) end(one.id);
    return all.get(id.toString('hex'));
  }

  /** Each step gives the status, the console's id and what follows it. */
  type Step = readonly [status: number, consoleId?: Buffer, ...rest: Buffer[]];

  function open(request: Buffer): Step {
    const consoleId = request.subarray(4, 8);
    const wanted = [request[12], request[20], request[28]].join();
    const suite = access.suites.map((one) => SUITES[one]).find(({ algorithms }) => algorithms === wanted);
    if (suite === undefined) return [0x11, consoleId];
    const id = Buffer.alloc(4);
    id.writeUInt32LE(randomInt(1, 2 ** 32));
    if (find(id) !== undefined || all.size >= access.slots) return [0x01, consoleId];
    all.set(id.toString('hex'), {
      id,
      consoleId,
      suite,
      usedAt: now(),
      level: 2,
      sent: 0,
      heard: new Set(),
    });
    return [0, consoleId, id, request.subarray(8, 32)];
  }

  function rakp1(request: Buffer, session: Session): Step {
    const [role = 0, , , length = 0] = request.subarray(24);
    const name = request.subarray(28, 28 + length);
    const user = access.users.find((one) => one.name === name.toString());
    if (user === undefined) return [0x0d, session.consoleId];
    if ((role & 0x0f) > user.level) return [0x0a, session.consoleId];
    const [theirs, ours] = [request.subarray(8, 24), randomBytes(16)];
    const who = Buffer.concat([Buffer.of(role, length), name]);
    session.login = { user, asked: role & 0x0f, theirs, ours, who };
    const proof = mac(session, user.password, session.consoleId, session.id, theirs, ours, access.guid, who);
    return [0, session.consoleId, ours, access.guid, proof];
  }

  function rakp3(request: Buffer, session: Session): Step {
    if (session.login === undefined) return [0x02, session.consoleId];
    const { user, theirs, ours, who } = session.login;
    if (!request.subarray(8).equals(mac(session, user.password, ours, session.consoleId, who)))
      return [0x0f, session.consoleId];
    const sik = mac(session, access.kg ?? user.password, theirs, ours, who);
    const derived = (constant: number): Buffer => mac(session, sik, Buffer.alloc(20, constant));
    session.keys = { sign: derived(1), aes: derived(2).subarray(0, 16) };
    return [
      0,
      session.consoleId,
      mac(session, sik, theirs, session.id, access.guid).subarray(0, session.suite.short),
    ];
  }

  function step(type: number, request: Buffer): Step | undefined {
    if (type === 0x10) return open(request);
    const session = find(request.subarray(4, 8));
    if (session === undefined) return [0x02];
    const givesUp = type === 0x14 && request[1] !== 0;
    const result = givesUp ? undefined : (type === 0x12 ? rakp1 : rakp3)(request, session);
    if (result?.[0] !== 0) end(session.id);
    return result;
  }

  return {
    all,
    end,
    /** The reply to Open Session, RAKP 1 or RAKP 3. */
    handshake(packet: Buffer): Buffer | undefined {
      const [type = 0, request] = [packet[5], packet.subarray(16)];
      const result = [0x10, 0x12, 0x14].includes(type) ? step(type, request) : undefined;
      if (result === undefined) return undefined;
      const [status, consoleId = Buffer.alloc(4), ...rest] = result;
      const highest = type === 0x10 && status === 0 ? request[1] || 4 : 0;
      return datagram(
        type + 1,
        Buffer.concat([Buffer.of(request[0] ?? 0, status, highest, 0), consoleId, ...rest]),
      );
    },
    /** The message in a session datagram; undefined if its signature is wrong or it is a replay. */
    unseal(packet: Buffer): { session: Session; message: Buffer } | undefined {
      const session = find(packet.subarray(6, 10));
      if (session?.keys === undefined) return undefined;
      const { short } = session.suite;
      const code = mac(session, session.keys.sign, packet.subarray(4, -short)).subarray(0, short);
      const sequence = packet.readUInt32LE(10);
      if (!code.equals(packet.subarray(-short)) || session.heard.has(sequence)) return undefined;
      session.heard.add(sequence);
      session.usedAt = now();
      const aes = createDecipheriv('aes-128-cbc', session.keys.aes, packet.subarray(16, 32)).setAutoPadding(
        false,
      );
      const plain = aes.update(packet.subarray(32, 16 + packet.readUInt16LE(14)));
      return { session, message: plain.subarray(0, -1 - (plain.at(-1) ?? 0)) };
    },
    seal(session: Session, message: Buffer): Buffer {
      if (session.keys === undefined) throw new Error('the session is not open');
      const plain = [...message];
      for (let count = 1; plain.length % 16 !== 15; count += 1) plain.push(count);
      plain.push(plain.length - message.length);
      const iv = randomBytes(16);
      const aes = createCipheriv('aes-128-cbc', session.keys.aes, iv).setAutoPadding(false);
      const payload = Buffer.concat([iv, aes.update(Buffer.from(plain))]);
      // The payload has whole blocks, so two bytes always fill up to a multiple of four.
      const trailer = Buffer.of(0xff, 0xff, 2, 7);
      const signed = Buffer.concat([datagram(0xc0, payload, session.consoleId, ++session.sent), trailer]);
      return Buffer.concat([
        signed,
        mac(session, session.keys.sign, signed.subarray(4)).subarray(0, session.suite.short),
      ]);
    },
  };
}
