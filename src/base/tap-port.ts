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
  /** The other tap devices on the bridge. */
  guestPorts(): readonly PortActivity[];
  close(): void;
}

export interface PortActivity {
  readonly name: string;
  readonly isDown: boolean;
  /** The totals that the guest has sent. */
  readonly frames: number;
  readonly bytes: number;
  /** The milliseconds since the bridge last accepted a frame from the port. 0 if the bridge does not record that. */
  readonly idle: number;
}
