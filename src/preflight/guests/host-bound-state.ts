/** Finds state that a guest keeps outside its disks and that Picket cannot copy between hosts. */
import type { DomainDefinition } from '#src/libvirt/domain-xml.ts';
import type { Virsh } from '#src/libvirt/virsh.ts';
import { isLibvirtState } from '#src/preflight/guests/firmware-state.ts';
import type { GuestFinding } from './guest-types.ts';

/** Finds the state that the guest would lack on this host. Never rejects. */
export async function stateFindings(
  virsh: Virsh,
  { name, tpm, secrets }: DomainDefinition,
): Promise<readonly GuestFinding[]> {
  const findings: GuestFinding[] = [];
  if (tpm === 'host')
    findings.push({
      severity: 'warning',
      stops: 'start',
      text: "the guest uses its host's TPM, so its keys are not available on any other host",
      fix: `give the guest an emulated TPM with picket guest edit ${name}`,
    });
  else if (tpm !== undefined && !isLibvirtState(tpm))
    findings.push({
      severity: 'warning',
      stops: 'start',
      text: `Picket does not copy the guest's TPM state in ${tpm} between hosts`,
      fix: 'make sure that this path is on shared storage',
    });
  const listed = secrets.length === 0 ? undefined : await virsh(['secret-list']);
  const defined = listed?.kind === 'done' ? listed.stdout.split(/\s+/) : [];
  for (const secret of secrets.filter((one) => !one.split(' ').every((word) => defined.includes(word))))
    findings.push({
      severity: 'error',
      stops: 'start',
      text: `the libvirt secret ${secret} is not defined on this host`,
      fix: 'create it with virsh secret-define and virsh secret-set-value',
    });
  return findings;
}

/** Whether `virsh managedsave` left a memory image of the guest on this host. Never rejects. */
export async function hasManagedSave(virsh: Virsh, guest: string): Promise<boolean> {
  const listed = await virsh(['list', '--name', '--all', '--with-managed-save']);
  return listed.kind === 'done' && listed.stdout.split('\n').includes(guest);
}
