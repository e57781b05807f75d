/** Messages for mistakes in <cluster>, <heartbeat> and <cman>. */
import { describe, expect, it } from 'vitest';
import { broken } from './sample.ts';

const CASES = [
  {
    title: 'a misspelled attribute gets a suggestion',
    from: ' deadtime="5"',
    to: ' deadtme="5"',
    expected: ['2:46: error: <heartbeat>: unknown attribute "deadtme" (did you mean "deadtime"?)'],
  },
  {
    title: 'a duration with an unknown unit',
    from: 'warntime="2s"',
    to: 'warntime="2 lightyears"',
    expected: [
      '2:42: error: <heartbeat>: warntime must be a duration, not "2 lightyears" (use a number with ms, s, min or h, such as "500ms" or "10s"; a number without a unit means seconds)',
    ],
  },
  {
    title: 'a duration with the ambiguous unit "m"',
    from: 'initdead="1min"',
    to: 'initdead="1m"',
    expected: [
      '2:69: error: <heartbeat>: initdead must be a duration, not "1m" (use "min" for minutes or "ms" for milliseconds)',
    ],
  },
  {
    title: 'a negative duration',
    from: 'post_fail_delay="3"',
    to: 'post_fail_delay="-5s"',
    expected: [
      '24:34: error: <fence_daemon>: post_fail_delay must be a duration, not "-5s" (a duration cannot be negative)',
    ],
  },
  {
    title: 'warntime beyond deadtime',
    from: 'warntime="2s"',
    to: 'warntime="6s"',
    expected: [
      '2:42: error: <heartbeat>: warntime must be shorter than deadtime (required order: keepalive < warntime < deadtime <= initdead; current values: 0.5s, 6s, 5s, 1min)',
    ],
  },
  {
    title: 'keepalive beyond deadtime',
    from: 'keepalive="500ms"',
    to: 'keepalive="9s"',
    expected: [
      '2:25: error: <heartbeat>: keepalive must be shorter than deadtime (required order: keepalive < warntime < deadtime <= initdead; current values: 9s, 2s, 5s, 1min)',
    ],
  },
  {
    title: 'keepalive not shorter than warntime',
    from: 'warntime="2s"',
    to: 'warntime="500ms"',
    expected: [
      '2:42: error: <heartbeat>: warntime must be longer than keepalive (required order: keepalive < warntime < deadtime <= initdead; current values: 0.5s, 0.5s, 5s, 1min)',
    ],
  },
  {
    title: 'initdead shorter than deadtime',
    from: 'initdead="1min"',
    to: 'initdead="4s"',
    expected: [
      '2:69: error: <heartbeat>: initdead must not be shorter than deadtime (required order: keepalive < warntime < deadtime <= initdead; current values: 0.5s, 2s, 5s, 4s)',
    ],
  },
  {
    title: 'keepalive out of range',
    from: 'keepalive="500ms"',
    to: 'keepalive="1ms"',
    expected: ['2:25: error: <heartbeat>: keepalive must be from 20ms to 1min, not "1ms"'],
  },
  {
    title: 'a warning when hardly any heartbeat may be lost',
    from: 'keepalive="500ms"',
    to: 'keepalive="1900ms"',
    expected: [
      '2:3: warning: <heartbeat>: deadtime is less than three times keepalive, so a lost packet can be mistaken for a dead node (reduce keepalive)',
    ],
  },
  {
    title: 'a port out of range',
    from: 'udpport="7000"',
    to: 'udpport="70000"',
    expected: ['2:84: error: <heartbeat>: udpport must be an integer from 1 to 65535, not "70000"'],
  },
  {
    title: 'a key file with a relative path',
    from: '/etc/picket/key',
    to: 'authkey',
    expected: [
      '2:96: error: <heartbeat>: auth must be an absolute path, not "authkey" (specify the path of the key file)',
    ],
  },
  {
    title: 'an invalid restart_hold and fast_death',
    from: 'udpport="7000"',
    to: 'restart_hold="2h" fast_death="maybe"',
    expected: [
      '2:89: error: <heartbeat>: restart_hold must be from 0s to 1h, not "2h"',
      '2:105: error: <heartbeat>: fast_death must be yes or no, not "maybe" (1, 0, true, false, on and off are also accepted)',
    ],
  },
  {
    title: 'multicast, which is not needed',
    from: '<link name="sn"/>',
    to: '<link name="sn" multicast="239.0.0.1"/>',
    expected: ['3:40: warning: <link>: multicast is ignored: heartbeats are sent to each node by unicast'],
  },
  {
    title: 'a link given twice',
    from: '<link name="sn"/>',
    to: '<link name="sn"/><link name="sn"/>',
    expected: ['3:53: error: <link>: link "sn" is defined twice'],
  },
  {
    title: 'the two-node rule with one node',
    from: /<clusternode name="n2"[\s\S]*?<\/clusternode>/,
    to: '',
    expected: [
      '5:19: error: <cman>: two_node requires exactly two nodes, not 1 (remove two_node)',
      '25:79: error: failoverdomain "Prefer1": unknown node "n2" (did you mean "n1"?)',
      '27:60: error: failoverdomain "any": unknown node "n2" (did you mean "n1"?)',
      '18:5: warning: fencedevice "bmc2" is not used by any node',
    ],
  },
  {
    title: 'the two-node rule with unequal votes',
    from: ' votes="1"',
    to: ' votes="2"',
    expected: ['5:19: error: <cman>: two_node requires one vote per node (remove votes from the nodes)'],
  },
  {
    title: 'a warning about two nodes without the two-node rule',
    from: 'two_node="1" expected_votes="1"',
    to: 'two_node="0"',
    expected: [
      '5:19: warning: <cman>: without two_node, the loss of either node stops all services (use two_node="yes" for two nodes with fencing)',
    ],
  },
  {
    title: 'too few expected votes, which would let two partitions keep running',
    from: 'two_node="1" expected_votes="1"',
    to: 'two_node="0" expected_votes="1"',
    expected: [
      "5:38: error: <cman>: expected_votes must not be less than 2, the sum of the nodes' votes (two partitions could run the same services; remove the attribute)",
      '5:19: warning: <cman>: without two_node, the loss of either node stops all services (use two_node="yes" for two nodes with fencing)',
    ],
  },
  {
    title: 'too many expected votes',
    from: 'two_node="1" expected_votes="1"',
    to: 'two_node="0" expected_votes="5"',
    expected: [
      '5:38: error: <cman>: expected_votes is so high that all nodes together (2 votes) would not have quorum (remove the attribute)',
      '5:19: warning: <cman>: without two_node, the loss of either node stops all services (use two_node="yes" for two nodes with fencing)',
    ],
  },
  {
    title: 'settings of cman that Picket does not need',
    from: '<cman ',
    to: '<cman quorum_dev_poll="1" ',
    expected: [
      '5:9: warning: <cman>: quorum_dev_poll is ignored: quorum disks are not supported; use a <witness> on a third host as a tiebreaker',
    ],
  },
  {
    title: 'disabling wait_for_all, which is not supported yet',
    from: '<cman ',
    to: '<cman wait_for_all="no" ',
    expected: [
      '5:23: warning: <cman>: wait_for_all="no" is not supported in this version; a node that starts alone still waits for its peer (run picket confirm-down NODE to end the wait)',
    ],
  },
  {
    title: 'clean_start in conflict with startup_fencing',
    from: '<cman two_node="1" expected_votes="1"/>',
    to: '<fence_daemon clean_start="1"/><cman startup_fencing="yes"/>',
    expected: [
      '5:57: error: <cman>: startup_fencing conflicts with clean_start on <fence_daemon> (keep one of them)',
    ],
  },
  {
    title: 'a version that is not a number',
    from: 'config_version="3"',
    to: 'config_version="three"',
    expected: ['1:38: error: <cluster>: config_version must be an integer from 1 to 4294967295, not "three"'],
  },
  {
    title: 'elements of the old cluster stack, a misspelled one, and a second <cman> without conflicts',
    from: '<fence_daemon',
    to: '<totem token="1"/><quorumd/><dlm/><heartbeet/><cman/><fence_daemon',
    expected: [
      '24:37: error: unknown element <heartbeet> in <cluster> (did you mean "heartbeat"?)',
      '24:3: warning: <totem> is ignored: configure timings and links in <heartbeat>',
      '24:21: warning: <quorumd> is ignored: quorum disks are not supported; use a <witness> on a third host as a tiebreaker',
      '24:31: warning: <dlm> is ignored: Picket handles this automatically',
    ],
  },
];

describe('messages about cluster, heartbeat and quorum', () => {
  it.each(CASES)('$title', ({ from, to, expected }) => {
    expect(broken(from, to)).toEqual(expected.map((line) => `cluster.xml:${line}`));
  });

  it('warns if no node has a vote', () => {
    expect(broken(/(?<=nodeid="\d")( votes="1")?/g, ' votes="0"').join()).toContain('no node has a vote');
  });
});
