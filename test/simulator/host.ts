/** Adds key files, settings and faults to a simulated host. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Timeline } from '#src/sim/clock.ts';
import type { SimHost } from '#src/sim/host.ts';
import type { WorkingResets } from '#src/sim/watchdog.ts';
import type { KeyFile } from './key-files.ts';
import type { TestNode } from './node.ts';

export interface TestHost extends SimHost {
  readonly daemon: TestNode | undefined;
  /** Key file of the host; a daemon reads it when it starts. */
  keyFile: KeyFile;
  /** Whether the next daemon applies `fast_failover` from cluster.xml. */
  appliesFastFailover: boolean;
  /** The deadtime that the next daemon uses instead of the one in cluster.xml. */
  deadtime?: Millis;
  /** Whether the last daemon read the cluster's key. */
  hasClusterKey: boolean;
  /** Installs the cluster's key file, and restarts a daemon that uses a different one. */
  copyKey(): void;
  /** Postpones the next power-on until the condition holds. */
  keepOffUntil(isDue: () => boolean): void;
  /** See SimWatchdog. */
  setWatchdogLatency(ms: Millis): void;
  setWatchdogResets(working: WorkingResets): void;
  killFeeder(): void;
}

/** Changes the host in place, because it calls its own methods. Its daemons must be created as TestNode. */
export function extendHost(base: SimHost, timeline: Timeline): TestHost {
  const { powerOn, reinstall, watchdog } = base;
  let mayPowerOn: (() => boolean) | undefined;
  const additions: Omit<TestHost, Exclude<keyof SimHost, 'powerOn' | 'reinstall'>> = {
    keyFile: 'shared',
    hasClusterKey: true,
    appliesFastFailover: true,
    setWatchdogLatency: watchdog.setLatency,
    setWatchdogResets: watchdog.setResets,
    killFeeder: watchdog.killFeeder,
    keepOffUntil(isDue) {
      mayPowerOn = isDue;
    },
    powerOn() {
      if (!host.powered && mayPowerOn?.() === false) return void timeline.after(1_000, host.powerOn);
      mayPowerOn = undefined;
      powerOn();
    },
    copyKey() {
      host.keyFile = 'shared';
      if (host.hasDaemon && !host.hasClusterKey) host.restartDaemon();
    },
    reinstall() {
      host.keyFile = 'own';
      reinstall();
    },
  };
  const host = Object.assign(base, additions) as TestHost;
  return host;
}

/** Returns a function that applies the host's current settings to the configuration of a daemon. */
export function settingsOf({
  appliesFastFailover,
  deadtime,
}: TestHost): (config: ClusterConfig) => ClusterConfig {
  return (config) => {
    const { fastFailover: _, ...slow } = config.heartbeat;
    const heartbeat = { ...(appliesFastFailover ? config.heartbeat : slow), ...(deadtime && { deadtime }) };
    return { ...config, heartbeat };
  };
}
