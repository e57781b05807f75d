/** A faulty cluster.xml has a secret in each part. Neither the masked file nor any message reveals one. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { loadServices } from '#src/config/load-services.ts';
import { formatProblems } from '#src/config/reading/report.ts';
import { maskSecrets, secretAttributes } from '#src/config/secrets/secrets.ts';

const TEXT = `<cluster name="pair" config_version="1">
  <!-- the old password was planted-00; passwd="planted-01" -->
  <clusternodes><clusternode name="n1" nodeid="1"><address ip="10.0.0.1"/><fence><method name="1">
    <device name="bmc" action="reset --password=planted-02" snmp_auth_passwd="planted-03"/></method></fence></clusternode>
  </clusternodes>
  <fencedevices><fencedevice name="bmc" agent="fence_x" passwd="planted-04" pwd="planted-05" psk="planted-06"
    ipmi_pw="planted-07" authstring="planted-08" timeout="token=planted-09"/></fencedevices>
  <rm><health name="a" script="check --password planted-10"/>
    <service name="web" recovery="PASSWORD=planted-11">
      <process name="a" command="a" env="PGPASSWORD=planted-12" stop_timeout="--token=planted-13"/>
      <ocf name="b" agent="mysql" passwd="planted-14" test_passwd="planted-15"/>
      <netfs name="c" fstype="password=planted-16" options="username=u,password=planted-17" mountpoint="x"/>
      <process name="d" command="curl http://u:planted-18@host/" log="password=planted-19"/>
    </service></rm>
  <notify program="page --password=planted-20"/><notify url="https://hooks.example.com/T/planted-21"/>
  <alert url="https://ntfy.example.com/planted-22" token="planted 23"/><alert ping="ftp://example.com/planted-24"/>
  <alert url="https://example.com?key=planted-25" format="xml" mail="root"/>
</cluster>`;

test('messages quote values without their secrets', () => {
  const read = [loadConfig(TEXT, 'cluster.xml', agents), loadServices(TEXT, 'cluster.xml', agents)];
  const lines = read.flatMap(({ problems }) => formatProblems(problems));
  expect(lines.filter((line) => line.includes('***')).length).toBeGreaterThan(5);
  expect(lines.filter((line) => line.includes('planted'))).toEqual([]);
});

test('the file is shown without them', () => {
  const shown = maskSecrets(TEXT, secretAttributes(agents));
  expect(shown.split('\n').filter((line) => line.includes('planted'))).toEqual([]);
});
