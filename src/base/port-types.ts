/** The interfaces of the ports. Import them from ports.ts. */

import type { HostError } from './errors.ts';
import type { Https } from './https-port.ts';
import type { LockManager } from './lock-port.ts';
import type { HostNetwork } from './network-port.ts';

/** Milliseconds: monotonic from `Clock.now`, or since 1970 from `Clock.wall`. */
export type Millis = number;

export type Cancel = () => void;

export interface Clock {
  /** Monotonic milliseconds since an arbitrary start; never jumps with the wall clock. Use it for every decision. */
  now(): Millis;
  /** Add this to `now()` to compare the times of different processes in one boot. The default is 0. */
  readonly origin?: Millis;
  /** Wall-clock milliseconds since 1970. Use it only for display and records, never for decisions. */
  wall(): Millis;
  /** Calls `fn` once, `delay` ms from now (not before); the returned function cancels it. */
  after(delay: Millis, fn: () => void): Cancel;
  /** See {@link afterPeriod}. The default is `after`. */
  readonly aligned?: Clock['after'];
  /** Long intervals may end early at multiples of this time, where they share a wakeup. By default, none does. */
  readonly sharedStep?: Millis;
}

export interface Random {
  bytes(count: number): Uint8Array;
  /** An integer in 0 .. limit-1. */
  below(limit: number): number;
}

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface Datagrams {
  /**
   * Binds a UDP socket. Rejects with HostError if the address cannot be bound. Later socket errors go to `failed`,
   * with the destination if it is known. `refused` is called when the remote kernel reports that the port is closed.
   */
  open(
    local: Address,
    receive: (packet: Uint8Array, from: Address) => void,
    failed: (error: HostError, to?: Address) => void,
    refused?: (by: Address) => void,
  ): Promise<DatagramSocket>;
}

export interface DatagramSocket {
  /**
   * Fire and forget; an error while sending goes to `failed` given to `open`. A reply leaves from the bound port, so that it
   * passes a stateful firewall.
   */
  send(packet: Uint8Array, to: Address, isReply?: boolean): void;
  close(): void;
}

/** Reliable, ordered, encrypted byte frames between two nodes that hold the same key (TCP with TLS-PSK). */
export interface Sessions {
  /**
   * Calls `accept` after a peer authenticates with one of the current `psks`, for which it has at least `timeout` ms.
   * Rejects with HostError.
   */
  listen(
    local: Address,
    psks: () => readonly Psk[],
    accept: (connection: Connection) => void,
    timeout?: Millis,
  ): Promise<SessionListener>;
  /**
   * Resolves after the handshake; rejects with HostError (refused, unreachable, EKEY: wrong key) or after `timeout` ms.
   */
  dial(localHost: string, remote: Address, psk: Psk, timeout: Millis): Promise<Connection>;
}

/** Tests whether TCP connections pass the firewalls. */
export interface Probes {
  /** Opens a connection to an IP address and closes it immediately. Never rejects. */
  connect(localHost: string | undefined, remote: Address, timeout: Millis): Promise<ProbeResult>;
  /** The local address that a connection to the host would use. Sends nothing, and never rejects. */
  sourceFor?(remote: Address): Promise<string | undefined>;
  /** Accepts and closes connections until the returned function is called. Rejects with HostError. */
  listen(local: Address): Promise<Cancel>;
}

export type Blocked = 'refused' | 'rejected' | 'timed-out';
export type ProbeResult = Blocked | 'open' | 'untested';

export interface Psk {
  /** Sent in the clear in the handshake; not a secret. */
  readonly identity: string;
  readonly key: Uint8Array;
}

export interface SessionListener {
  close(): void;
}

export interface Connection {
  readonly remote: Address;
  /** Queues one frame (at most FRAME_LIMIT bytes). After close it does nothing. */
  send(frame: Uint8Array): void;
  /** Must be called once, as soon as the connection is received. Earlier frames are delivered at that point. */
  onFrame(receive: (frame: Uint8Array) => void): void;
  /** The callback is called once, with a readable reason. */
  onClose(closed: (reason: string) => void): void;
  close(): void;
}

export interface Command {
  /** An absolute path, or a name looked up in env.PATH. */
  readonly file: string;
  readonly args: readonly string[];
  /** The whole environment: nothing is inherited. */
  readonly env: Readonly<Record<string, string>>;
  /** Written to standard input; without it standard input is empty. Never logged. */
  readonly input?: string;
  /** After this many ms the whole process group is killed (TERM, then KILL). */
  readonly timeout: Millis;
  /** Set if the program never leaves a process behind, so that its output need not be watched after it exits. */
  readonly childless?: true;
  /** Replaces OUTPUT_LIMIT for standard output, and may be up to 16 times as large. */
  readonly outputLimit?: number;
  /**
   * Names the repetitions of a command. While several of them cannot be killed, another one waits for them until its
   * `timeout`, and is rarely started. They would otherwise accumulate.
   */
  readonly series?: string;
  /** Called with the process group as soon as the command starts, so that it can be recorded on disk. */
  readonly started?: (process: ProcessId) => void;
}

export type CommandOutcome =
  | { readonly kind: 'exited'; readonly code: number; readonly stdout: string; readonly stderr: string }
  | { readonly kind: 'signalled'; readonly signal: string; readonly stdout: string; readonly stderr: string }
  | { readonly kind: 'timed-out'; readonly stdout: string; readonly stderr: string }
  | { readonly kind: 'cancelled'; readonly stdout: string; readonly stderr: string }
  /** `missing`: the program, or its interpreter, does not exist. */
  | { readonly kind: 'not-started'; readonly reason: string; readonly missing?: true };

/** Identifies a process, and distinguishes it from a later one with the same PID. */
export interface ProcessId {
  readonly pid: number;
  /** Start time in clock ticks since boot (/proc/PID/stat, field 22). */
  readonly startTicks: number;
}

/** `file` is an absolute path or a name in env.PATH. `env` is the complete environment, and nothing is inherited. */
export type Program = Pick<Command, 'file' | 'args' | 'env'>;

export interface LaunchSpec extends Program {
  readonly cwd?: string;
  /** Standard output and error are appended to this file. */
  readonly log: string;
}

/** A connection to a local service. */
export interface LocalStream {
  /** Does nothing after the connection is closed. */
  send(bytes: Uint8Array): void;
  /** Closes the connection. No further callbacks are made. */
  end(): void;
}

export interface Commands {
  /**
   * Runs a command to completion in its own process group. Never rejects for command or system errors. Up to
   * OUTPUT_LIMIT bytes are kept per stream. A daemon that the command leaves behind does not delay the result.
   */
  run(command: Command, cancel?: AbortSignal): Promise<CommandOutcome>;
  /**
   * Runs a long-lived program in its own process group, and passes each line of its standard output to `line`. The
   * program is killed when this daemon exits for any reason, or when the returned function is called. If it exits on
   * its own or cannot start, `ended` is called once, asynchronously, with a readable reason. After exit code 0,
   * `warning` is the last line of standard error, which may be empty.
   */
  follow(
    program: Program,
    line: (text: string) => void,
    ended: (how: string, warning?: string) => void,
  ): Cancel;
  /**
   * Connects to the Unix socket of a local service. If the connection fails, or is closed other than by `end`, `ended`
   * is called once, asynchronously, with a readable reason.
   */
  dial(path: string, receive: (bytes: Uint8Array) => void, ended: (how: string) => void): LocalStream;
  /**
   * Opens a TCP connection and closes it again. Resolves with undefined on success, or with the error, which is
   * ETIMEDOUT after `timeout` ms. Never rejects.
   */
  connect(remote: Address, timeout: Millis, cancel: AbortSignal): Promise<HostError | undefined>;
  /**
   * Starts a program that outlives this daemon, in its own process group. Rejects with HostError if it cannot start.
   */
  launch(spec: LaunchSpec, exited?: (how: string, code?: number) => void): Promise<ProcessId>;
  /** Whether exactly that process (not a later one with its pid) is alive and not a zombie. */
  alive(process: ProcessId): boolean;
  /** Whether any process in its group is still running, even if the leader has exited. Zombies are ignored. */
  groupAlive(process: ProcessId): boolean;
  /** Signals the whole process group; false if it is gone. */
  signalGroup(process: ProcessId, signal: 'SIGTERM' | 'SIGKILL'): boolean;
}

/** A persistent local or remote shell, so that several scripts need only one login. */
export interface Shell {
  /**
   * Runs a sh script with empty standard input. Rejects with HostError if the shell has exited, quoting its error
   * output. Also rejects, and closes the shell, if there is no response within `timeout` ms.
   */
  run(lines: string, timeout: Millis): Promise<ShellAnswer>;
  close(): void;
}

export interface ShellAnswer {
  readonly code: number;
  readonly stdout: string;
}

export interface Files {
  /**
   * Reads a whole file, or returns undefined if it does not exist. Rejects with HostError for any other failure, and
   * for devices, named pipes and files over 64 MiB. Standard input can be read.
   */
  read(path: string): Promise<Uint8Array | undefined>;
  /**
   * Replaces the file atomically: write to a temporary name, fsync, rename, and fsync the directory. Resolves when the
   * data is on disk. Rejects with HostError, for example if the disk is full or read-only.
   */
  writeDurably(path: string, data: Uint8Array, mode?: number): Promise<void>;
  /** Preallocates space for `writeReserved`, given in bytes by path, unless it exists. Rejects with HostError. */
  reserve(sizes: ReadonlyMap<string, number>): Promise<void>;
  /**
   * Like `writeDurably`, but needs no free space, except on a copy-on-write file system. Data that is shorter than the
   * reserve shrinks it. Resolves with false if the file has no reserve.
   */
  writeReserved(path: string, data: Uint8Array): Promise<boolean>;
  /** Appends; with `sync` it is on the disk when this resolves. */
  append(path: string, data: Uint8Array, options: { readonly sync: boolean }): Promise<void>;
  /** Renames a file within a directory. Used to set a corrupt file aside. */
  rename(from: string, to: string): Promise<void>;
  /**
   * If the file exceeds `limit` bytes, copies it to PATH.1 (only the last lines of a much larger file) and truncates
   * it. Programs that append to it can continue. Returns whether it was rotated. Rejects with HostError.
   */
  rotate(path: string, limit: number): Promise<boolean>;
  /** Removes a file, if it exists. */
  remove(path: string): Promise<void>;
  list(directory: string): Promise<readonly string[]>;
  /** Creates the directory and its parents. */
  makeDirectory(path: string, mode?: number): Promise<void>;
  stat(path: string): Promise<FileStat | undefined>;
  /**
   * Resolves the path of a block device, and returns its number. Undefined for any other path, and for one that leads
   * out of /dev, where storage can hang. Never rejects.
   */
  device?(path: string): Promise<{ readonly resolved: string; readonly number: number } | undefined>;
  /**
   * Reports the names that change in a directory, which must be in memory or have just been examined. The watch ends with `ended` if the directory
   * is missing or removed.
   */
  watch?(directory: string, changed: (name: string) => void, ended: () => void): Cancel;
}

/** The sizes are in bytes. */
export interface DiskSpace {
  readonly available: number;
  readonly size: number;
  readonly mount: string;
}

export interface FileStat {
  readonly size: number;
  /** Permission bits, e.g. 0o600. */
  readonly mode: number;
  readonly uid: number;
  readonly kind: 'file' | 'directory' | 'other';
  /** The wall-clock time of the last change, if the file system records it. */
  readonly changed?: Millis;
}

/** Information about this host from the kernel. */
export interface Kernel {
  /** A new value after every boot; 32 lower-case hex digits. */
  bootId(): string;
}

/** The hardware watchdog of this host: once open, it resets the host unless it is fed in time. */
export interface Watchdogs {
  /**
   * Opens the watchdog with that timeout (whole seconds) and feeds it once. With `running`, the watchdog may already be
   * protecting services, so it keeps its timeout and is never stopped. Rejects with HostError, including ENOENT (no
   * such device), EBUSY (held by another program) and EINVAL (unsupported timeout).
   *
   * With `leaseEnd`, a process that outlives the daemon holds the device and feeds it until that monotonic time. Each call
   * of `feed` then only reads the time again, and passes it on before it returns.
   */
  open(device: string, timeout: Millis, running: boolean, leaseEnd?: () => Millis): Promise<Watchdog>;
  /** Absent without a run directory. */
  readonly resetTimer?: ResetTimer | undefined;
  readonly keeper?: Keeper | undefined;
}

/** The process that renews the feeder's lease while the daemon does not. The methods never throw. */
export interface Keeper {
  /** Replaces its settings (JSON) before returning, and starts it if necessary. Without settings, it renews nothing. */
  configure(settings: object | undefined): void;
  /** When the keeper of this boot last exchanged such a grant with the peer, or -Infinity. */
  lastGrant(grant: KeeperGrant): Millis;
  /** Why the keeper is not running. */
  failure(): string | undefined;
}

export interface KeeperGrant {
  /** This host's boot. */
  readonly boot: string;
  readonly peer: number;
  readonly direction: 'given' | 'received';
}

/** The feeder's lease, as the keeper sees it. Times are monotonic. */
export interface KeptLease {
  /** Whether the watchdog has been disarmed. */
  isOver(): boolean;
  /** Returns the same object until the settings change. */
  settings(): unknown;
  /** Undefined if the daemon has revoked the lease, or if the host should have been reset already. */
  end(): Millis | undefined;
  /** Also postpones the reset in software, if one is scheduled. */
  extend(end: Millis, resetAt: Millis): void;
  /** Replaces a feeder that has died since the last call. */
  checkFeeder(device: string): void;
  /** Makes the grant known to the daemon. Returns false if that failed. */
  record(grant: KeeperGrant, at: Millis): boolean;
}

/** Resets this host in software, even if the daemon hangs or has exited. The methods never throw. */
export interface ResetTimer {
  /** Schedules the reset in place of that watchdog. Without a monotonic time, it only restarts a timer that was killed. */
  set(device: string, at: Millis | undefined): void;
  cancel(): void;
  /** The time that was last set, also by an earlier daemon or the keeper. */
  due(): Millis | undefined;
  /** Why the timer is not running. */
  failure(): string | undefined;
}

export interface Watchdog {
  /** The name that the driver reports. */
  readonly identity: string;
  /** The device's actual timeout. */
  readonly timeout: Millis;
  /** The watchdog is a plain file outside /dev, and cannot reset anything. */
  readonly isFile: boolean;
  /** The timer runs in the host's BMC (ipmi_watchdog). */
  readonly isBmc: boolean;
  /** The watchdog cannot be stopped, so closing it leads to a reset. */
  readonly nowayout: boolean;
  /** The kernel stops the watchdog if the daemon crashes. */
  readonly stopsOnCrash?: boolean;
  /** How long before its timeout the watchdog raises an interrupt, which usually panics the host. */
  readonly pretimeout?: Millis;
  /**
   * Resolves with true when the device has been fed, which may take indefinitely long. If the write cannot begin within
   * `within` ms, it never happens, and the result is false. Rejects with HostError.
   */
  feed(within: Millis): Promise<boolean>;
  /**
   * With `disarm`, stops the watchdog if possible, or rejects with HostError. Otherwise the watchdog resets the host
   * unless it is reopened in time.
   */
  close(disarm: boolean): Promise<void>;
}

/**
 * The watchdog timer of the host's own BMC, reached through an IPMI device such as /dev/ipmi0. A call may take 30 s,
 * and rejects with HostError (ENOENT if the device is missing). A command that has timed out may still take effect.
 */
export interface LocalBmc {
  readTimer(device: string): Promise<LocalTimer>;
  /** Stops the timer, and sets its timeout (whole seconds) with no action, no interrupt and no logging. */
  setTimer(device: string, timeout: Millis): Promise<void>;
  /** Starts or restarts the countdown with the current settings, whichever program has made them. */
  startTimer(device: string): Promise<void>;
}

export interface LocalTimer {
  readonly isRunning: boolean;
  /** Whether the operating system has set the timer, as opposed to the firmware or the boot loader. */
  readonly isBySystem: boolean;
  /** Whether the timer resets, powers off or interrupts the host. */
  readonly hasAction: boolean;
  readonly initialMs: Millis;
  readonly remainingMs: Millis;
}

/** Notifications to systemd. They are fire and forget, and are sent only if systemd requested them. */
export interface Notify {
  ready(): void;
  /** Shows a line in `systemctl status`. */
  status(text: string): void;
  /** To be called at least every `watchdogInterval`. */
  watchdog(): void;
  stopping(): void;
  /** Asks systemd to wait at least this long from now for the daemon to exit. */
  extendTimeout(duration: Millis): void;
  reloading(): void;
  /** Milliseconds between calls to `watchdog`. Undefined if systemd's watchdog is disabled. */
  readonly watchdogInterval: Millis | undefined;
}

/** HTTP requests to addresses outside the cluster. */
export interface Webhooks {
  /**
   * Posts without following redirects or reading the response body. The content is JSON unless `headers`, whose names
   * are in lowercase, has another type. Never rejects, and settles within `timeout`.
   */
  post(
    url: string,
    body: string,
    timeout: Millis,
    headers?: Readonly<Record<string, string>>,
  ): Promise<PostOutcome>;
  /** Like `post`, but without a body. */
  get(url: string, timeout: Millis): Promise<PostOutcome>;
}

export type PostOutcome =
  | { readonly kind: 'answered'; readonly status: number }
  /** A one-line reason that never contains the URL. */
  | { readonly kind: 'failed'; readonly reason: string };

/** All ports of one host. Each module receives only the ones that it needs. */
export interface Host {
  readonly clock: Clock;
  readonly random: Random;
  readonly datagrams: Datagrams;
  readonly sessions: Sessions;
  /** Absent in the simulator, which has no firewalls. */
  readonly probes?: Probes;
  readonly commands: Commands;
  readonly files: Files;
  readonly log: Log;
  readonly kernel: Kernel;
  readonly network: HostNetwork & { start(): void };
  readonly watchdogs: Watchdogs;
  readonly localBmc: LocalBmc;
  readonly lockManager: LockManager;
  readonly notify: Notify;
  readonly https: Https;
}

/** Structured log. Fields named like a secret (password, passwd, key, secret ...) are redacted. */
export interface Log {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
  child(fields: LogFields): Log;
}

export type LogFields = Readonly<Record<string, unknown>>;
