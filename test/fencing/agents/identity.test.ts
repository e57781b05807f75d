/** Verifies that a fence device belongs to the node that it is configured for. */
import { describe, expect, test } from 'vitest';
import { belongsTo, type Identity, identityOf, type KnownIdentity } from '#src/fencing/drivers/identity.ts';
import { maySwitchPower, systemGuid } from '#src/fencing/drivers/ipmi/inspect.ts';

const GUID = '4c4c4544-0043-3510-8052-b4c04f4c3532';
/** The same GUID in the mixed-endian order of SMBIOS tools, and in raw byte order. */
const MIXED = '44454c4c-4300-1035-8052-b4c04f4c3532';
const BACKWARDS = '32354c4f-c0b4-5280-1035-430044454c4c';

const machine = (node: string, guid: string, serial = '', fromItsBmc = false): KnownIdentity => ({
  node,
  identity: identityOf([guid], [serial]),
  fromItsBmc,
});
const seen = (guid: string, serial = ''): Identity => identityOf([guid], [serial]);
const OTHER = '11111111-2222-3333-4444-555555555555';

describe('a device belongs to a node', () => {
  test.each([GUID, MIXED, BACKWARDS, GUID.toUpperCase()])('by the GUID %s in any byte order', (guid) => {
    expect(belongsTo('node2', seen(guid), [machine('node2', GUID)])).toEqual({
      kind: 'yes',
      words: 'same GUID',
    });
  });

  test('by its serial number', () => {
    const known = [machine('node2', OTHER, 'CZ3123ABCD')];
    expect(belongsTo('node2', seen(GUID, ' CZ3123ABCD '), known)).toMatchObject({ kind: 'yes' });
  });
});

describe('a device does not belong to a node', () => {
  test('if it belongs to another node', () => {
    const known = [machine('node1', GUID), machine('node2', OTHER)];
    expect(belongsTo('node2', seen(GUID), known)).toEqual({
      kind: 'no',
      words: 'it belongs to node1 (same GUID)',
    });
    expect(belongsTo('node2', seen(GUID), known.slice(0, 1))).toMatchObject({ kind: 'no' });
  });

  test('if the node has a different BMC', () => {
    const known = [machine('node2', OTHER, '', true)];
    expect(belongsTo('node2', seen(GUID), known)).toMatchObject({ kind: 'no' });
  });
});

describe('conflicting identifiers', () => {
  const UNKNOWN = '99999999-8888-7777-6666-555555555555';

  test.each<[string, Identity, readonly KnownIdentity[], string]>([
    [
      'a shared serial number proves nothing',
      seen(UNKNOWN, 'RACK'),
      [machine('node1', GUID, 'RACK'), machine('node2', OTHER, 'RACK')],
      'unseen',
    ],
    [
      'a shared GUID proves nothing',
      seen(GUID),
      [machine('node1', MIXED), machine('node2', GUID, '', true)],
      'unseen',
    ],
    [
      'a unique serial number decides where the GUID is shared',
      seen(GUID, 'A1'),
      [machine('node1', GUID, 'A1'), machine('node2', GUID, 'B2')],
      'no',
    ],
    [
      'the GUID of another node outweighs a serial number',
      seen(GUID, 'B2'),
      [machine('node1', GUID), machine('node2', OTHER, 'B2')],
      'no',
    ],
    [
      "the GUID of the node's own BMC outweighs a serial number",
      seen(GUID, 'RACK'),
      [machine('node2', OTHER, 'RACK', true)],
      'no',
    ],
  ])('%s', (_, device, known, kind) => {
    expect(belongsTo('node2', device, known).kind).toBe(kind);
  });
});

describe('the identity cannot be verified', () => {
  test.each([
    ['the device reports nothing', undefined, [machine('node2', GUID)]],
    ['it reports a placeholder', seen('00000000-0000-0000-0000-000000000000', 'To Be Filled By O.E.M.'), []],
    ['the node cannot be queried', seen(GUID), []],
    ['the node reports no identifiers', seen(GUID), [machine('node2', '', 'Not Specified')]],
    ['firmware and BMC count differently', seen(GUID), [machine('node2', OTHER)]],
  ])('when %s', (_, device, known) => {
    expect(belongsTo('node2', device, known).kind).toBe('unseen');
  });

  test('two machines without identifiers do not match', () => {
    const known = [machine('node1', '', '0123456789'), machine('node2', OTHER)];
    expect(belongsTo('node2', seen(GUID, '0123456789'), known).kind).toBe('unseen');
  });
});

test('the GUID is parsed from ipmitool output', () => {
  expect(systemGuid(`System GUID   : ${GUID}\nGUID Encoding : IPMI\n`)).toBe(GUID);
  expect(systemGuid(`System GUID  : ${GUID}\nTimestamp    : 08/04/2010 21:02:28\n`)).toBe(GUID);
  expect(systemGuid('Invalid command\n')).toBeUndefined();
});

test('operator and administrator privileges can switch the power', () => {
  expect(['CALLBACK', 'USER', 'OPERATOR', 'ADMINISTRATOR'].filter(maySwitchPower)).toEqual([
    'OPERATOR',
    'ADMINISTRATOR',
  ]);
});
