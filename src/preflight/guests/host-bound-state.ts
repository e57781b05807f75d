/** Finds state that a guest keeps outside its disks and that Picket cannot copy between hosts. */
import type { GuestFinding } from '#src/api/types/guest-checks.ts';
import type { DomainDefinition } from '#src/libvirt/domain-xml.ts';
import { runScript } from '#src/libvirt/shell.ts';
import { QUERY_MS, type Virsh } from '#src/libvirt/virsh.ts';
import { isLibvirtState } from '#src/preflight/guests/firmware-state.ts';
import type { HostPorts } from './disk-check.ts';
import { error, warning } from './findings.ts';
import { unverified } from './unverified.ts';

/** Finds the state that the guest would lack on this host. Never rejects. */
export async function stateFindings(
  ports: HostPorts,
  virsh: Virsh,
  { name, uuid, tpm, secrets }: DomainDefinition,
): Promise<readonly GuestFinding[]> {
  const findings: GuestFinding[] = [];
  if (tpm === 'host')
    findings.push(
      warning(
        'start',
        "the guest uses its host's TPM, so its keys are not available on any other host",
        `give the guest an emulated TPM with picket guest edit ${name}`,
      ),
    );
  else if (tpm !== undefined && !isLibvirtState(tpm))
    findings.push(
      warning(
        'start',
        `Picket does not copy the guest's TPM state in ${tpm} between hosts`,
        'make sure that this path is on shared storage',
      ),
    );
  return [
    ...findings,
    ...(await secretFindings(ports, virsh, secrets)),
    ...(await twinFindings(virsh, name, uuid)),
  ];
}

/** A persistent secret has a second file for its value. libvirt does not reveal whether a private secret has one. */
const WITHOUT_VALUE =
  'for uuid; do set -- "/etc/libvirt/secrets/$uuid".*; [ "$*" != "/etc/libvirt/secrets/$uuid.xml" ] || echo "$uuid"; done';

async function secretFindings(
  { commands }: HostPorts,
  virsh: Virsh,
  secrets: readonly string[],
): Promise<readonly GuestFinding[]> {
  if (secrets.length === 0) return [];
  const listed = await virsh(['secret-list']);
  if (listed.kind !== 'done') return [unverified('the libvirt secrets', 'libvirt did not list them')];
  const rows = listed.stdout.split('\n').map((row) => row.trim().split(/\s+/));
  const uuids = secrets.map(
    (secret) => rows.find((row) => secret.split(' ').every((word) => row.includes(word)))?.[0],
  );
  const args = uuids.filter((uuid) => uuid !== undefined);
  const empty =
    args.length === 0 ? '' : await runScript(commands, { script: WITHOUT_VALUE, args, timeout: QUERY_MS });
  if (empty instanceof Error) return [unverified('the libvirt secrets', empty.message)];
  return secrets.flatMap((secret, index) => {
    const uuid = uuids[index];
    if (uuid === undefined)
      return error(
        `the libvirt secret ${secret} is not defined on this host`,
        'create it with virsh secret-define and virsh secret-set-value',
        { subject: secret },
      );
    const fix = `run on this host: virsh secret-set-value ${uuid} --interactive`;
    return empty.includes(uuid)
      ? error(`the libvirt secret ${secret} has no value on this host`, fix, { subject: uuid })
      : [];
  });
}

/** A renamed guest leaves its former definition on the other hosts. The stand-in of a trial has its own UUID. */
async function twinFindings(virsh: Virsh, name: string, uuid: string): Promise<readonly GuestFinding[]> {
  const answer = uuid === '' ? undefined : await virsh(['domname', '--domain', uuid]);
  const other = answer?.kind === 'done' ? answer.stdout.trim() : '';
  if (other === '' || other === name) return [];
  const fix = `if that is its former name, run on this host: virsh undefine --keep-nvram --snapshots-metadata ${other}`;
  return [error(`libvirt cannot define the guest, because ${other} has the same UUID`, fix)];
}
