/** Messages for mistakes in fence methods and devices. */
import { describe, expect, it } from 'vitest';
import { broken, complain, SAMPLE } from './sample.ts';

const CASES = [
  {
    title: 'a node without a fence method',
    from: '<fence><method name="ipmi"><device name="bmc2"/></method></fence>',
    to: '',
    expected: [
      '7:5: error: node "n2" has no fence method (add <fence><method ...>, or set allow_none="yes" on <fence_daemon> and recover manually)',
      '21:5: warning: fencedevice "bmc2" is not used by any node',
    ],
  },
  {
    title: 'an unknown fence device',
    from: '<device name="bmc2"/>',
    to: '<device name="bcm2"/>',
    expected: [
      '9:48: error: device "bcm2" of node "n2": unknown fencedevice "bcm2" (did you mean "bmc2"?)',
      '21:5: warning: fencedevice "bmc2" is not used by any node',
    ],
  },
  {
    title: 'a copied block that would power off the wrong node',
    from: '<device name="bmc2"/>',
    to: '<device name="bmc1"/>',
    expected: [
      '14:29: error: node "n1" is fenced by the same BMC as node "n2" (give each node its own BMC, or the wrong node will be powered off)',
      '21:5: warning: fencedevice "bmc2" is not used by any node',
    ],
  },
  {
    title: 'an action that cannot confirm that a node is off',
    from: 'action="off"',
    to: 'action="status"',
    expected: [
      '14:57: error: device "bmc1" of node "n1": action must be reboot, off or on, not "status" (only these actions can confirm that a node is off)',
    ],
  },
  {
    title: 'a method that only powers on',
    from: 'action="off"',
    to: 'action="on"',
    expected: [
      '14:9: error: fence method "ipmi" of node "n1" never powers off the node (use action="reboot", or put a device with action="off" first)',
    ],
  },
  {
    title: 'a method without a device',
    from: '<device name="bmc2"/>',
    to: '',
    expected: [
      '9:14: error: fence method "ipmi" of node "n2" has no device (add <device name="..."/>)',
      '21:5: warning: fencedevice "bmc2" is not used by any node',
    ],
  },
  {
    title: 'two methods with the same name',
    from: 'method name="pdu"',
    to: 'method name="ipmi"',
    expected: [
      '15:9: error: node "n1": two fence methods are named "ipmi" (rename this one to "ipmi-2"; methods are tried in file order)',
    ],
  },
  {
    title: 'an agent that is not a valid program name',
    from: 'agent="fence_ipmilan" ip="10.0.9.2"',
    to: 'agent="../fence" ip="10.0.9.2"',
    expected: [
      '21:37: error: fencedevice "bmc2": agent "../fence" is not a valid program name (use a program name such as fence_ipmilan, or an absolute path)',
    ],
  },
  {
    title: 'no agent',
    from: 'agent="fence_ipmilan" ip="10.0.9.2"',
    to: 'ip="10.0.9.2"',
    expected: ['21:5: error: fencedevice "bmc2": attribute "agent" is missing'],
  },
  {
    title: 'two fence devices with the same name',
    from: 'name="pdu" agent="/opt/fence_pdu" ip="10.0.9.3" port="9"/>',
    to: 'name="pdu" agent="fence_apc"/><fencedevice name="pdu" agent="fence_wti"/>',
    expected: [
      '22:67: error: fencedevice "pdu": the name is already used by the fencedevice on line 22 (rename this device, here and in <device name="...">)',
    ],
  },
  {
    title: 'an unused fence device',
    from: '<fencedevice name="pdu"',
    to: '<fencedevice name="old" agent="fence_apc"/><fencedevice name="pdu"',
    expected: ['22:5: warning: fencedevice "old" is not used by any node'],
  },
  {
    title: 'a password with a line break, without showing it',
    from: 'username="se&amp;cret"',
    to: 'password="se&#10;cret"',
    expected: [
      '20:76: error: fencedevice "bmc1": the value of password contains a line break',
      '20:76: warning: fencedevice "bmc1": a password is stored in this file (use password_script="/etc/picket/..." to read it from a program)',
    ],
  },
  {
    title: 'a device that only cuts off storage',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="fence_scsi"',
    expected: [
      '11:5: warning: node "n1" has no <unfence> with device "pdu": fence_scsi works only from a node that has registered by unfencing (add <unfence><device name="pdu" .../></unfence>)',
      '22:36: warning: fencedevice "pdu": fence_scsi only cuts off storage access, so the node keeps running and keeps its addresses (add a method that powers off the node)',
    ],
  },
  {
    title: 'a fence agent that waits for an operator',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="fence_manual"',
    expected: [
      '22:36: warning: fencedevice "pdu": fence_manual does not power off a node: it only waits for an operator (if all other methods fail, use picket confirm-down NODE instead)',
    ],
  },
  {
    title: 'a fence agent that needs Pacemaker, with its path',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="/usr/sbin/fence_pcmk"',
    expected: [
      `22:36: warning: fencedevice "pdu": /usr/sbin/fence_pcmk forwards requests to Pacemaker, which does not run here, so fencing would always fail (the devices and services are defined in Pacemaker's configuration; see pcs config or cibadmin --query)`,
    ],
  },
  {
    title: 'the command that asks an operator',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="fence_ack_manual"',
    expected: [
      '22:36: warning: fencedevice "pdu": fence_ack_manual does not power off a node: it only prompts an operator (if all other methods fail, use picket confirm-down NODE instead)',
    ],
  },
  {
    title: 'an agent that assumes an unreachable node is dead',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="fence_crosslink"',
    expected: [
      '22:36: warning: fencedevice "pdu": fence_crosslink does not power off a node: it assumes that an unreachable node is dead, so services could run twice (use the agent for the device that controls the power)',
    ],
  },
  {
    title: 'a switch port that is never enabled again',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="fence_brocade"',
    expected: [
      '11:5: warning: node "n1" has no <unfence> with device "pdu": the node does not regain storage access after it is fenced (add <unfence><device name="pdu" .../></unfence>)',
      '22:36: warning: fencedevice "pdu": fence_brocade only cuts off storage access, so the node keeps running and keeps its addresses (add a method that powers off the node)',
    ],
  },
  {
    title: 'an invalid action under its old attribute name',
    from: 'agent="/opt/fence_pdu"',
    to: 'agent="/opt/fence_pdu" action="OFF" option="status"',
    expected: [
      '22:73: error: fencedevice "pdu": option must be reboot, off or on, not "status" (only these actions can confirm that a node is off)',
    ],
  },
  {
    title: 'a delay that is not a duration',
    from: 'fence_delay="1500ms"',
    to: 'fence_delay="automatic"',
    expected: [
      '24:50: error: <fence_daemon>: fence_delay must be auto or a duration, not "automatic" (use a number with ms, s, min or h, such as "500ms" or "10s"; a number without a unit means seconds)',
    ],
  },
  {
    title: 'a call deadline that is too short',
    from: 'timeout="2min"',
    to: 'timeout="0"',
    expected: [
      '21:75: error: fencedevice "bmc2": timeout must be from 1s to 1h, not "0" (a number without a unit means seconds)',
    ],
  },
  {
    title: 'settings of fenced that Picket does not need',
    from: '<fence_daemon ',
    to: '<fence_daemon override_time="3" post_join_delay="-1" ',
    expected: [
      '24:17: warning: <fence_daemon>: override_time is ignored: use picket confirm-down NODE',
      '24:52: warning: <fence_daemon>: post_join_delay="-1" is ignored, as it was by fenced (to avoid fencing nodes that never joined, use <cman startup_fencing="no"/>)',
    ],
  },
];

describe('messages about fencing', () => {
  it.each(CASES)('$title', ({ from, to, expected }) => {
    expect(broken(from, to)).toEqual(expected.map((line) => `cluster.xml:${line}`));
  });

  it('two nodes cannot share a BMC with the built-in fence_ipmi either', () => {
    const shared = `<fencedevice name="shared" agent="fence_ipmi" ip="10.0.9.9"/></fencedevices>`;
    const twice = SAMPLE.replaceAll(/<device name="bmc\d"[^>]*>/g, '<device name="shared"/>');
    const expected = complain(twice.replace('</fencedevices>', shared));
    expect(expected.join('\n')).toMatch(/error: node "n1" is fenced by the same BMC as node "n2"/);
  });
});
