/** Messages for mistakes in <clusternodes>. */
import { describe, expect, it } from 'vitest';
import { broken } from './sample.ts';

const CASES = [
  {
    title: 'two nodes with the same id',
    from: 'nodeid="1"',
    to: 'nodeid="2"',
    expected: [
      '11:36: error: node "n1": nodeid 2 is already used by node "n2" on line 7 (each node needs a unique nodeid)',
    ],
  },
  {
    title: 'an id out of range',
    from: 'nodeid="1"',
    to: 'nodeid="0"',
    expected: ['11:36: error: node "n1": nodeid must be an integer from 1 to 255, not "0"'],
  },
  {
    title: 'a missing id',
    from: ' nodeid="1"',
    to: '',
    expected: ['11:5: error: node "n1": attribute "nodeid" is missing (add nodeid="1")'],
  },
  {
    title: 'no id anywhere, as in files of RHEL 4',
    from: /nodeid="\d"/g,
    to: '',
    expected: [
      '7:5: error: node "n2": attribute "nodeid" is missing (add nodeid="1")',
      '11:5: error: node "n1": attribute "nodeid" is missing (add nodeid="2")',
    ],
  },
  {
    title: 'two nodes whose names differ only in case',
    from: 'name="n1" nodeid',
    to: 'name="N2" nodeid',
    expected: [
      '11:24: error: node "N2": the name is already used on line 7',
      '28:35: error: failoverdomain "Prefer1": unknown node "n1" (did you mean "N2" or "n2"?)',
    ],
  },
  {
    title: 'a name with a space',
    from: 'name="n1" nodeid',
    to: 'name="n 1" nodeid',
    expected: [
      '11:24: error: node "n 1": name "n 1" is invalid (use at most 64 letters, digits and . _ - + @)',
      '28:35: error: failoverdomain "Prefer1": unknown node "n1" (did you mean "n 1" or "n2"?)',
    ],
  },
  {
    title: 'an invalid address',
    from: '10.20.0.1',
    to: '10.20.0.300',
    expected: [
      '12:67: error: node "n1", <address>: ip must be an IP address, not "10.20.0.300" (host names are not resolved)',
    ],
  },
  {
    title: 'a host name instead of an address',
    from: '10.20.0.1',
    to: 'host1',
    expected: [
      '12:67: error: node "n1", <address>: ip must be an IP address, not "host1" (host names are not resolved)',
    ],
  },
  {
    title: 'a multicast address',
    from: '10.20.0.1',
    to: '239.1.1.1',
    expected: [
      '12:67: error: node "n1", <address>: a node cannot use the address 239.1.1.1: it is a multicast or reserved address',
    ],
  },
  {
    title: 'two nodes with the same address',
    from: '10.20.0.1',
    to: '10.20.0.2',
    expected: [
      '12:43: error: node "n1": address 10.20.0.2 is already used by node "n2", link "bcn" (each node needs a unique address on each link)',
    ],
  },
  {
    title: 'the same IPv6 address in two spellings',
    from: 'fd00:0::1',
    to: 'fd00:0::2" port="7001',
    expected: [
      '12:7: error: node "n1": address fd00::2 is already used by node "n2", link "sn" (each node needs a unique address on each link)',
    ],
  },
  {
    title: 'no address on a link',
    from: '<address link="sn" ip="fd00:0::1"/>',
    to: '',
    expected: [
      '11:5: error: node "n1" has no address for link "sn" (add <address link="sn" ip="..."/>; host names are not resolved)',
    ],
  },
  {
    title: 'a misspelled link',
    from: 'link="sn" ip="fd00:0::1"',
    to: 'link="sm" ip="fd00:0::1"',
    expected: ['12:7: error: node "n1": link "sm" is not declared in <heartbeat> (did you mean "sn"?)'],
  },
  {
    title: 'an address without its link',
    from: ' link="sn" ip="fd00:0::1"',
    to: ' ip="fd00:0::1"',
    expected: ['12:7: error: node "n1": this address must specify its link (allowed: bcn, sn)'],
  },
  {
    title: 'links that are not declared',
    from: '<link name="bcn"/> <link name="sn"/>',
    to: '',
    expected: [
      '8:7: error: node "n2": link "bcn" is not declared in <heartbeat> (add <link name="bcn"/> to <heartbeat>)',
      '8:44: error: node "n2": link "sn" is not declared in <heartbeat> (add <link name="sn"/> to <heartbeat>)',
      '12:7: error: node "n1": link "sn" is not declared in <heartbeat> (add <link name="sn"/> to <heartbeat>)',
      '12:43: error: node "n1": link "bcn" is not declared in <heartbeat> (add <link name="bcn"/> to <heartbeat>)',
    ],
  },
  {
    title: 'a second ring that not all nodes have',
    from: '<address link="sn" ip="fd00:0::1"/>',
    to: '<address link="sn" ip="fd00:0::1"/><altname name="n1-sn"/>',
    expected: [
      '12:42: warning: <altname> is ignored: it applies only if no <link> is declared and every node has one with an IP address (use a second <link name="..." addresses="NODE=IP NODE=IP"/> in <heartbeat> instead)',
    ],
  },
  {
    title: 'unfencing without a device',
    from: '<fence><method name="ipmi"><device name="bmc2"/>',
    to: '<unfence/><fence><method name="ipmi"><device name="bmc2"/>',
    expected: ['9:7: warning: <unfence> of node "n2" has no device (add <device name="..."/>, or remove it)'],
  },
  {
    title: 'unfencing with action off',
    from: '<fence><method name="ipmi"><device name="bmc2"/>',
    to: '<unfence><device name="bmc2" action="off"/></unfence><fence><method name="ipmi"><device name="bmc2"/>',
    expected: [
      '9:44: error: device "bmc2" of node "n2": action must be on, not "off" (<unfence> restores the access that fencing removed)',
    ],
  },
  {
    title: 'unfencing with an unknown device',
    from: '<fence><method name="ipmi"><device name="bmc2"/>',
    to: '<unfence><device name="san"/></unfence><fence><method name="ipmi"><device name="bmc2"/>',
    expected: [
      '9:30: error: device "san" of node "n2": unknown fencedevice "san" (allowed: bmc1, bmc2, pdu)',
    ],
  },
];

describe('messages about nodes', () => {
  it.each(CASES)('$title', ({ from, to, expected }) => {
    expect(broken(from, to)).toEqual(expected.map((line) => `cluster.xml:${line}`));
  });
});
