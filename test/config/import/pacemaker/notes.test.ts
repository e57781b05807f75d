/** The import reports what it does not convert, and nothing else. */
import { expect, test } from 'vitest';
import { noteLines } from '#src/admin/import/note-text.ts';
import { imported, notesOf } from '../samples.ts';
import { cib, importCib, pairs, primitive } from './samples.ts';

const meta = (id: string, values: Record<string, string>) => pairs('meta_attributes', id, values);
const operation = (attributes: string) => `<operations><op id="op" ${attributes}/></operations>`;
const properties = (values: Record<string, string>) =>
  `<crm_config>${pairs('cluster_property_set', 'options', values)}</crm_config>`;
const dummy = (inner = '') => primitive('it', 'ocf:heartbeat:Dummy', {}, inner);
const LIVE = { 'allow-migrate': 'true' };
const PREFERENCE = '<rsc_location id="home" rsc="it" node="alpha" score="100"/>';

test.for([
  [cib(dummy(meta('it', { 'multiple-active': 'block' }))), 'it', 'multiple-active'],
  [cib(primitive('it', 'systemd:a', {}, meta('it', LIVE))), 'it', 'allow-migrate'],
  [cib(dummy(meta('it', { collocated: 'false' }))), 'it', 'collocated'],
  [cib(`<clone id="c">${meta('c', { ordered: 'true' })}${dummy()}</clone>`), 'c', 'ordered'],
  [cib(primitive('it', 'ocf:pacemaker:ping', { host_list: '10.0.0.254', dampen: '30s' })), 'it', 'dampen'],
  [cib(dummy(operation('name="monitor" interval="10s" start-delay="1min"'))), 'it', 'start-delay'],
  [
    cib(dummy(), '', `<op_defaults>${meta('d', { 'start-delay': '1min' })}</op_defaults>`),
    '<op_defaults>',
    'start-delay',
  ],
  [cib(dummy(), '', properties({ 'shutdown-lock': 'true' })), '<crm_config>', 'shutdown-lock'],
  [cib(dummy(), '', properties({ 'stonith-action': 'off' })), '<crm_config>', 'stonith-action'],
  [
    cib(dummy() + primitive('b'), '<rsc_order id="o" first="it" then="b" first-instance="1"/>'),
    'o',
    'first-instance',
  ],
])('unread setting %# gets a note', async ([text = '', owner, name]) => {
  const { notes } = await importCib(text);
  expect(notes.filter(({ message }) => message.includes('are not converted'))).toMatchObject([
    { message: expect.stringMatching(`^${owner}: these .*: ${name}$`), impact: 'behavior' },
  ]);
});

test('settings that are converted, overridden or without effect get no note', async () => {
  const own = { 'resource-stickiness': '5', 'multiple-active': 'stop_start', description: 'x' };
  const text = cib(
    dummy(meta('it', own) + operation('name="start" interval="0" timeout="1min" record-pending="true"')),
    PREFERENCE,
    `<rsc_defaults>${meta('r', { 'resource-stickiness': '1', 'multiple-active': 'block' })}</rsc_defaults>
    <op_defaults>${meta('o', { timeout: '30s' })}</op_defaults>
    ${properties({ 'dc-version': '2.1', 'stonith-enabled': 'true', 'cluster-recheck-interval': '1min' })}`,
  );
  expect(notesOf(await importCib(text))).toEqual([]);
});

test.for([
  ['seapath', { seapath: 'true', force_stop: 'false', migration_user: 'root' }, 'rbd image-meta get'],
  ['vendor', {}, 'ocf:vendor:VirtualDomain no longer runs'],
] as const)('the VirtualDomain of %s becomes a guest that migrates', async ([provider, more, note]) => {
  const parameters = { config: '/etc/pacemaker/db.xml', migration_transport: 'ssh', ...more };
  const result = await importCib(
    cib(primitive('it', `ocf:${provider}:VirtualDomain`, parameters, meta('it', LIVE)), PREFERENCE),
  );
  expect(imported(result).services).toMatchObject([{ id: 'vm:db', autoFailback: 'on' }]);
  expect(result.xml).not.toContain('migrate="never"');
  expect(noteLines(result.notes).changes).toEqual([expect.stringContaining(note)]);
});

test.for([
  ['ocf:alteeve:server', { name: 'db' }],
  ['ocf:vendor:VirtualDomain', { config: '/db.xml', drbd_resource: 'r0' }],
] as const)('%s keeps its agent, and loses live migration and failback', async ([agent, parameters]) => {
  const result = await importCib(cib(primitive('it', agent, parameters, meta('it', LIVE)), PREFERENCE));
  expect(imported(result).services).toMatchObject([{ resources: [{ type: 'ocf' }], autoFailback: 'off' }]);
  expect(result.notes).toMatchObject([{ impact: 'restarts', resources: ['it'] }]);
});

test('an infinite timeout is treated as unset', async () => {
  const ignored = await importCib(cib(dummy(operation('name="reload" interval="0" timeout="INFINITY"'))));
  expect([...ignored.problems, ...ignored.notes]).toEqual([]);
  const result = await importCib(cib(dummy(operation('name="stop" interval="0" timeout="INFINITY"'))));
  expect(imported(result).services[0]?.resources[0]?.actions).toEqual([]);
  expect(notesOf(result)).toEqual([expect.stringContaining('timeout="INFINITY" as unset')]);
});

test('200 guests on DRBD give a handful of notes, with the changes of behavior first', async () => {
  const ids = Array.from({ length: 200 }, (_, index) => `g${index}`);
  const resources = ids.map(
    (id) =>
      `<master id="${id}-disk">${primitive(`${id}-drbd`, 'ocf:linbit:drbd', { drbd_resource: id })}</master>` +
      primitive(id, 'ocf:heartbeat:VirtualDomain', { config: `/${id}.xml`, migrateport: '1' }),
  );
  const constraints = ids.map(
    (id) =>
      `<rsc_colocation id="${id}-w" rsc="${id}" with-rsc="${id}-disk" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="${id}-o" first="${id}-disk" first-action="promote" then="${id}" then-action="start"/>`,
  );
  const { changes, others } = noteLines(
    (await importCib(cib(resources.join(''), constraints.join('')))).notes,
  );
  expect(changes).toContain(
    'cib.xml:4: g0, g1, g2, g3, g4, g5, g6, g7 and 192 more: these parameters are not converted: migrateport',
  );
  expect(changes.length + others.length).toBeLessThanOrEqual(6);
});

test('notes are ordered by impact, and those without an ID are combined by line', () => {
  const note = (line: number, message: string) => ({ file: 'f', line, message });
  expect(
    noteLines([
      note(1, 'skipped'),
      { ...note(2, 'differs'), impact: 'behavior' },
      { ...note(3, 'restarts'), impact: 'restarts' },
      note(4, 'skipped'),
      { ...note(5, 'down'), impact: 'stays-down' },
    ]),
  ).toEqual({
    changes: ['f:5: down', 'f:3: restarts', 'f:2: differs'],
    others: ['f:1: skipped (also on line 4)'],
  });
});
