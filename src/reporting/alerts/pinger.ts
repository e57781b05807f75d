/** Pings one dead man's switch, for as long as the cluster works or can report that it does not. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { PingTarget } from '#src/config/model.ts';
import type { ChannelFailure } from './channels/transport.ts';
import { mayHideProblems } from './incident.ts';
import type { Round } from './recipient.ts';
import { ROUND_MS } from './settling.ts';

export interface PingerDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly ping: (target: PingTarget) => Promise<ChannelFailure | undefined>;
}

export interface Pinger {
  /** `isMute`: an alert is due, and no member can deliver it to any target. */
  round(target: PingTarget, round: Round, isMute: boolean): void;
  failure(): ChannelFailure | undefined;
}

const RETRY_MS: Millis = 15_000;

export function createPinger({ clock, log, ping }: PingerDeps): Pinger {
  let last = -Infinity;
  let failure: ChannelFailure | undefined;
  let isBusy = false;

  async function send(target: PingTarget): Promise<void> {
    last = clock.now();
    isBusy = true;
    const result = await ping(target);
    isBusy = false;
    if (result !== undefined && failure === undefined)
      log.warn({ target: target.name }, `cannot send a ping: ${result.message}`);
    failure = result;
  }

  return {
    failure: () => failure,
    round(target, { problems, peers, isQuorate, isIncomplete }, isMute) {
      // An outage stops the pings even if its alert was accepted, because the mail server may be one of the guests.
      const isDown =
        !isQuorate || problems.some(({ isSettled, severity }) => isSettled && severity === 'critical');
      const isSender = peers.every(
        (peer) =>
          !peer.isAhead || Object.hasOwn(peer.failures, target.name) || mayHideProblems(peer.problems),
      );
      if (!isSender) failure = undefined;
      if (isDown || isIncomplete || isMute || !isSender || isBusy) return;
      const interval = failure?.retry ? Math.min(target.interval, RETRY_MS) : target.interval;
      if (clock.now() - last > interval - ROUND_MS / 2) void send(target);
    },
  };
}
