/** Locations of the fencing configuration in the file, for checks that use information from outside the file. */

import type { XmlElement } from '#src/config/xml/element.ts';
import type { FenceDevice } from '../model.ts';

export interface FencePlaces {
  /** Uses of fence devices in file order, even if the rest of the file has errors. */
  readonly uses: readonly DeviceUse[];
  readonly fenceDaemon: XmlElement | undefined;
}

/** A `<device>` in a method or in `<unfence>` of a node. */
export interface DeviceUse {
  readonly node: string;
  readonly device: FenceDevice;
  /** `<device>` */
  readonly element: XmlElement;
  /** Set for a device in `<unfence>`, not in a method. */
  readonly unfences?: true;
  /** `<fencedevice>` */
  readonly template: XmlElement;
}
