/** Keeps a port on one guests' bridge, and confirms each verdict about it over several rounds. */
import type { Millis, PortActivity, Tap, Taps } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import type { ProbeReport } from '#src/cluster/base/probe-report.ts';
import type { NodeId } from '#src/membership/types.ts';
import { judge, type Verdict } from './judge.ts';
import type { Neighbor } from './neighbors.ts';
import { createProber, type Prober, type ProberDeps } from './prober.ts';

export interface NetworkDeps extends Omit<ProberDeps, 'tap'> {
  readonly taps: Taps;
  readonly stopped: AbortSignal;
  readonly neighbors: () => Promise<readonly Neighbor[]>;
  readonly dropsEverything: () => Promise<boolean>;
  /** Called when a port has begun to forward. */
  readonly connected: () => void;
}

export interface ProbedNetwork {
  probe(round: number, reports: ReadonlyMap<NodeId, ProbeReport>): Promise<void>;
  /** Undefined unless the port is forwarding. */
  prober(): Prober | undefined;
  verdict(): Verdict | undefined;
  /** Whether a probe has reached another node since this reporter started. */
  hasPassed(): boolean;
  guestPorts(): readonly PortActivity[];
  /** Removes the port until the next call of `probe`. */
  close(): void;
}

const RETRY_MS: Millis = 60_000;
/** The nodes detect a fault or a repair up to two rounds apart, and their evidence is inconclusive in the meantime. */
const CONFIRMATIONS: Readonly<Record<Verdict['kind'], number>> = {
  filtered: 2,
  silent: 2,
  doubtful: 4,
  unchecked: 10,
  pending: 1,
};

export function createProbedNetwork(deps: NetworkDeps, remembered: Verdict | undefined): ProbedNetwork {
  const { name, clock } = deps;
  let tap: Tap | undefined;
  let prober: Prober | undefined;
  let retryAt = -Infinity;
  let firewall: { readonly at: Millis; readonly drops: boolean } | undefined;
  let verdict = remembered;
  let hasPassed = false;
  let pending: { readonly kind: Verdict['kind']; readonly rounds: number } | undefined;

  function close(): void {
    tap?.close();
    tap = undefined;
    prober = undefined;
  }

  async function open(): Promise<void> {
    const opened = await deps.taps.open(name, deps.mac);
    if (typeof opened === 'string') {
      verdict = { kind: 'unchecked', why: oneLine(opened) };
      retryAt = clock.now() + RETRY_MS;
    } else if (deps.stopped.aborted) opened.close();
    else tap = opened;
  }

  async function readFirewall(): Promise<boolean> {
    // A fault is confirmed with a second reading, because the rules may have been incomplete during the first.
    const isUnconfirmed = pending?.kind === 'filtered' && verdict?.kind !== 'filtered';
    if (firewall === undefined || isUnconfirmed || clock.now() - firewall.at >= RETRY_MS)
      firewall = { at: clock.now(), drops: await deps.dropsEverything() };
    return firewall.drops;
  }

  function confirm(found: Verdict | undefined): void {
    pending = found && { kind: found.kind, rounds: pending?.kind === found.kind ? pending.rounds + 1 : 1 };
    if (pending === undefined || pending.rounds >= CONFIRMATIONS[pending.kind]) verdict = found;
  }

  return {
    async probe(round, reports) {
      if (tap === undefined && clock.now() >= retryAt) await open();
      const state = tap?.state();
      if (state === 'gone') close();
      if (state === 'blocked') confirm({ kind: 'unchecked', why: "the bridge blocks Picket's port" });
      if (tap === undefined || state !== 'forwarding') {
        prober = undefined;
        return;
      }
      if (prober === undefined) deps.connected();
      prober ??= createProber({ ...deps, tap });
      prober.exchange(round, reports);
      const own = prober.report();
      hasPassed ||= own.reaches === 'node';
      if (own.forwards) firewall = undefined;
      const dropsEverything = own.forwards === false && (await readFirewall());
      if (deps.stopped.aborted) return;
      const hasWorked = own.proven.some((node) => node !== deps.self);
      confirm(judge({ ...own, hasWorked, dropsEverything }, prober.peers(), verdict));
      if (!prober.isLosing() && verdict?.kind !== 'silent') return;
      const neighbors = await deps.neighbors();
      if (!deps.stopped.aborted) prober.solicit(neighbors);
    },
    prober: () => prober,
    verdict: () => verdict,
    hasPassed: () => hasPassed,
    guestPorts: () => (prober && tap?.guestPorts()) ?? [],
    close,
  };
}
