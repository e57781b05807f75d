/**
 * The identity of the domain that trial starts create. It is the same for all guests, so a host never has more than one.
 * packaging/libvirt/picket repeats the name and the UUID.
 */
export const STAND_IN = 'picket-stand-in';
export const STAND_IN_UUID = '7069636b-6574-4000-8000-7374616e6469';

/** The directory of the stand-in's files. It is in memory, so they do not survive a reboot. */
export const SCRATCH = '/run/libvirt/picket-stand-in';

export function isStandIn(domain: string): boolean {
  return domain === STAND_IN;
}

/** The guests in the output of `virsh list --name`. */
export function guestNames(listing: string): readonly string[] {
  return listing.split('\n').filter((name) => name !== '' && !isStandIn(name));
}
