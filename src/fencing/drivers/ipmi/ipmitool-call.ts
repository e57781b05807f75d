/** Builds ipmitool calls that use one session each, pass secrets in the environment and avoid needless requests. */

import type { IpmiSettings } from './settings.ts';
import type { Listening } from './timeouts.ts';

export type IpmiCommand = 'status' | 'on' | 'off' | 'cycle';

export interface IpmitoolCall {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly input: string | undefined;
}

/** ipmitool commands, as its shell echoes them. */
export const OFF = 'chassis power off';
export const STATUS = 'chassis power status';

/**
 * Builds the login arguments. Without `-C`, ipmitool first queries the BMC's cipher suites, which takes up to 10 s if
 * the BMC ignores the query. `-E` and `-K` read the password and K_g from the environment, which only root and the same
 * user can read.
 */
export function login(
  settings: IpmiSettings,
  password: string,
  suite: string,
  listening: Listening,
): Pick<IpmitoolCall, 'args' | 'env'> {
  const { protocol } = settings;
  const kg = protocol === 'lan' ? undefined : settings.kg;
  return {
    args: [
      ...['-I', protocol, '-H', settings.host, '-p', String(settings.port)],
      ...(settings.user === '' ? [] : ['-U', settings.user]),
      '-E',
      ...(kg === undefined ? [] : ['-K']),
      ...['-L', settings.privilege],
      ...(protocol === 'lanplus' ? ['-C', suite] : []),
      ...(settings.auth === undefined || protocol === 'lanplus' ? [] : ['-A', settings.auth]),
      ...(settings.target === undefined ? [] : ['-t', settings.target]),
      ...['-N', String(listening.seconds), '-R', String(listening.tries)],
    ],
    env: { IPMI_PASSWORD: password, ...(kg === undefined ? {} : { IPMI_KGKEY: kg }) },
  };
}

/**
 * Builds the arguments for a power command. `-v` makes ipmitool report why a login failed, without revealing secrets.
 * With `thenRead`, a power-off is followed by a reading in the same session, through ipmitool's shell. That shell only
 * terminates on an explicit `exit`.
 */
export function ipmitoolCall(
  settings: IpmiSettings,
  password: string,
  suite: string,
  listening: Listening,
  order: IpmiCommand,
  thenRead: boolean,
): IpmitoolCall {
  const shell = order === 'off' && thenRead;
  const { args, env } = login(settings, password, suite, listening);
  return {
    args: [...args, '-v', ...(shell ? ['shell'] : ['chassis', 'power', order])],
    env,
    input: shell ? `${OFF}\n${STATUS}\nexit\n` : undefined,
  };
}
