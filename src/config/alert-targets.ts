/** Describes the alert targets in messages, and names the program that sends mail. */
import type { AlertTarget, PingTarget } from './model.ts';
import { shownUrl } from './notify.ts';

export const SENDMAIL = '/usr/sbin/sendmail';
export const INSTALL_SENDMAIL =
  'install a mail server or relay that provides it, such as postfix or msmtp-mta, on every node';

/** The address, program or URL of a target, without secrets. */
export function shownDestination({ kind, target }: AlertTarget | PingTarget): string {
  return kind === 'mail' || kind === 'program' ? target : shownUrl(target);
}

/** Describes a target for messages, without secrets. */
export function targetName(target: AlertTarget | PingTarget): string {
  return `${target.name} (${shownDestination(target)})`;
}
