/** Logs in to a BMC, from opening a socket to raising the session to the configured privilege. */
import { type Address, type Host, HostError, type Millis } from '#src/base/ports.ts';
import { CALLED_OFF, type Failed } from '#src/fencing/drivers/driver.ts';
import type { Learned } from '../memory.ts';
import type { IpmiSettings } from '../settings.ts';
import { APP, LEVELS, setSessionPrivilege, THIS_CHANNEL, USER_LEVEL } from './commands.ts';
import { type Link, LONGEST_PAUSE, openLink, type Wait } from './link.ts';
import {
  CONFUSED,
  foreign,
  type Handshake,
  type Login,
  type NotOpened,
  type Opened,
  refused,
  unanswered,
} from './login-result.ts';
import { loginV15, USER_BYTES } from './login-v15.ts';
import { loginV20 } from './login-v20.ts';
import { decodeResponse, encodeRequest, hex, type Request, type Response } from './message.ts';
import { AUTH_TYPES, SESSIONLESS } from './rmcp.ts';
import { CIPHER_SUITES } from './rmcp-plus.ts';

export type LanPorts = Pick<Host, 'clock' | 'random' | 'datagrams'>;

export interface Credentials {
  readonly settings: IpmiSettings;
  readonly password: string;
  readonly suite: string;
  /** `repeatAfter` is updated by each login. */
  readonly learned: Pick<Learned, 'spoken' | 'repeatAfter'>;
  readonly guard: Guard;
}

/**
 * Decides whether and when the handshake runs, after the BMC has reported its capabilities. A `careful` handshake
 * repeats nothing and waits longer.
 */
export type Guard = (handshake: (careful: boolean) => Promise<Handshake>) => Promise<Handshake | Failed>;

const CAREFUL_TIMEOUT: Millis = 4_000;
const DETECTION_TIMEOUT: Millis = 1_500;

/** The IPMI 1.5 authentication types, strongest first. */
const BY_STRENGTH = ['MD5', 'MD2', 'PASSWORD', 'NONE'] as const;

/** Never rejects. A canceled login returns immediately, and a handshake in progress ends in the background. */
export async function logIn(
  ports: LanPorts,
  credentials: Credentials,
  wait: Wait,
): Promise<Handshake | Failed> {
  const { promise: canceled, resolve } = Promise.withResolvers<Failed>();
  const onCancel = (): void => resolve(CALLED_OFF);
  wait.cancel?.addEventListener('abort', onCancel);
  const running = connect(ports, credentials, wait);
  const result = await Promise.race([running, canceled]);
  wait.cancel?.removeEventListener('abort', onCancel);
  if (result === CALLED_OFF) void running.then((late) => late.kind === 'opened' && late.session.close());
  return result;
}

/** Queries the capabilities, which needs no credentials. Never rejects. */
export async function respondsToIpmi(ports: LanPorts, bmc: Address): Promise<boolean> {
  const link = await tryLink(ports, bmc, 0);
  if (link instanceof HostError) return false;
  const level = LEVELS.indexOf('ADMINISTRATOR');
  const capabilities = await askCapabilities({ link, level, wait: { within: DETECTION_TIMEOUT } }, true);
  link.close();
  // A BMC whose response this client cannot use may still work through ipmitool.
  return capabilities.kind !== 'silent';
}

async function tryLink(ports: LanPorts, bmc: Address, repeatAfter: Millis): Promise<Link | HostError> {
  try {
    return await openLink(ports, bmc, repeatAfter);
  } catch (error) {
    if (error instanceof HostError) return error;
    throw error;
  }
}

async function connect(ports: LanPorts, credentials: Credentials, wait: Wait): Promise<Handshake | Failed> {
  const { settings, password, learned } = credentials;
  const user = Buffer.from(settings.user);
  if (user.length > USER_BYTES) return foreign(`does not accept user names longer than ${USER_BYTES} bytes`);
  const bmc = { host: settings.address ?? settings.host, port: settings.port };
  const link = await tryLink(ports, bmc, learned.repeatAfter);
  if (link instanceof HostError) return { kind: 'unsent', why: link.message };
  const level = LEVELS.indexOf(settings.privilege);
  const login: Login = { link, random: ports.random, user, password: Buffer.from(password), level, wait };
  const opened = await authenticate(login, credentials);
  if (opened.kind !== 'opened') link.close();
  const result = opened.kind === 'opened' ? await raise(login, opened) : opened;
  // A step that timed out yields no measurement, but the BMC may still be working on its copies.
  const mayBeBusy = result.kind === 'no-session' || result.kind === 'confused';
  // A login that stopped before the handshake has not measured the slow steps.
  if (result.kind !== 'failed' || link.repeatAfter > learned.repeatAfter)
    learned.repeatAfter = Math.max(link.repeatAfter, mayBeBusy ? LONGEST_PAUSE : 0);
  return link.unroutable && result.kind !== 'opened' ? { kind: 'unsent', why: 'no route to host' } : result;
}

async function authenticate(login: Login, credentials: Credentials): Promise<Handshake | Failed> {
  const { link, wait } = login;
  const capabilities = await askCapabilities(login, credentials.settings.protocol === 'lanplus');
  if (capabilities.kind !== 'capabilities') return capabilities;
  return credentials.guard(async (careful) => {
    if (careful) {
      const single = { ...wait, within: Math.max(wait.within, CAREFUL_TIMEOUT), once: true };
      return handshake({ ...login, wait: single }, credentials, capabilities);
    }
    const before = link.repeats;
    const result = await handshake(login, credentials, capabilities);
    const blamesCredentials =
      result.kind === 'refused' && ['password', 'user', 'key'].includes(result.refusal);
    return blamesCredentials && link.repeats > before ? CONFUSED : result;
  });
}

async function handshake(
  login: Login,
  { settings, suite, learned }: Credentials,
  capabilities: Capabilities,
): Promise<Handshake> {
  if (settings.protocol === 'lan') return loginOld(login, capabilities, settings.auth);
  const cipherSuite = CIPHER_SUITES.get(suite);
  if (cipherSuite === undefined) return { kind: 'suite' };
  // The capabilities are not authenticated, so never fall back to IPMI 1.5 for a BMC that has already used IPMI 2.0.
  if (capabilities.v20 || learned.spoken === 'lanplus')
    return loginV20(
      login,
      cipherSuite,
      settings.kg === undefined ? undefined : Buffer.from(settings.kg, 'latin1'),
    );
  // Only MD5 keeps the password secret and authenticates the responses.
  const fallsBack = settings.mayFallBack && capabilities.signsAll && offers(capabilities, 'MD5');
  return fallsBack ? loginV15(login, AUTH_TYPES.MD5) : { kind: 'only-old' };
}

async function loginOld(
  login: Login,
  capabilities: Capabilities,
  auth: string | undefined,
): Promise<Handshake> {
  const type = BY_STRENGTH.find((one) => offers(capabilities, one) && (auth ?? one) === one);
  if (type === undefined)
    return foreign(
      `does not offer ${auth === undefined ? 'a supported authentication type' : `auth="${auth.toLowerCase()}"`}`,
    );
  if (type === 'MD2') return foreign('requires MD2 authentication');
  if (type !== 'NONE' && !capabilities.signsAll) return foreign('does not authenticate its responses');
  return loginV15(login, AUTH_TYPES[type]);
}

function offers({ authTypes }: Capabilities, type: keyof typeof AUTH_TYPES): boolean {
  return (authTypes & (1 << AUTH_TYPES[type])) !== 0;
}

async function raise({ link, level, wait }: Login, opened: Opened): Promise<Opened | NotOpened> {
  if (level <= USER_LEVEL) return opened;
  const response = await opened.session.ask(setSessionPrivilege(level), wait);
  if (response?.code === 0) return opened;
  opened.session.close();
  return response === undefined ? unanswered(link) : refused('role');
}

/** The protocol versions and authentication types that a BMC supports (IPMI 2.0, 22.13). */
interface Capabilities {
  readonly kind: 'capabilities';
  readonly v20: boolean;
  /** A bit mask of the IPMI 1.5 authentication types. */
  readonly authTypes: number;
  /** Whether every message of an IPMI 1.5 session is authenticated, and not only the login. */
  readonly signsAll: boolean;
}

const ABOUT_V20 = 0x80;
/** The bits that disable authentication for all messages, or for user-level messages. */
const UNSIGNED = 0x18;

/**
 * Makes at most two attempts, each with its own timeout. With `aboutV20`, the first also requests the IPMI 2.0
 * capabilities, which an older BMC refuses or ignores.
 */
async function askCapabilities(
  login: Pick<Login, 'link' | 'level' | 'wait'>,
  aboutV20: boolean,
): Promise<Capabilities | NotOpened> {
  const { link, level, wait } = login;
  const question = (channel: number): Request => ({ netFn: APP, command: 0x38, data: [channel, level] });
  const plain = question(THIS_CHANNEL);
  const first = aboutV20 ? question(ABOUT_V20 | THIS_CHANNEL) : plain;
  const ask = (questions: readonly Request[], counts: (response: Response) => boolean) =>
    link.ask(
      () => {
        for (const one of questions)
          link.send(SESSIONLESS.wrap({ sequence: 0, message: encodeRequest(one, 0) }));
      },
      (packet) => {
        const received = SESSIONLESS.unwrap(packet);
        const response = received && decodeResponse(received.message, plain, 0);
        return response && counts(response) ? response : undefined;
      },
      wait,
    );
  const answer = await ask([first], () => true);
  // After a timeout the first request is repeated too, so that a restarting BMC is not mistaken for an old one.
  const questions = answer === undefined && aboutV20 ? [first, plain] : [plain];
  const last = answer?.code === 0 ? answer : ((await ask(questions, ({ code }) => code === 0)) ?? answer);
  if (last === undefined) return unanswered(link, { kind: 'silent' });
  if (last.code !== 0 || last.data.length < 4)
    return foreign(`did not report its capabilities (completion code ${hex(last.code)})`);
  const types = last.data.readUInt8(1);
  return {
    kind: 'capabilities',
    v20: (types & ABOUT_V20) !== 0,
    authTypes: types & ~ABOUT_V20,
    signsAll: (last.data.readUInt8(2) & UNSIGNED) === 0,
  };
}
