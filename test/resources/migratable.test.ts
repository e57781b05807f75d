/** Which services can migrate live, with the real agents. */
import { expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { migratable } from '#src/resources/migratable.ts';

/** The result for the only service in `rm`. */
function output(rm: string): string | true {
  const text = `<cluster name="lab" config_version="1"><heartbeat/><fence_daemon allow_none="yes"/>
    <clusternodes><clusternode name="n1" nodeid="1" address="10.0.0.1"/></clusternodes><rm>${rm}</rm></cluster>`;
  const { config, problems } = loadConfig(text, 'cluster.xml', agents);
  const [service] = config?.services ?? [];
  if (service === undefined) throw new Error(JSON.stringify(problems));
  const found = migratable(service, agents);
  return found.can || found.why;
}

it.each([
  ['<vm name="g"/>', true],
  ['<vm name="g" migrate="fallback" migrate_timeout="5m"/>', true],
  ['<vm name="g" migrate="never"/>', 'migrate="never" in cluster.xml'],
  ['<service name="s"><vm name="g"/></service>', true],
  [
    '<service name="s"><vm name="g"/><vm name="h"/></service>',
    'only a guest can migrate, and its service may contain only the guest and the drbd and clvm resources of its disks',
  ],
  [
    '<service name="s"><drbd name="a" resource="a"/><drbd name="b" resource="b"/><vm name="g"/></service>',
    true,
  ],
  [
    '<service name="s"><process name="p" command="x"><vm name="g"/></process></service>',
    'only a guest can migrate, and its service may contain only the guest and the drbd and clvm resources of its disks',
  ],
  [
    '<service name="s"><process name="p" command="x"/></service>',
    'process:p cannot be active on two nodes during a migration',
  ],
])('%s', (rm, answer) => {
  expect(output(rm)).toBe(answer);
});
