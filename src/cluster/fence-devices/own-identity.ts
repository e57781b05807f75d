/** Reads this machine's identity from its firmware and BMC, to verify that a fence device belongs to it. */
import { type Commands, type Files, readText } from '#src/base/ports.ts';
import type { OwnIdentity } from '#src/cluster/base/call-schemas.ts';
import { DMI_DIRECTORY, identityOf } from '#src/fencing/drivers/identity.ts';
import { LOCAL_BMCS } from '#src/fencing/drivers/select.ts';

/** Never rejects. */
export async function ownIdentity(
  { files, commands }: { readonly files: Pick<Files, 'read' | 'stat'>; readonly commands: Commands },
  directory: string = DMI_DIRECTORY,
): Promise<OwnIdentity> {
  const read = async (name: string): Promise<string | undefined> => {
    try {
      return (await readText(files, `${directory}/${name}`))?.trim();
    } catch {
      return undefined;
    }
  };
  let guid: string | undefined;
  for (const bmc of LOCAL_BMCS) guid ??= await bmc.guid(files, commands);
  const serials = ['product_serial', 'chassis_serial', 'board_serial'].map(read);
  return {
    identity: identityOf([guid, await read('product_uuid')], await Promise.all(serials)),
    fromItsBmc: guid !== undefined,
  };
}
