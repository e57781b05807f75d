/** Heartbeat 3 with haresources and STONITH, with the same keepalive and deadtime as Picket. */
import { BMC_USER } from '#test/lab/bmc.ts';
import type { Lab } from '#test/lab/lab.ts';
import { file, privateDirectory } from './hosts.ts';
import type { Peer } from './peer.ts';

function haCf(lab: Lab, node: string): string {
  const peer = lab.nodes.find((one) => one !== node) ?? '';
  // Use IPMI 1.5, because lanplus needs a cipher suite with this BMC, and cluster-glue's plugin cannot select one.
  const stonith = lab.nodes.map((one) => {
    const other = lab.nodes.find((candidate) => candidate !== one) ?? '';
    return `stonith_host ${one} external/ipmi ${other} ${lab.bmcAddress(other)} ${BMC_USER} s3cret lan`;
  });
  return `logfile ${lab.directory}/nodes/${node}/rc.log
keepalive 200ms
deadtime 1
warntime 500ms
initdead 5
udpport 694
ucast eth0 ${lab.address(peer, 'lan0')}
auto_failback off
${stonith.join('\n')}
node n1
node n2
crm off`;
}

export const heartbeat: Peer = {
  name: 'heartbeat',
  settings: 'keepalive 200ms, deadtime 1, external/ipmi',
  needs: ['/usr/libexec/heartbeat/heartbeat', '/usr/lib/stonith/plugins/external/ipmi', '/usr/bin/cl_status'],
  boot: (lab, node) =>
    [
      privateDirectory('/etc/ha.d'),
      privateDirectory('/var/lib/heartbeat'),
      'mkdir -p /run/heartbeat/ccm /run/heartbeat/dopd /run/heartbeat/crm /run/heartbeat/rsctmp && chown -R hacluster:haclient /run/heartbeat',
      file('/etc/ha.d/ha.cf', haCf(lab, node), '600'),
      file('/etc/ha.d/authkeys', 'auth 1\n1 sha1 peer', '600'),
      file('/etc/ha.d/haresources', 'n1 stamp'),
      `mkdir -p /etc/ha.d/resource.d && cp ${lab.shared}/stamp-haresource.sh /etc/ha.d/resource.d/stamp`,
      'exec /usr/libexec/heartbeat/heartbeat',
    ].join('\n'),
  async steady(lab, node) {
    const other = lab.nodes.find((one) => one !== node) ?? '';
    const { stdout } = await lab.exec(
      node,
      ['sh', '-c', `cl_status nodestatus ${other}; cl_status rscstatus`],
      { timeout: 15_000 },
    );
    const [state, resources] = stdout.split(/\s+/);
    return state === 'active' && resources !== undefined && resources !== '' && resources !== 'transition';
  },
  // Heartbeat's log has a resolution of only one second.
  confirmed: async () => Number.NaN,
};
