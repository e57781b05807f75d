/** Loads typical RHEL 5 and 6 cluster.conf files with the shipped agents. */
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { formatProblems } from '#src/config/reading/report.ts';

const EXISTING = readFileSync('test/config/files/rhel6-two-node.conf', 'utf8');
const ADDITIONS = readFileSync('test/config/files/additions.xml', 'utf8');

function config(text: string): ClusterConfig {
  const { config: found, problems } = loadConfig(text, 'cluster.conf', agents);
  if (found === undefined) throw new Error(formatProblems(problems).join('\n'));
  return found;
}

/** The messages for one service, or a whole `<rm>`, in an otherwise empty cluster. */
function messagesFor(rm: string): readonly string[] {
  const text = `<cluster name="c" config_version="1"><clusternodes><clusternode name="10.0.0.1" nodeid="1"/></clusternodes>
<fence_daemon allow_none="1"/><rm>
${rm}
</rm></cluster>`;
  const { problems } = loadConfig(text, 'f', agents);
  return formatProblems(problems.filter(({ line }) => line > 2));
}

function tree(service: string, text: string = EXISTING): readonly ResourceConfig[] {
  const flat = (resources: readonly ResourceConfig[]): readonly ResourceConfig[] =>
    resources.flatMap((each) => [each, ...flat(each.children)]);
  return flat(config(text).services.find(({ id }) => id === service)?.resources ?? []);
}

describe('an existing cluster.conf', () => {
  it('has no errors, and each ignored setting is reported with a reason', () => {
    const { problems } = loadConfig(EXISTING, 'f', agents);
    expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
    const ignored = formatProblems(problems).flatMap(
      (line) => / ([^ ]+) is (?:ignored|not used): ./.exec(line)?.[1] ?? [],
    );
    expect(ignored).toEqual([
      ...['<multicast>', '<totem>', 'token="21000"', '<logging>', '<dlm>', '<gfs_controld>', '<altname>'],
      ...['<altname>', 'log_level', 'log_facility', 'status_child_max', 'nfslock', '<events>'],
    ]);
  });

  it('gets a hint with the replacement for the token timeout', () => {
    expect(formatProblems(loadConfig(EXISTING, 'f', agents).problems)).toContain(
      'f:8:47: warning: <totem>: token="21000" is ignored: set deadtime on <heartbeat> instead (the equivalent is deadtime="21s"; the default is 10s)',
    );
  });

  it("keeps its services, with rgmanager's durations, restart limits and dependencies", () => {
    const { services, statusPollInterval } = config(EXISTING);
    expect(statusPollInterval).toBe(15_000);
    expect(services.map(({ id }) => id)).toEqual([
      ...['service:storage_n01', 'service:storage_n02', 'service:www', 'vm:guest1', 'vm:guest2'],
    ]);
    expect(services[2]).toMatchObject({
      domain: 'primary_n01',
      recovery: 'relocate',
      maxRestarts: 3,
      restartExpireTime: 5_400_000,
    });
    expect(services[3]).toMatchObject({
      depend: ['service:www'],
      dependMode: 'soft',
      autostart: false,
      restartExpireTime: 600_000,
    });
  });

  it('lets several services use what rgmanager lets them share', () => {
    expect(tree('service:storage_n01').map(({ id }) => id)).toEqual(['script:clvmd', 'clusterfs:sharedfs']);
    expect(tree('service:storage_n02').map(({ id }) => id)).toEqual(['script:clvmd', 'clusterfs:sharedfs']);
  });

  it('passes attributes on to child resources, and keeps names with spaces', () => {
    const [fs, exports, group] = tree('service:www');
    expect(fs).toMatchObject({
      id: 'fs:www data',
      independent: 'restart',
      maxRestarts: 2,
      restartExpireTime: 300_000,
      actions: [{ name: 'monitor', depth: '*', interval: 60_000, timeout: 30_000 }],
    });
    expect(exports?.attributes).toEqual({ path: '/var/www' });
    expect(group).toMatchObject({ id: 'nfsclient:User group', attributes: { path: '/var/www' } });
  });
});

describe('additions to the cluster.conf format', () => {
  it('creates one service per instance, on the nodes of its restricted domain', () => {
    expect(
      config(ADDITIONS).services.map(({ id, only, instanceOf }) => `${id} ${only} ${instanceOf}`),
    ).toEqual([
      'service:storage@n1 1 service:storage',
      'service:storage@n2 2 service:storage',
      'service:web undefined undefined',
      'service:mail undefined undefined',
      'service:spam undefined undefined',
      'vm:web0 undefined undefined',
    ]);
  });

  it('creates an instance on every node if there is no domain', () => {
    const text = ADDITIONS.replace('instances="all" domain="two"', 'instances="all"');
    expect(
      config(text)
        .services.slice(0, 4)
        .map(({ only }) => only),
    ).toEqual([1, 2, 3, undefined]);
  });

  it('reads service dependencies and placement constraints', () => {
    const [, , web, mail, spam, guest] = config(ADDITIONS).services;
    expect(web).toMatchObject({
      depend: ['service:storage'],
      dependMode: 'hard',
      needs: ['br0', 'gateway'],
      weight: 5,
    });
    expect(web).toMatchObject({ keepApart: 'front', keepTogether: undefined });
    expect(mail).toMatchObject({ exclusive: 2, keepTogether: 'mail', weight: 1, needs: [] });
    expect(spam).toMatchObject({ recovery: 'restart-disable', depend: ['service:mail', 'vm:web0'] });
    expect(guest).toMatchObject({ exclusive: 1 });
  });

  it('reads the node health checks', () => {
    const { health, maxParallel } = config(ADDITIONS);
    expect(maxParallel).toBe(4);
    expect(health).toEqual([
      { name: 'br0', kind: 'carrier', target: 'br0', interval: 2000, timeout: 5000 },
      { name: 'gateway', kind: 'ping', target: '10.20.255.254', interval: 10_000, timeout: 1000 },
      {
        name: 'disk',
        kind: 'script',
        target: '/usr/local/bin/disk-health',
        interval: 10_000,
        timeout: 5000,
        hasDefaultTimeout: true,
      },
    ]);
  });

  it('applies defaults to definitions and services, unless the attribute is set', () => {
    const [storage] = tree('service:storage@n1', ADDITIONS);
    expect(storage).toMatchObject({ attributes: { command: 'run-shared', stop_timeout: '5s' } });
    expect(storage).toMatchObject({
      independent: 'non-critical',
      maxFailures: 3,
      failureExpireTime: 600_000,
    });
    const recoveries = config(ADDITIONS).services.map(({ recovery }) => recovery);
    expect(recoveries).toEqual([
      'relocate',
      'relocate',
      'relocate',
      'relocate',
      'restart-disable',
      'restart',
    ]);
    const own = ADDITIONS.replace('command="run-shared"', 'command="run-shared" stop_timeout="9s"');
    expect(tree('service:storage@n1', own)[0]?.attributes['stop_timeout']).toBe('9s');
  });

  it('lets attributes of a reference override the definition', () => {
    const [shared] = tree(
      'service:storage@n1',
      ADDITIONS.replace('__independent_subtree="non-critical"', '__max_failures="7"'),
    );
    expect(shared).toMatchObject({ independent: 'no', maxFailures: 7, failureExpireTime: 600_000 });
  });
});

describe('resources that rgmanager skipped with only a log message', () => {
  it.each([
    {
      title: 'a missing attribute, after which rgmanager dropped all following resources',
      rm: '<service name="a"><fs name="f" mountpoint="/m"/></service>',
      expected: ['f:3:19: error: fs "f": attribute "device" is missing'],
    },
    {
      title: 'an attribute that cannot be inherited from any parent',
      rm: '<service name="a"><nfsexport name="e"/></service>',
      expected: [
        'f:3:19: error: nfsexport "e": attribute "path" is missing (set it here, or nest this resource in one that has mountpoint)',
      ],
    },
    {
      title: 'an attribute that is inherited only from the direct parent',
      rm: '<service name="a"><fs name="f" device="/dev/x" mountpoint="/m"><script name="s" file="/s"><nfsexport name="e"/></script></fs></service>',
      expected: [
        'f:3:91: error: nfsexport "e": attribute "path" is missing (set it here, or nest this resource in one that has mountpoint)',
      ],
    },
    {
      title: 'an address that two services have',
      rm: '<service name="a"><ip address="10.1.1.1"/></service>\n<service name="b"><ip address="10.1.1.1"/></service>',
      expected: [
        'f:4:32: error: ip "10.1.1.1": the name is already used by the ip on line 3 (choose a unique name)',
      ],
    },
    {
      title: 'a mount point that two resources have',
      rm: '<service name="a"><fs name="f" device="/dev/x" mountpoint="/m"/><fs name="g" device="/dev/y" mountpoint="/m"/></service>',
      expected: ['f:3:106: error: fs "g": mountpoint "/m" is already used by fs "f" on line 3'],
    },
    {
      title: 'an export inside an address',
      rm: '<service name="a"><ip address="10.1.1.1"><nfsexport name="e" path="/m"/></ip></service>',
      expected: [
        'f:3:42: error: <nfsexport> is not allowed inside <ip>; rgmanager silently ignored it (put it next to <ip>, or inside the file system that it exports)',
      ],
    },
    {
      title: 'an export inside a mount of another server',
      rm: '<service name="a"><netfs name="n" host="h" export="/x" mountpoint="/m"><nfsexport name="e"/></netfs></service>',
      expected: [
        'f:3:72: error: <nfsexport> is not allowed inside <netfs>; rgmanager silently ignored it (put it next to <netfs>, or inside the file system that it exports)',
      ],
    },
    {
      title: 'an export inside an NFS server',
      rm: '<service name="a"><fs name="f" device="/dev/x" mountpoint="/m"><nfsserver name="n"><nfsexport name="e" path="/m"/></nfsserver></fs></service>',
      expected: [
        'f:3:84: error: <nfsexport> is not allowed inside <nfsserver>; rgmanager silently ignored it (use one <nfsserver> with its <nfsclient> elements directly inside, which is what rgmanager started)',
      ],
    },
    {
      title: 'a second use of a resource that belongs to one service',
      rm: '<resources><ip address="10.1.1.1"/></resources><service name="a"><ip ref="10.1.1.1"/></service>\n<service name="b"><ip ref="10.1.1.1"/></service>',
      expected: [
        'f:4:28: error: ip ref "10.1.1.1": the resource is already used by service "a" on line 3 (a resource can belong to only one service, because it could otherwise run on two nodes)',
      ],
    },
    {
      title: 'a service without a name',
      rm: '<service><script name="s" file="/s"/></service><service name="b"><script name="t" file="/t"/></service>',
      expected: ['f:3:1: error: service "": attribute "name" is missing'],
    },
  ])('the file is refused for $title', ({ rm, expected: lines }) => {
    expect(messagesFor(rm).filter((line) => line.includes(' error: '))).toEqual(lines);
  });

  it('accepts clients of several exports in one service, as rgmanager did', () => {
    const client = '<nfsclient ref="c"/>';
    const fs = (name: string): string =>
      `<fs name="${name}" device="/dev/${name}" mountpoint="/${name}"><nfsexport name="${name}">${client}</nfsexport></fs>`;
    const rm = `<resources><nfsclient name="c" target="*"/></resources><service name="a">${fs('f')}${fs('g')}</service>`;
    expect(messagesFor(rm)).toEqual([]);
  });
});
