/** The port for the host's network interfaces. Import it from ports.ts. */

/** The daemon's model of the interfaces, which follows the kernel's events. No method blocks or rejects. */
export interface HostNetwork {
  /** The latest reading. Undefined before the first one, and after one has failed or timed out. */
  current(): Interfaces | undefined;
  /** Resolves when the reading is at most 250 ms old, or after waiting that long. `carrier` then comes from sysfs. */
  refresh(): Promise<void>;
  /** The listener is called whenever the result of `current` has changed. */
  onChange(listener: () => void): void;
  /** Whether the interface with this address has carrier. Undefined if that cannot be determined. */
  carrier(address: string): boolean | undefined;
  interfaceOf(address: string): Pick<Interface, 'name' | 'mtu'> | undefined;
}

export type Interfaces = readonly Interface[];

export interface Interface {
  readonly name: string;
  readonly flags: readonly string[];
  readonly addresses: readonly InterfaceAddress[];
  /** The current MAC address, and the permanent one if it differs, as on a port of a bond. */
  readonly macs?: readonly string[];
  readonly mtu?: number;
  /** The type of a virtual interface, such as `bridge`, `bond` or `tun`. */
  readonly kind?: string;
  /** The bridge or bond of which the interface is a port. */
  readonly master?: string;
  /** The interface on which a VLAN or a similar interface is stacked. */
  readonly parent?: string;
  /** The bridge assigns VLANs to its ports. */
  readonly filtersVlans?: true;
  /** The link monitor of the interface's bond reports it as down. With ARP monitoring, it may still have carrier. */
  readonly isDownInBond?: true;
}

export interface InterfaceAddress {
  readonly ip: string;
  /** Prefix length of its network. */
  readonly length: number;
  /** IPv4 only: the address is removed together with the primary address of the same network. */
  readonly secondary: boolean;
  /** IPv6 only: the kernel does not use the address, because duplicate address detection failed. */
  readonly refused: boolean;
}
