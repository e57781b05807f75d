/**
 * Detects a fault of one guest's port, which the probes do not pass. A bridge refreshes the sender's address for each frame
 * that it accepts. If a guest sends frames and no address is refreshed, a filter has therefore dropped all of them.
 */

import type { Millis, PortActivity } from '#src/base/ports.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import { domainInterfaces } from '#src/libvirt/guest-interfaces.ts';
import type { PartContext } from '../part.ts';

export interface GuestPortWatch {
  check(ports: readonly PortActivity[]): void;
  warnings(): readonly Condition[];
}

type Outcome = 'down' | 'dropped' | 'accepted' | 'quiet';

interface History {
  readonly port: PortActivity;
  /** The latest round is first. */
  readonly rounds: readonly Outcome[];
  readonly fault: 'down' | 'dropped' | undefined;
}

const SHORTEST_ROUND_MS: Millis = 4_000;
/** The rounds with drops need not be consecutive, because a filter for IP still passes ARP. */
const [KEPT_ROUNDS, DROPPED_ROUNDS, CONSECUTIVE_ROUNDS] = [10, 6, 3];
/** A correct filter also drops the occasional frame, such as a router solicitation, and may drop QEMU's announcements. */
const [FEWEST_FRAMES, ANNOUNCEMENT_BYTES] = [3, 60];

export function createGuestPortWatch(context: PartContext): GuestPortWatch {
  const { self, clock, config, ledger } = context;
  let histories = new Map<string, History>();
  let checkedAt = -Infinity;

  /** Undefined unless the port belongs to a managed guest, and is meant to be connected. */
  function serviceOf({ name }: PortActivity): string | undefined {
    for (const [guest, { service }] of guestsOf(config())) {
      const { live } = context.state.guests.get(guest) ?? {};
      if (live && domainInterfaces(live).interfaces.some(({ port }) => port?.name === name)) return service;
    }
    return undefined;
  }

  return {
    check(ports) {
      const elapsed = clock.now() - checkedAt;
      if (elapsed < SHORTEST_ROUND_MS) return;
      checkedAt = clock.now();
      const next = new Map<string, History>();
      for (const port of ports) {
        const before = histories.get(port.name);
        const rounds = before
          ? [outcomeOf(before.port, port, elapsed), ...before.rounds].slice(0, KEPT_ROUNDS)
          : [];
        const fault = faultOf(rounds, before?.fault);
        const isRepaired = before?.fault !== undefined && fault === undefined;
        next.set(port.name, { port, rounds: isRepaired ? [] : rounds, fault });
      }
      histories = next;
    },
    warnings: () =>
      [...histories.values()].flatMap(({ port, fault }) => {
        const service = fault && serviceOf(port);
        if (service === undefined || serviceEntry(ledger(), service)?.owner !== self) return [];
        const facts = { service, node: context.nodeName(self), device: port.name };
        return condition(fault === 'down' ? 'guest.port-down' : 'guest.port-filtered', facts);
      }),
  };
}

function outcomeOf(before: PortActivity, now: PortActivity, elapsed: Millis): Outcome {
  if (now.isDown) return 'down';
  if (now.idle <= elapsed) return 'accepted';
  const frames = now.frames - before.frames;
  return frames < FEWEST_FRAMES || now.bytes - before.bytes === frames * ANNOUNCEMENT_BYTES
    ? 'quiet'
    : 'dropped';
}

function faultOf(rounds: readonly Outcome[], previous: History['fault']): History['fault'] {
  const count = (outcome: Outcome, last: number): number =>
    rounds.slice(0, last).filter((one) => one === outcome).length;
  if (count('down', CONSECUTIVE_ROUNDS) === CONSECUTIVE_ROUNDS) return 'down';
  if (count('accepted', CONSECUTIVE_ROUNDS) === CONSECUTIVE_ROUNDS) return undefined;
  return count('dropped', KEPT_ROUNDS) >= (previous === 'dropped' ? 1 : DROPPED_ROUNDS)
    ? 'dropped'
    : undefined;
}
