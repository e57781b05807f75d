/** cman and rgmanager looked up each setting by path, so a file can contain the same element twice. */
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { loadServices } from '#src/config/load-services.ts';
import { formatProblems } from '#src/config/reading/report.ts';

const node = (id: number, inner = ''): string =>
  `<clusternode name="10.0.0.${id}" nodeid="${id}">${inner}</clusternode>`;
const device = (name: string): string => `<device name="${name}"/>`;

const TWO_PARTS = `<cluster name="c" config_version="1">
<cman two_node="1"/><cman two_node="1" expected_votes="1"/>
<clusternodes>${node(1, `<fence><method name="a">${device('d1')}</method></fence><fence><method name="b">${device('p')}</method></fence>`)}</clusternodes>
<clusternodes>${node(2, `<fence><method name="a">${device('d2')}</method></fence><unfence>${device('p')}</unfence><unfence>${device('d2')}</unfence>`)}</clusternodes>
<fencedevices><fencedevice name="d1" agent="fence_apc" ip="10.0.9.1"/><fencedevice name="p" agent="fence_apc" ip="10.0.9.3"/></fencedevices>
<fencedevices><fencedevice name="d2" agent="fence_apc" ip="10.0.9.2"/><fencedevice name="p" agent="fence_apc" ip="10.0.9.3"/></fencedevices>
<fence_daemon post_fail_delay="5" clean_start="0"/><fence_daemon clean_start="0" post_join_delay="20"/>
<rm><failoverdomains><failoverdomain name="one"><failoverdomainnode name="10.0.0.1"/></failoverdomain></failoverdomains>
<failoverdomains><failoverdomain name="two"><failoverdomainnode name="10.0.0.2"/></failoverdomain></failoverdomains>
<resources><script name="s" file="/s"/></resources><resources><script name="t" file="/t"/></resources>
<service name="x" domain="one"><script ref="s"/></service></rm>
<rm><service name="y" domain="two"><script ref="t"/></service></rm>
</cluster>`;

describe('a repeated element', () => {
  it('is merged', () => {
    const { config, problems } = loadConfig(TWO_PARTS, 'f', agents);
    expect(formatProblems(problems.filter(({ severity }) => severity === 'error'))).toEqual([]);
    expect(config?.nodes.map(({ id }) => id)).toEqual([1, 2]);
    expect(config?.nodes[0]?.fence.map(({ name }) => name)).toEqual(['a', 'b']);
    expect(config?.nodes[1]?.unfence?.map(({ name }) => name)).toEqual(['p', 'd2']);
    expect(config?.fencing).toMatchObject({ postFailDelay: 5000, postJoinDelay: 20_000 });
    expect(config?.domains.map(({ name }) => name)).toEqual(['one', 'two']);
    expect(config?.services.map(({ id }) => id)).toEqual(['service:x', 'service:y']);
    expect(loadServices(TWO_PARTS, 'f', agents).services.map(({ id }) => id)).toEqual([
      ...['service:x', 'service:y'],
    ]);
  });

  it('does not conflict over ignored attributes or different spellings of yes', () => {
    const text = TWO_PARTS.replace('<cman two_node="1"/>', '<cman two_node="yes" port="1"/>')
      .replace('expected_votes="1"/>', 'expected_votes="1" port="2"/>')
      .replace('<rm><fail', '<rm log_level="5"><fail')
      .replace('<rm><service', '<rm log_level="6"><service');
    const { problems } = loadConfig(text, 'f', agents);
    expect(formatProblems(problems.filter(({ severity }) => severity === 'error'))).toEqual([]);
  });

  it.each([
    [
      'clean_start="0" post_join_delay="20"',
      'post_fail_delay="7"',
      'f:7:83: error: <fence_daemon>: post_fail_delay="7" conflicts with "5" on line 7 (keep one of them)',
    ],
    [
      'agent="fence_apc" ip="10.0.9.3"/></fencedevices>\n<fence_daemon',
      'agent="fence_apc" ip="10.0.9.4"/></fencedevices>\n<fence_daemon',
      'f:6:90: error: fencedevice "p": the name is already used by the fencedevice on line 5 (rename this device, here and in <device name="...">)',
    ],
    [
      '<method name="b">',
      '<method name="a">',
      'f:3:122: error: node "10.0.0.1": two fence methods are named "a" (rename this one to "a-2"; methods are tried in file order)',
    ],
  ])('is rejected with both lines if it conflicts: %s', (from, to, message) => {
    const { problems } = loadConfig(TWO_PARTS.replace(from, to), 'f', agents);
    expect(formatProblems(problems.filter(({ severity }) => severity === 'error'))).toEqual([message]);
  });
});
