/** Connects and logs in before a fence, so that its first reading is early and its command fits into a turn of the race. */
import type { Millis } from '#src/base/ports.ts';
import type { FenceDevice } from '#src/config/model.ts';
import type { AgentPorts, KeptSessions } from '#src/fencing/drivers/driver.ts';
import { withCall } from './call.ts';
import { connect } from './http.ts';
import { hold } from './kept.ts';
import { logIn } from './login.ts';
import { recall } from './memory.ts';
import { readSettings } from './settings.ts';

/** Only a BMC with a slower handshake gets a connection without a request, because some BMCs handle those badly. */
const SLOW_HANDSHAKE: Millis = 200;
const KEPT_AHEAD: Millis = 5_000;

export function connectAhead(ports: AgentPorts, device: FenceDevice): void {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return;
  const learned = recall(ports.datagrams, settings);
  if (learned.handshakeMs <= SLOW_HANDSHAKE || learned.connecting !== undefined) return;
  hold({ ports, settings, learned }, KEPT_AHEAD + learned.handshakeMs);
  learned.connecting = withCall(ports, device, undefined, connect).then(() => {
    learned.connecting = undefined;
  });
}

export function keepSessions(
  ports: AgentPorts,
  device: FenceDevice,
  duration: Millis,
): KeptSessions | undefined {
  const settings = readSettings(device.attributes);
  if (settings.kind === 'unfit') return undefined;
  const learned = recall(ports.datagrams, settings);
  return {
    async open() {
      await withCall(ports, device, undefined, async (call) => {
        if (learned.holds.size === 0) return;
        if (call.account.scheme === 'session' && call.held.session === undefined) await logIn(call);
        if (learned.handshakeMs > SLOW_HANDSHAKE) await connect(call);
      });
    },
    release: hold({ ports, settings, learned }, duration),
  };
}
