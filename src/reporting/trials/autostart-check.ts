/** Finds the managed guests that libvirt would start when this host boots, with one query for all of them. */
import type { Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { guestsOf } from '#src/config/guests.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { libvirtOf } from '#src/preflight/guests/local-definition.ts';
import type { PartContext } from '../part.ts';

export interface AutostartCheck {
  /** Unless it is requested, the query runs at most once per interval. Never rejects. */
  check(isRequested?: boolean): Promise<void>;
  warnings(): readonly Condition[];
}

const INTERVAL: Millis = 45_000;

export function createAutostartCheck({ self, config, ports, clock, nodeName }: PartContext): AutostartCheck {
  let found: readonly string[] = [];
  let dueAt = 0;
  return {
    async check(isRequested = false) {
      if (!isRequested && clock.now() < dueAt) return;
      dueAt = clock.now() + INTERVAL;
      const listed = await (await libvirtOf(ports, {}))(['list', '--name', '--all', '--autostart']);
      if (listed.kind === 'done') found = guestNames(listed.stdout);
    },
    warnings() {
      const guests = found.filter((guest) => guestsOf(config()).has(guest)).toSorted();
      return guests.length === 0 ? [] : [condition('guest.autostart', { node: nodeName(self), guests })];
    },
  };
}
