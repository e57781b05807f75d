/** Messages for mistakes in failover domains and services. */
import { describe, expect, it } from 'vitest';
import { broken } from './sample.ts';

const CASES = [
  {
    title: 'an unknown failover domain',
    from: 'domain="any"',
    to: 'domain="anny"',
    expected: ['39:52: error: service "jobs": unknown failoverdomain "anny" (did you mean "any"?)'],
  },
  {
    title: 'an unknown node in a domain',
    from: '<failoverdomainnode name="n1"',
    to: '<failoverdomainnode name="n11"',
    expected: ['28:35: error: failoverdomain "Prefer1": unknown node "n11" (did you mean "n1"?)'],
  },
  {
    title: 'a duplicate node in a domain',
    from: '<failoverdomainnode name="n1"',
    to: '<failoverdomainnode name="n2"',
    expected: ['28:79: error: failoverdomain "Prefer1": node "n2" is listed twice'],
  },
  {
    title: 'an ordered domain without a priority',
    from: '<failoverdomainnode name="n1" priority="1"/>',
    to: '<failoverdomainnode name="n1"/>',
    expected: [
      '28:9: warning: failoverdomain "Prefer1": node "n1" has no priority and is treated as the last choice (set priority from "1" (most preferred) to "100")',
    ],
  },
  {
    title: 'a priority out of range',
    from: '<failoverdomainnode name="n1" priority="1"/>',
    to: '<failoverdomainnode name="n1" priority="101"/>',
    expected: [
      '28:49: error: failoverdomain "Prefer1": priority must be an integer from 0 to 100, not "101"',
    ],
  },
  {
    title: 'two domains whose names differ only in case',
    from: 'failoverdomain name="any"',
    to: 'failoverdomain name="any"/><failoverdomain name="ANY"',
    expected: [
      '30:35: error: failoverdomain "ANY": the name is already used on line 30',
      '30:7: warning: failoverdomain "any" has no nodes',
    ],
  },
  {
    title: 'a restricted domain without nodes',
    from: '<failoverdomain name="any"><failoverdomainnode name="n2" priority="1"/>',
    to: '<failoverdomain name="any" restricted="1">',
    expected: ['30:7: error: failoverdomain "any" has no nodes, so its services cannot run anywhere'],
  },
  {
    title: 'an unknown recovery policy',
    from: 'recovery="relocate"',
    to: 'recovery="relocatee"',
    expected: [
      '35:52: error: service "web": recovery must be restart, relocate, disable or restart-disable, not "relocatee" (did you mean "relocate"?)',
    ],
  },
  {
    title: 'neither yes nor no',
    from: 'autostart="false"',
    to: 'autostart="nope"',
    expected: [
      '39:37: error: service "jobs": autostart must be yes or no, not "nope" (1, 0, true, false, on and off are also accepted)',
    ],
  },
  {
    title: 'two services with the same name',
    from: 'service name="jobs"',
    to: 'service name="web"',
    expected: [
      '39:20: error: service "web": the name is already used by the service on line 35 (choose a unique name)',
    ],
  },
  {
    title: 'an unknown failback mode',
    from: 'auto_failback="live"',
    to: 'auto_failback="yess"',
    expected: ['25:22: error: <rm>: auto_failback must be on, off or live, not "yess"'],
  },
  {
    title: 'a dependency on an unknown service, and on itself',
    from: 'name="jobs"',
    to: 'name="jobs" depend="web, service:jobs vm:web mail"',
    expected: [
      '39:34: error: service "jobs": unknown service "web" (did you mean "service:web"?)',
      '39:34: error: service "jobs": a service cannot depend on itself',
      '39:34: error: service "jobs": unknown service "vm:web" (did you mean "service:web"?)',
      '39:34: error: service "jobs": unknown service "mail" (allowed: service:web, service:jobs)',
    ],
  },
  {
    title: 'services that wait for each other',
    from: 'name="jobs"',
    to: 'name="jobs" depend="service:mail"/><service name="mail" depend="service:jobs"',
    expected: [
      '39:34: error: service "jobs": circular dependency: service:jobs -> service:mail -> service:jobs (none of these services could start)',
      '39:5: warning: service "jobs" contains no resources and has no effect',
    ],
  },
  {
    title: 'an unknown dependency mode, and a mode without a dependency',
    from: 'name="jobs"',
    to: 'name="jobs" depend_mode="soft"/><service name="mail" depend_mode="softly"',
    expected: [
      '39:80: error: service "mail": depend_mode must be hard or soft, not "softly" (did you mean "soft"?)',
      '39:5: warning: service "jobs" contains no resources and has no effect',
      '39:39: warning: service "jobs": depend_mode has no effect without depend',
    ],
  },
  {
    title: 'services that must be together and apart',
    from: 'name="jobs"',
    to: 'name="jobs" keep_apart="a" keep_together="b"/><service name="mail" keep_apart="z, a" keep_together="b"',
    expected: [
      '39:38: error: service "jobs": it must run on the same node as service:mail, but both have keep_apart="a" (remove one of the conflicting constraints)',
      '39:93: error: service "mail": it must run on the same node as service:jobs, but both have keep_apart="a" (remove one of the conflicting constraints)',
      '39:5: warning: service "jobs" contains no resources and has no effect',
    ],
  },
  {
    title: 'an unknown health check',
    from: 'name="jobs"',
    to: 'name="jobs" needs="br0"',
    expected: [
      '39:33: error: service "jobs": unknown <health> check "br0" (add <health name="br0" .../> to <rm>)',
    ],
  },
  {
    title: 'health checks with no target, two targets or an invalid target',
    from: '</rm>',
    to: '<health name="a"/>\n<health name="b" carrier="br0" ping="10.0.0.9"/>\n<health name="c" ping="router"/>\n<health name="c" script="check"/></rm>',
    expected: [
      '40:17: error: health "a": one of carrier, ping or script is required (add carrier="INTERFACE", ping="IP" or script="/PATH")',
      '41:38: error: health "b": carrier and ping cannot both be set (use two <health> entries)',
      '42:24: error: health "c": ping must be an IP address, not "router" (host names are not resolved)',
      '43:15: error: health "c": the name is already used by another <health> (choose a unique name)',
      '43:26: error: health "c": script must be an absolute path, not "check"',
    ],
  },
  {
    title: 'spellings of yes that rgmanager treated as no',
    from: 'autostart="false" domain="any"',
    to: 'autostart="yes" exclusive="on" domain="any"',
    expected: [
      '39:37: warning: service "jobs": autostart="yes" means yes in Picket, but rgmanager treated it as no (use 1 or 0 to make the intent clear)',
      '39:53: warning: service "jobs": exclusive="on" means yes in Picket, but rgmanager treated it as no (use 1 or 0 to make the intent clear)',
    ],
  },
  {
    title: 'the same in a failover domain',
    from: 'ordered="1" nofailback="1"',
    to: 'ordered="true" restricted="on" nofailback="yes"',
    expected: ['ordered="true"', 'restricted="on"', 'nofailback="yes"'].map((given, index) => {
      return `27:${[47, 65, 81][index]}: warning: failoverdomain "Prefer1": ${given} means yes in Picket, but rgmanager treated it as no (use 1 or 0 to make the intent clear)`;
    }),
  },
  {
    title: 'no warning for any spelling of no',
    from: 'autostart="false" domain="any"',
    to: 'autostart="No" exclusive="off" domain="any"',
    expected: [],
  },
  {
    title: 'an exclusive value that is not a number',
    from: 'name="jobs"',
    to: 'name="jobs" exclusive="very"',
    expected: [
      '39:37: error: service "jobs": exclusive must be yes, no or a number, not "very" (with 2, the service prefers an empty node)',
    ],
  },
  {
    title: 'a guest on every node',
    from: 'name="jobs"',
    to: 'name="jobs"/><service name="desks" instances="all"><process name="base" command="x"><vm name="desk"/></process></service><service name="more"',
    expected: [
      '39:60: error: service "desks": vm:desk would run on every node concurrently, using the same disk (a guest can run on only one node; move it to its own service, with depend="service:desks" if it needs the other resources on its node)',
      '39:5: warning: service "jobs" contains no resources and has no effect',
    ],
  },
  {
    title: 'instances that are neither one nor all',
    from: 'name="jobs"',
    to: 'name="jobs" instances="2"',
    expected: ['39:37: error: service "jobs": instances must be 1 or all, not "2"'],
  },
  {
    title: 'an instance whose name another service has',
    from: 'name="jobs"',
    to: 'name="jobs" instances="all"/><service name="jobs@n1"',
    expected: [
      '39:58: error: service "jobs@n1": an instance and another service are both named service:jobs@n1 (rename the other service)',
      '39:5: warning: service "jobs" contains no resources and has no effect',
    ],
  },
  {
    title: 'resources directly in <rm>',
    from: '</rm>',
    to: '<process name="loose" command="x"/></rm>',
    expected: ['40:3: error: <process> is not allowed directly in <rm> (put it in a <service>)'],
  },
  {
    title: 'attributes that cannot have a default',
    from: '<resources>',
    to: '<resource-defaults><process port="1" name="x" keep="perhaps" comand="x"/><kube/></resource-defaults><resources>',
    expected: [
      '32:33: error: <resource-defaults>, <process>: "port" is not an attribute that can have a default (allowed: command, log, stop_timeout, keep)',
      '32:42: error: <resource-defaults>, <process>: "name" is not an attribute that can have a default (allowed: command, log, stop_timeout, keep)',
      '32:57: error: <resource-defaults>, <process>: keep must be yes or no, not "perhaps"',
      '32:66: error: <resource-defaults>, <process>: "comand" is not an attribute that can have a default (did you mean "command"?)',
      '32:78: error: unknown resource type <kube> (allowed: process, ocf, service, vm)',
    ],
  },
  {
    title: 'obsolete rgmanager service attributes',
    from: 'name="jobs"',
    to: 'name="jobs" nfslock="1" hardrecovery="0" __independent_subtree="1"',
    expected: [
      '39:26: warning: service "jobs": nfslock is ignored: NFS client locks move with an <nfsserver> resource, which keeps its state on the shared file system',
      '39:55: warning: service "jobs": __independent_subtree is ignored: set it on a resource inside the service',
    ],
  },
  {
    title: 'an empty service',
    from: '</rm>',
    to: '<service name="e"/></rm>',
    expected: ['40:3: warning: service "e" contains no resources and has no effect'],
  },
  {
    title: 'a service in a service',
    from: '</rm>',
    to: '<service name="e"><service name="f"/></service></rm>',
    expected: ['40:21: error: service "e": a service cannot contain another service'],
  },
  {
    title: 'settings of rgmanager itself, and a misspelled one',
    from: '<rm auto_failback',
    to: '<rm log_level="7" statusmax="5" central_processing="1" status_poll_interval="9w" max_paralel="3" auto_failback',
    expected: [
      '25:80: error: <rm>: status_poll_interval must be from 0s to 24h, not "9w"',
      '25:84: error: <rm>: unknown attribute "max_paralel" (did you mean "max_parallel"?)',
      '25:7: warning: <rm>: log_level is ignored: set PICKET_LOG in the environment of picketd; logs go to the journal',
      '25:21: warning: <rm>: statusmax is ignored: Picket handles this automatically',
      '25:35: warning: <rm>: central_processing is ignored: the coordinator always makes all decisions',
    ],
  },
  {
    title: 'services that the file leaves to Pacemaker',
    from: '<rm auto_failback',
    to: '<rm disabled="1" auto_failback',
    expected: [
      '25:17: error: <rm>: disabled="1" prevented rgmanager from starting, so another resource manager runs these services (stop that resource manager on every node, then set disabled="0")',
    ],
  },
  {
    title: 'a resource manager that is not disabled',
    from: '<rm auto_failback',
    to: '<rm disabled="0" auto_failback',
    expected: [],
  },
  {
    title: 'guests with a misspelled attribute and a duplicate name',
    from: '</rm>',
    to: '<vm name="g1" domian="any"/><vm name="g2"/>\n<vm name="g2"/></rm>',
    expected: [
      '40:17: error: vm "g1": unknown attribute "domian" (did you mean "domain"?)',
      '41:11: error: vm "g2": the name is already used by the vm on line 40 (choose a unique name)',
    ],
  },
];

describe('messages about domains and services', () => {
  it.each(CASES)('$title', ({ from, to, expected }) => {
    expect(broken(from, to)).toEqual(expected.map((line) => `cluster.xml:${line}`));
  });
});
