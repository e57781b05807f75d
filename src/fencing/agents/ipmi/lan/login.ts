/** Logs in to a BMC: from a new socket to a session with the privilege that cluster.xml asks for. */
import { type Clock, type Datagrams, HostError, type Random } from '#src/host/ports.ts';
import type { IpmiSettings } from '../settings.ts';
import { askCapabilities, type Capabilities } from './capabilities.ts';
import { LEVELS, setSessionPrivilege, USER_LEVEL } from './commands.ts';
import { type Link, openLink, type Wait } from './link.ts';
import { foreign, type Login, type NotOpened, type Opened, refused, unanswered } from './login-result.ts';
import { loginV15, USER_BYTES } from './login-v15.ts';
import { loginV20 } from './login-v20.ts';
import { AUTH_TYPES } from './rmcp.ts';
import { CIPHER_SUITES } from './rmcp-plus.ts';

export interface LanPorts {
  readonly datagrams: Datagrams;
  readonly clock: Clock;
  readonly random: Random;
}

export interface Credentials {
  readonly settings: IpmiSettings;
  readonly password: string;
  readonly suite: string;
  /** Protocol of earlier sessions with this BMC. */
  readonly spoken: IpmiSettings['protocol'] | undefined;
}

/** Kinds of authentication of IPMI 1.5, the strongest first. */
const BY_STRENGTH = ['MD5', 'MD2', 'PASSWORD', 'NONE'] as const;

/** Never rejects. Unless it gives a session, nothing is left open. */
export async function logIn(
  ports: LanPorts,
  credentials: Credentials,
  wait: Wait,
): Promise<Opened | NotOpened> {
  const { settings, password } = credentials;
  const user = Buffer.from(settings.user);
  if (user.length > USER_BYTES) return foreign(`takes no user name of more than ${USER_BYTES} bytes`);
  let link: Link;
  try {
    link = await openLink(ports, { host: settings.address ?? settings.host, port: settings.port });
  } catch (error) {
    if (error instanceof HostError) return { kind: 'unsent', why: error.message };
    throw error;
  }
  const level = LEVELS.indexOf(settings.privilege);
  const login: Login = { link, random: ports.random, user, password: Buffer.from(password), level, wait };
  const opened = await authenticate(login, credentials);
  if (opened.kind === 'opened') return raise(login, opened);
  link.close();
  return link.unroutable ? { kind: 'unsent', why: 'this host has no route to it' } : opened;
}

async function authenticate(login: Login, credentials: Credentials): Promise<Opened | NotOpened> {
  const { settings, suite, spoken } = credentials;
  const wantsV20 = settings.protocol === 'lanplus';
  const able = await askCapabilities(login, wantsV20);
  if (able.kind !== 'capabilities') return able;
  if (!wantsV20) return loginOld(login, able, settings.auth);
  const cipherSuite = CIPHER_SUITES.get(suite);
  if (cipherSuite === undefined) return { kind: 'suite' };
  // Anybody can send capabilities, so they take nothing away from what the BMC has proven to speak.
  if (able.v20 || spoken === 'lanplus')
    return loginV20(
      login,
      cipherSuite,
      settings.kg === undefined ? undefined : Buffer.from(settings.kg, 'latin1'),
    );
  // Only MD5 keeps the password secret and authenticates the responses.
  const fallsBack = settings.mayFallBack && able.signsAll && offers(able, 'MD5');
  return fallsBack ? loginV15(login, AUTH_TYPES.MD5) : { kind: 'only-old' };
}

async function loginOld(
  login: Login,
  able: Capabilities,
  auth: string | undefined,
): Promise<Opened | NotOpened> {
  const type = BY_STRENGTH.find((one) => offers(able, one) && (auth ?? one) === one);
  if (type === undefined)
    return foreign(
      `does not offer ${auth === undefined ? 'a known kind of login' : `auth="${auth.toLowerCase()}"`}`,
    );
  if (type === 'MD2') return foreign('wants a login with MD2');
  if (type !== 'NONE' && !able.signsAll) return foreign('does not authenticate its responses');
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
