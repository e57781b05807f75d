/** Parsing of virsh 9.0 error output. The first sample of each kind was recorded in the lab. */
import { describe, expect, it } from 'vitest';
import { isAbsent, isActive } from '#src/libvirt/refusal.ts';
import { isSilence, isUnreached, lastError, migrationText } from '#src/libvirt/virsh-errors.ts';

const DOWN = `error: failed to connect to the hypervisor
error: Failed to connect socket to '/var/run/libvirt/libvirt-sock': Connection refused
`;
const ABSENT = "error: failed to get domain 'g1'\n";
const ACTIVE =
  "error: Failed to start domain 'g1'\nerror: Requested operation is not valid: domain is already active\n";

describe('an error message', () => {
  it('ends with the cause', () => {
    expect(lastError(DOWN)).toBe(
      "Failed to connect socket to '/var/run/libvirt/libvirt-sock': Connection refused",
    );
    expect(lastError('')).toBe('');
  });

  it.each([1, 100])("keeps QEMU's reason and hint after a path with %i directories", (depth) => {
    const path = `${'/guests'.repeat(depth)}/web0.raw`;
    const stderr = `error: Failed to start domain 'web0'
error: internal error: process exited while connecting to monitor: 2026-01-02T08:00:00.1Z qemu-system-x86_64: -blockdev {"driver":"file","filename":"${path}","cache":{"direct":true}}: Could not reopen '${path}': Permission denied
A hint follows.
`;
    for (const text of [lastError(stderr), migrationText({ stderr })]) {
      expect(text).toMatch(/^qemu-system-x86_64: Could not reopen '.* Permission denied A hint follows\.$/);
      expect(text.length).toBeLessThanOrEqual(400);
    }
  });

  it.each([
    { text: DOWN, silence: true, absent: false, active: false },
    {
      text: 'error: Disconnected from qemu:///system due to end of file\n',
      silence: true,
      absent: false,
      active: false,
    },
    { text: ABSENT, silence: false, absent: true, active: false },
    { text: ACTIVE, silence: false, absent: false, active: true },
    { text: 'error: Domain is already active\n', silence: false, absent: false, active: true },
    // This error concerns libvirt on the target, not the local libvirt.
    {
      text: "error: unable to connect to server at '10.77.0.2:16509': Connection refused\n",
      silence: false,
      absent: false,
      active: false,
    },
    {
      text: 'error: Cannot recv data: ssh: connect to host n2 port 22: Connection refused: Connection reset by peer\n',
      silence: false,
      absent: false,
      active: false,
    },
    {
      text: 'error: End of file while reading data: Input/output error\n',
      silence: false,
      absent: false,
      active: false,
    },
  ])('$text', ({ text, silence, absent, active }) => {
    const refusal = { stderr: text };
    expect([isSilence(text), isAbsent(refusal), isActive(refusal)]).toEqual([silence, absent, active]);
  });
});

describe('a migration that failed', () => {
  it.each([
    ["error: operation aborted: job 'migration out' canceled by client", 'the migration was canceled'],
    [
      'error: Unsafe migration: Migration without shared storage is unsafe',
      'libvirt considers the migration unsafe: Migration without shared storage is unsafe. If all nodes share the disks, set migrate_unsafe="yes" with picket config edit',
    ],
    [
      "error: operation failed: domain 'm6' already exists with uuid 3f2c97b2-9dbf-47b4-9f0a-7d2b8d5e1c11",
      'the target has a different guest with the same name (UUID 3f2c97b2-9dbf-47b4-9f0a-7d2b8d5e1c11). Undefine it there, or give it the same UUID',
    ],
    [
      "error: Requested operation is not valid: domain 'g1' is already active",
      'a guest with this name is already active on the target, possibly a copy from an earlier migration',
    ],
    [
      "error: Timed out during operation: another migration job is already running for domain 'g1'",
      'the guest is already being migrated',
    ],
    [
      'error: internal error: Attempt to migrate guest to the same host 7c0ffee0-0000-4000-8000-000000000001',
      'the target reports the same identity as this host (7c0ffee0-0000-4000-8000-000000000001). Give libvirt a different host_uuid on each host',
    ],
    [
      "error: unable to connect to server at '10.77.0.2:16509': Connection refused",
      'cannot connect to the target at 10.77.0.2:16509: Connection refused',
    ],
    [
      "error: unable to connect to server at 'n2:16509': No route to host",
      'cannot connect to the target at n2:16509: No route to host',
    ],
    [
      'error: operation failed: Failed to connect to remote libvirt URI qemu+ssh://n2/system: Cannot recv data: Host key verification failed.: Connection reset by peer',
      "ssh cannot verify the target's host key; connect to it once as root",
    ],
    [
      'error: operation failed: Failed to connect to remote libvirt URI qemu+ssh://n2/system: Cannot recv data: root@n2: Permission denied (publickey,password).: Connection reset by peer',
      "the target refused the ssh login; authorize root's key there",
    ],
    [
      'error: Cannot recv data: ssh: connect to host n2 port 22: Connection refused: Connection reset by peer',
      'ssh cannot reach the target (n2, port 22): Connection refused',
    ],
    [
      'error: Cannot recv data: ssh: Could not resolve hostname n7: Name or service not known: Connection reset by peer',
      "cannot resolve the target's address n7",
    ],
    ['error: internal error: client socket is closed', 'the connection to the target was lost'],
    [
      "error: Cannot access storage file '/run/luns/g1': No such file or directory",
      'the target cannot access the disk /run/luns/g1: No such file or directory',
    ],
    ["error: Cannot get interface MTU on 'br7': No such device", 'bridge br7 does not exist on the target'],
    [
      "error: Network not found: no network with matching name 'front'",
      'network front does not exist on the target',
    ],
    [
      "error: operation failed: guest CPU doesn't match specification: missing features: hle,rtm",
      "the target's CPU lacks required features hle,rtm",
    ],
    [
      'error: the CPU is incompatible with host CPU: Host CPU does not provide required features: svm',
      "the target's CPU lacks required features svm",
    ],
    [
      "error: operation failed: guest CPU doesn't match specification: extra features: pdcm",
      "guest CPU doesn't match specification: extra features: pdcm",
    ],
    ['error: internal error: something new\n', 'something new'],
    ['', 'virsh gave no reason'],
  ])('%s', (text, args) => {
    expect(migrationText({ stderr: text })).toBe(args);
  });

  it.each([
    ['error connecting: Connection timed out', 'a disk: error connecting: Connection timed out'],
    [
      "Failed to connect to '10.0.0.5:10809': No route to host",
      "a disk: Failed to connect to '10.0.0.5:10809': No route to host",
    ],
    ["Could not open '/nas/g1': Connection timed out", '/nas/g1: Connection timed out'],
  ])("does not blame the connection to the target for its storage's error %s", (reason, expected) => {
    const stderr = `error: internal error: process exited while connecting to monitor: qemu-system-x86_64: -blockdev {"node-name":"libvirt-1-storage"}: ${reason}\n`;
    expect(migrationText({ stderr })).toBe(`the target cannot open ${expected}`);
  });

  it.each([
    ["error: unable to connect to server at 'n2:16509': No route to host", true],
    [
      "error: operation failed: job 'migration out' failed: Failed to connect to 'n2:49152': Connection refused",
      true,
    ],
    [
      'error: Cannot recv data: ssh: connect to host n2 port 22: Connection refused: Connection reset by peer',
      true,
    ],
    ['error: Cannot recv data: root@n2: Permission denied (publickey): Connection reset by peer', true],
    ['error: Cannot recv data: Host key verification failed.: Connection reset by peer', true],
    ['error: internal error: client socket is closed', false],
    ['error: End of file while reading data: Input/output error', false],
  ])('may try another route if the target was not reached: %s', (text, unreached) => {
    expect(isUnreached(text)).toBe(unreached);
  });
});
