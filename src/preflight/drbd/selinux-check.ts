/** Checks that SELinux allows DRBD to run Picket's handlers. See packaging/selinux/picket.cil. */
import { type AskPorts, ask } from '#src/preflight/ask-host.ts';
import { type Complaint, warning } from '#src/preflight/requirements.ts';

const HANDLER_TYPE = 'picket_drbd_exec_t';
const HOME = '/usr/lib/picket';

/**
 * Checks the labels of `handlers` instead of listing the modules, which is slow and requires root. A file has the label
 * only while the module is loaded. Never rejects.
 */
export async function selinuxComplaints(
  ports: AskPorts,
  handlers: readonly string[],
): Promise<readonly Complaint[]> {
  if (handlers.length === 0 || (await ask(ports, 'getenforce', []))?.trim() !== 'Enforcing') return [];
  const contexts = await ask(ports, 'stat', ['--dereference', '--format=%C', '--', ...handlers]);
  const types = (contexts?.trim().split('\n') ?? []).map((context) => context.split(':')[2]);
  if (types.every((type) => type === HANDLER_TYPE)) return [];
  return [
    warning(
      "SELinux is enforcing and Picket's policy module is not applied to the DRBD handlers, so SELinux may block them and prevent a failover",
      `semodule -X 200 -i ${HOME}/packaging/selinux/picket.cil && restorecon -R ${HOME}/bin`,
    ),
  ];
}
