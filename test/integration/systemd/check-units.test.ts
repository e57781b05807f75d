/** The unit checks of `picket check`, against a real systemd. */
import { expect, test } from 'vitest';
import { BIN } from '#test/cli/run-cli.ts';
import { bootSystemd, systemdMissing } from '#test/lab/systemd-hosts.ts';

const FILE = `<cluster name="c" config_version="1"><heartbeat><link name="a"/></heartbeat><fence_daemon allow_none="1"/><rm>
<service name="s"><systemd name="shpo"/>
<systemd name="shop"/>
<systemd name="early"/>
<systemd name="gone"/>
<systemd name="shop.socket"/></service></rm>
<clusternodes><clusternode name="n1" nodeid="1"><address link="a" ip="127.0.0.1"/></clusternode></clusternodes></cluster>`;

const unit = (install = ''): string => `[Service]\nExecStart=/bin/sleep 1000\n${install}`;

const missing = await systemdMissing();

test.skipIf(missing)('reports missing, enabled and masked units, and starts none of them', async () => {
  const hosts = await bootSystemd(['n1']);
  try {
    await hosts.write('n1', '/etc/systemd/system/shop.service', unit());
    await hosts.write(
      'n1',
      '/etc/systemd/system/early.service',
      unit('[Install]\nWantedBy=multi-user.target\n'),
    );
    await hosts.write('n1', '/etc/units.xml', FILE, 0o600);
    await hosts.shell('n1', 'systemctl daemon-reload; systemctl enable early; systemctl mask gone');
    const output = await hosts.shell('n1', `${BIN}/picket check /etc/units.xml 2>&1`, { timeout: 60_000 });
    expect(output.split('\n').filter((line) => !line.includes('fence method'))).toEqual([
      '/etc/units.xml:2:34: warning: systemd "shpo": unit shpo.service does not exist (did you mean "shop.service"?)',
      expect.stringMatching(
        /:4:16: warning: systemd "early": early\.service is enabled: .*systemctl disable early\.service/,
      ),
      expect.stringMatching(
        /:5:16: warning: systemd "gone": unit gone\.service is masked .*systemctl unmask gone\.service/,
      ),
      expect.stringMatching(/:6:16: warning: systemd "shop\.socket": unit shop\.socket does not exist/),
      '/etc/units.xml: 5 warnings (nodes: 1, services: 1)',
    ]);
    expect(await hosts.shell('n1', 'systemctl is-active shop early gone || true')).toBe(
      'inactive\ninactive\ninactive',
    );
  } finally {
    await hosts.lab.destroy();
  }
});
