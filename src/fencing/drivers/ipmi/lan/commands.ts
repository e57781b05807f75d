/** The IPMI commands that Picket sends, and parsers for their responses (IPMI 2.0, chapters 22, 27 and 28). */
import type { Millis } from '#src/base/ports.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { type Request, type Response, uint32 } from './message.ts';

const CHASSIS = 0x00;
export const APP = 0x06;

export const LEVELS: readonly string[] = ['', 'CALLBACK', 'USER', 'OPERATOR', 'ADMINISTRATOR', 'OEM'];
/** The initial privilege level of a session. */
export const USER_LEVEL = 2;
export const THIS_CHANNEL = 0x0e;
export const INSUFFICIENT_PRIVILEGE = 0xd4;

export const GET_CHASSIS_STATUS: Request = { netFn: CHASSIS, command: 0x01, data: [] };
export const GET_WATCHDOG_TIMER: Request = { netFn: APP, command: 0x25, data: [] };

const CONTROLS = { off: 0, on: 1, cycle: 2 } as const;

export function chassisControl(order: keyof typeof CONTROLS): Request {
  return { netFn: CHASSIS, command: 0x02, data: [CONTROLS[order]] };
}

export function setSessionPrivilege(level: number): Request {
  return { netFn: APP, command: 0x3b, data: [level] };
}

export function closeSession(id: number): Request {
  return { netFn: APP, command: 0x3c, data: [...uint32(id)] };
}

/** Returns whether the power is on, or undefined for an error or a response shorter than three bytes. */
export function readPowerState({ code, data }: Response): boolean | undefined {
  return code === 0 && data.length >= 3 ? (data.readUInt8(0) & 1) === 1 : undefined;
}

export interface WatchdogTimer extends BmcTimer {
  readonly running: boolean;
  /** The timer's user: 1 and 2 are the firmware, 3 the boot loader, 4 the operating system and 5 the vendor. */
  readonly use: number;
  /** The action on expiry: 0 is none, 1 reset, 2 power off and 3 power cycle. */
  readonly action: number;
}

const COUNT: Millis = 100;

export function readWatchdogTimer({ code, data }: Response): WatchdogTimer | undefined {
  if (code !== 0 || data.length < 8) return undefined;
  return {
    running: (data.readUInt8(0) & 0x40) !== 0,
    use: data.readUInt8(0) & 0x07,
    action: data.readUInt8(1) & 0x07,
    initialMs: data.readUInt16LE(4) * COUNT,
    remainingMs: data.readUInt16LE(6) * COUNT,
  };
}
