/** Messages for mistakes in resources. */
import { describe, expect, it } from 'vitest';
import { broken } from './sample.ts';

const CASES = [
  {
    title: 'a reference to an undefined resource',
    from: 'ref="db"',
    to: 'ref="dB"',
    expected: [
      '36:21: error: process ref "dB": process "dB" is not defined in <resources> (did you mean "db"?)',
    ],
  },
  {
    title: 'a reference into another service',
    from: '<process name="httpd" command="run-httpd" port="2"/>',
    to: '<process ref="job"/>',
    expected: [
      '37:21: error: process ref "job": "job" is defined inside service "jobs" on line 39 and belongs to that service (define it in <resources> to use it with ref)',
    ],
  },
  {
    title: 'a resource used twice, which could run on two nodes',
    from: '<process name="httpd" command="run-httpd" port="2"/>',
    to: '<process ref="db"/>',
    expected: [
      '37:21: error: process ref "db": the resource is already used by service "web" on line 36 (a resource can belong to only one service, because it could otherwise run on two nodes)',
    ],
  },
  {
    title: 'attributes on a reference',
    from: 'ref="db"',
    to: 'ref="db" command="x"',
    expected: [
      '36:25: warning: process ref "db": command is ignored when ref is used (set it where the resource is defined)',
    ],
  },
  {
    title: 'a missing attribute',
    from: ' command="run-job"',
    to: '',
    expected: ['39:57: error: process "job": attribute "command" is missing'],
  },
  {
    title: 'a misspelled attribute',
    from: 'stop_timeout="20"',
    to: 'stop_timeot="20"',
    expected: ['39:95: error: process "job": unknown attribute "stop_timeot" (did you mean "stop_timeout"?)'],
  },
  {
    title: 'a misspelled type',
    from: '<process name="httpd" command="run-httpd" port="2"/>',
    to: '<proces name="httpd"/>',
    expected: ['37:7: error: unknown resource type <proces> (did you mean "process"?)'],
  },
  {
    title: 'an unknown type',
    from: '<process name="httpd" command="run-httpd" port="2"/>',
    to: '<kubernetes name="httpd"/>',
    expected: ['37:7: error: unknown resource type <kubernetes> (allowed: process, ocf, vm)'],
  },
  {
    title: 'rgmanager types without an agent, as warnings',
    from: '<process name="httpd" command="run-httpd" port="2"/>',
    to: '<oradg name="r0"/><db2 name="d"/>',
    expected: [
      '37:7: warning: service "web": this version has no agent for type oradg, so the service will not be started (<ocf name="..." agent="oracle" .../> may work as a replacement)',
      '37:25: warning: service "web": this version has no agent for type db2, so the service will not be started (<ocf name="..." agent="db2" .../> may work as a replacement)',
    ],
  },
  {
    title: 'a value that must be unique',
    from: 'port="2"',
    to: 'port="1"',
    expected: ['37:55: error: process "httpd": port "1" is already used by process "db" on line 33'],
  },
  {
    title: 'values of the wrong kind',
    from: 'port="2"',
    to: 'port="x" keep="perhaps" log="a.log"',
    expected: [
      '37:55: error: process "httpd": port must be an integer, not "x"',
      '37:64: error: process "httpd": keep must be yes or no, not "perhaps"',
      '37:78: error: process "httpd": log must be an absolute path, not "a.log"',
    ],
  },
  {
    title: 'a wrong secret, without showing it',
    from: 'port="2"',
    to: 'token="hunter2"',
    expected: ['37:56: error: process "httpd": token must be an integer'],
  },
  {
    title: 'two resources with the same name',
    from: 'name="httpd"',
    to: 'name="job"',
    expected: [
      '39:72: error: process "job": the name is already used by the process on line 37 (choose a unique name)',
    ],
  },
  {
    title: 'incomplete restart and failure limits',
    from: 'port="2"',
    to: 'port="2" __max_restarts="3" __failure_expire_time="1h"',
    expected: [
      '37:74: warning: process "httpd": __max_restarts has no effect without __restart_expire_time (set both to a value greater than 0)',
      '37:100: warning: process "httpd": __failure_expire_time has no effect without __max_failures (set both to a value greater than 0)',
    ],
  },
  {
    title: 'a restart limit without an independent subtree',
    from: 'ref="db"',
    to: 'ref="db" __max_restarts="3" __restart_expire_time="1h"',
    expected: [
      '36:41: warning: process ref "db": __max_restarts has no effect without __independent_subtree (add __independent_subtree="1", or set max_restarts on the service)',
    ],
  },
  {
    title: 'an __independent_subtree that rgmanager treated as no, and an unknown one',
    from: '<process name="httpd" command="run-httpd" port="2"/>',
    to: '<process name="h" command="h" __independent_subtree="true"/><process name="i" command="i" __independent_subtree="3"/>',
    expected: [
      '37:120: error: process "i": __independent_subtree must be 0, 1 or 2, not "3" (2 is the same as non-critical)',
      '37:60: warning: process "h": __independent_subtree="true" means yes in Picket, but rgmanager treated it as no (use 1 or 0 to make the intent clear)',
    ],
  },
  {
    title: 'a misspelled rgmanager attribute of an open type',
    from: 'name="ip" ',
    to: 'name="ip" __independent_subtre="1" ',
    expected: [
      '36:62: error: ocf "ip": unknown attribute "__independent_subtre" (did you mean "__independent_subtree"?)',
    ],
  },
  {
    title: 'an OCF resource without an agent',
    from: 'agent="IPaddr2"',
    to: 'agnt="IPaddr2"',
    expected: ['36:25: error: ocf "ip": attribute "agent" is missing (e.g. agent="IPaddr2")'],
  },
  {
    title: 'an unknown action',
    from: '<action name="status"',
    to: '<action name="stat"',
    expected: [
      '33:66: error: process "db", <action>: name must be start, stop, monitor, status, migrate, promote, demote, recover or reload, not "stat" (did you mean "start"?)',
    ],
  },
  {
    title: 'an action that Picket never calls',
    from: '<action name="status"',
    to: '<action name="validate-all"',
    expected: [
      '33:66: warning: process "db", <action>: action "validate-all" is ignored: Picket never calls it',
    ],
  },
  {
    title: 'a reference where resources are defined',
    from: '<resources>',
    to: '<resources><process ref="db"/>',
    expected: [
      '32:16: error: process "": attribute "name" is missing',
      '32:16: error: process "": attribute "command" is missing',
      '32:30: error: process "": ref is not allowed in <resources> (use it only inside a service)',
    ],
  },
  {
    title: 'resources inside a definition',
    from: 'timeout="5"/></process>',
    to: 'timeout="5"/><ocf name="x" agent="Dummy"/></process>',
    expected: [
      '33:104: warning: <ocf> is ignored inside <resources><process> (nest resources where a service uses them)',
    ],
  },
];

describe('messages about resources', () => {
  it.each(CASES)('$title', ({ from, to, expected }) => {
    expect(broken(from, to)).toEqual(expected.map((line) => `cluster.xml:${line}`));
  });
});
