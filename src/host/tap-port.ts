/** A port of Picket's own on a guests' bridge, whose frames take the same path as those of a guest. MAC addresses are 12 hex digits. */

export interface Taps {
  /** Adds a port that receives the frames for `mac`, including its own. Resolves with the reason if that is not possible. */
  open(bridge: string, mac: string): Promise<Tap | string>;
}

export interface Tap {
  /** `blocked`: the bridge is down, or spanning tree delays the port. `gone`: the port must be closed. */
  state(): 'forwarding' | 'blocked' | 'gone';
  send(frame: Uint8Array): void;
  /** Returns the frames that have arrived since the last call. */
  receive(): readonly Uint8Array[];
  /** Whether the bridge has learned the address on an uplink, so that it belongs to neither this host nor its guests. */
  isExternal(mac: string): boolean;
  close(): void;
}

/** The ports of Xen guests and of containers, which come and go with them. */
export const GUEST_PORT = /^(?:vif\d+\.\d+|veth|vb-)/;
