/** Small CIBs of typical two-node clusters, and of the constructs whose meaning a conversion can easily change. */
import { cib, pairs, primitive } from '../samples.ts';

type Values = Readonly<Record<string, string>>;

const LIVE = { 'allow-migrate': 'true' };
const STICKY = `<rsc_defaults>${pairs('meta_attributes', 'defaults', { 'resource-stickiness': '200' })}</rsc_defaults>`;

function monitored(
  id: string,
  agent: string,
  parameters: Values = {},
  meta: Values = {},
  monitor = '',
): string {
  const operations = `<operations><op id="${id}-monitor" name="monitor" interval="10s" ${monitor}/></operations>`;
  return primitive(id, agent, parameters, pairs('meta_attributes', id, meta) + operations);
}

const unit = (id: string, monitor = '') => monitored(id, `systemd:${id}`, {}, {}, monitor);
const guest = (id: string, meta: Values = {}) =>
  monitored(id, 'ocf:heartbeat:VirtualDomain', { config: `/etc/guests/${id}.xml` }, meta);
const mount = (id: string, device: string, fstype: string) =>
  monitored(id, 'ocf:heartbeat:Filesystem', { device, directory: `/srv/${id}`, fstype });
const group = (id: string, ...members: string[]) => `<group id="${id}">${members.join('')}</group>`;
const clone = (id: string, member: string, meta: Values = { interleave: 'true' }) =>
  `<clone id="${id}">${member}${pairs('meta_attributes', id, meta)}</clone>`;
const drbd = (id: string, meta: Values = {}) =>
  clone(id, monitored(`${id}-disk`, 'ocf:linbit:drbd', { drbd_resource: id }, {}, 'role="Promoted"'), {
    promotable: 'true',
    notify: 'true',
    ...meta,
  });

const location = (rsc: string, node: string, score: string, more = '') =>
  `<rsc_location id="${rsc}-at-${node}" rsc="${rsc}" node="${node}" score="${score}" ${more}/>`;
const colocation = (rsc: string, other: string, score = 'INFINITY', more = '') =>
  `<rsc_colocation id="${rsc}-with-${other}" rsc="${rsc}" with-rsc="${other}" score="${score}" ${more}/>`;
const order = (first: string, then: string, more = '') =>
  `<rsc_order id="${then}-after-${first}" first="${first}" then="${then}" ${more}/>`;
const on = (rsc: string, other: string) => colocation(rsc, other) + order(other, rsc);
const onPrimary = (rsc: string, disk: string) =>
  colocation(rsc, disk, 'INFINITY', 'with-rsc-role="Promoted"') +
  order(disk, rsc, 'first-action="promote" then-action="start"');
const connected = (rsc: string) =>
  `<rsc_location id="${rsc}-online" rsc="${rsc}"><rule id="${rsc}-rule" score="-INFINITY"><expression id="${rsc}-expression" attribute="pingd" operation="lt" value="1"/></rule></rsc_location>`;

const PING = clone('pings', monitored('gateway', 'ocf:pacemaker:ping', { host_list: '10.99.0.254' }));

const cluster = (resources: string[], constraints: string[] = [], more = '') =>
  cib(resources.join(''), constraints.join(''), more).replace('<nodes>', '<crm_config/><nodes>');

export const CLUSTERS: Readonly<Record<string, string>> = {
  'guests on one file system': cluster(
    [drbd('r0'), mount('images', '/dev/drbd0', 'ext4'), guest('a'), guest('b')],
    [onPrimary('images', 'r0'), on('a', 'images'), on('b', 'images')],
  ),
  'a DRBD device for each guest, and a preference against a promotion': cluster(
    [drbd('r0'), drbd('r1'), guest('a'), guest('b')],
    [
      onPrimary('a', 'r0'),
      onPrimary('b', 'r1'),
      location('r0', 'beta', '-50', 'role="Promoted"'),
      location('b', 'beta', '100'),
    ],
    STICKY,
  ),
  'live migration on GFS2': cluster(
    [
      clone('locks', unit('dlm')),
      drbd('r0', { 'promoted-max': '2', interleave: 'true' }),
      clone('shared', mount('images', '/dev/drbd0', 'gfs2')),
      guest('a', LIVE),
    ],
    [on('shared', 'locks'), onPrimary('shared', 'r0'), on('a', 'shared')],
    STICKY,
  ),
  'a ping rule on the storage clone': cluster(
    [PING, clone('nfs', mount('images', 'nas:/images', 'nfs')), guest('a', LIVE)],
    [on('a', 'nfs'), location('a', 'alpha', '100'), connected('nfs')],
  ),
  'a test guest that avoids production': cluster(
    [guest('prod', { priority: '100' }), guest('test')],
    [location('prod', 'alpha', '100'), colocation('test', 'prod', '-INFINITY')],
  ),
  'a group whose last member moves it on failure': cluster([
    group(
      'shop',
      guest('a'),
      unit('notifier'),
      monitored('web', 'systemd:web', {}, { 'migration-threshold': '1' }),
    ),
  ]),
  'a member that stops on failure': cluster([group('shop', unit('db'), unit('report', 'on-fail="stop"'))]),
  "a vendor's agent that migrates": cluster(
    [monitored('a', 'ocf:vendor:server', {}, LIVE)],
    [location('a', 'alpha', '100')],
  ),
  'a mount without an order': cluster(
    [drbd('r0'), mount('data', '/dev/drbd0', 'ext4')],
    [colocation('r0', 'data', 'INFINITY', 'rsc-role="Promoted"')],
  ),
};
