/** The fence methods that `picket init` and `picket node add` derive from the options, the dialog and fake devices. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { isProblem, readOutlets } from '#src/admin/setup/answers.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { type ClusterAnswers, clusterText } from '#src/admin/setup/cluster-text.ts';
import { readDeviceOption } from '#src/admin/setup/device-options.ts';
import { addNode } from '#src/admin/setup/edit-nodes.ts';
import { powerLossLines, withoutSecrets } from '#src/admin/setup/fencing-summary.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { parseWatchdogs } from '#src/admin/setup/inventory.ts';
import { passwordFiles } from '#src/admin/setup/node-fencing.ts';
import { answerProbe } from '#src/admin/setup/probe.ts';
import { gatherAnswers } from '#src/apps/cli/setup/gather.ts';
import { gatherFencing } from '#src/apps/cli/setup/gather-fencing.ts';
import type { InitOptions } from '#src/apps/cli/setup/options.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';
import type { Shell } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { inventory } from '#test/setup/hosts.ts';
import { dialog } from './dialog.ts';
import { type FakeDevices, fakeDevices, fingerprintOf } from './fake-devices.ts';

const [IPMI, REDFISH] = ['fence_ipmi', 'fence_redfish_builtin'] as const;
const BOTH = { responding: [IPMI, REDFISH] };
const FINGERPRINT = fingerprintOf('10.9.0.1');
const OPTIONS: InitOptions = {
  bmcUser: ['admin'],
  bmcPasswordFile: ['/root/good'],
  name: 'c',
  ping: false,
  alertMail: ['root'],
  yes: true,
};
const PDU: InitOptions = {
  pdu: ['n1=10.9.1.1:1,10.9.1.2:1', 'n2=10.9.1.1:2', 'n2=10.9.1.2:2'],
  pduPasswordFile: '/root/good',
};

const BMC = { ip: '10.9.0.1', user: 'admin', password: 'good', methods: [] };
const MANUAL_WITNESS = { address: '10.0.0.9', why: 'no SSH', remedy: '' };

function host(number: number, shell?: Shell): SetupHost {
  const name = `n${number}`;
  const found = { bmc: `10.9.0.${number}`, hasWatchdog: true, picket: 'installed' } as const;
  const reach = number === 1 ? undefined : name;
  return { name, ips: [], reach, shell, inventory: inventory(name, [`eth0 10.0.0.${number}/24`], found) };
}

interface Outcome {
  readonly text: string;
  readonly config: ClusterConfig;
  readonly files: readonly string[];
}

async function init(options: InitOptions, devices: FakeDevices, peer?: Shell): Promise<Outcome> {
  const open = (): Shell => expect.unreachable();
  const gather = (before?: ClusterAnswers): Promise<ClusterAnswers> =>
    gatherAnswers(
      { ...OPTIONS, ...options },
      [host(1), host(2, peer)],
      { ...devices, open },
      options.witness === undefined ? undefined : MANUAL_WITNESS,
      before,
    );
  // With a dialog, the user chooses to change the proposal.
  const answers = await gather(devices.asker && (await gather()));
  const text = clusterText(answers);
  return { text, config: good(text), files: passwordFiles(answers.nodes).map(({ path }) => path) };
}

/** Each method of the node as `name:agent,agent`. */
function methods({ config }: Pick<Outcome, 'config'>, node = 0): readonly string[] | undefined {
  return config.nodes[node]?.fence.map(
    ({ name, devices }) => `${name}:${devices.map(({ agent }) => agent).join()}`,
  );
}

function attributes({ config }: Outcome, node: number, method: number): object | undefined {
  return config.nodes[node]?.fence[method]?.devices[0]?.attributes;
}

describe('protocol detection', () => {
  test('both protocols become two methods that share a password file, and the fingerprint is shown', async () => {
    const devices = fakeDevices(BOTH);
    const found = await init({}, devices);
    expect(methods(found)).toEqual([`bmc:${IPMI}`, `redfish:${REDFISH}`]);
    expect(attributes(found, 0, 1)).toEqual({ ...attributes(found, 0, 0), ssl_fingerprint: FINGERPRINT });
    expect(found.files).toEqual(['/etc/picket/fence-bmc-n1.passwd', '/etc/picket/fence-bmc-n2.passwd']);
    expect(devices.notes).toContain("n1's BMC (10.9.0.1) responds to Redfish: Acme  BMC");
    expect(devices.notes.join('\n')).toContain(`(trusted on first use): ${FINGERPRINT}`);
  });

  test('a protocol that rejects the login is not written', async () => {
    expect(methods(await init({}, fakeDevices({ ...BOTH, rejecting: [IPMI] })))).toEqual([`bmc:${REDFISH}`]);
  });

  test('a rejected login is tried once per protocol, and is configured with a warning', async () => {
    const devices = fakeDevices({ ...BOTH, passwords: [] });
    expect(methods(await init({}, devices))).toEqual([`bmc:${IPMI}`]);
    expect(devices.logins.map(({ agent }) => agent)).toEqual([IPMI, REDFISH, IPMI, REDFISH]);
    expect(devices.notes.join('\n')).toMatch(/Warning: cannot fence n2 .*\n.*fence-bmc-n2\.passwd/);
    const found = await init({}, fakeDevices({ responding: [REDFISH], passwords: [] }));
    expect(attributes(found, 0, 0)).toMatchObject({ ssl_fingerprint: FINGERPRINT });
  });

  test('no password is sent while an option is missing', async () => {
    const devices = fakeDevices(BOTH);
    await expect(init({ yes: false }, devices)).rejects.toThrow('Missing options: --yes');
    expect(devices.logins).toEqual([]);
  });

  test('a silent BMC gets fence_ipmi, unless Redfish was requested without a fingerprint', async () => {
    const devices = fakeDevices({ responding: [] });
    expect(methods(await init({}, devices))).toEqual([`bmc:${IPMI}`]);
    expect(devices.notes[0]).toContain('responds to neither IPMI nor Redfish');
    await expect(init({ bmcAgent: [REDFISH] }, devices)).rejects.toThrow('cannot fence n1');
    const pinned = await init(
      { bmcAgent: [REDFISH], bmcOption: [`ssl_fingerprint=${FINGERPRINT}`] },
      devices,
    );
    expect(methods(pinned)).toEqual([`bmc:${REDFISH}`]);
  });

  test('a BMC that its own host cannot reach is detected and tested from the peer', async () => {
    const fromPeer = fakeDevices({ responding: [REDFISH] });
    const run: Shell['run'] = async (script) => ({
      code: 0,
      stdout: (await answerProbe(fromPeer.probe, script.split('\n').at(-2) ?? '')) ?? '',
    });
    const found = await init({}, fakeDevices({ responding: [] }), { run, close: () => {} });
    expect(attributes(found, 0, 0)).toMatchObject({ ssl_fingerprint: FINGERPRINT });
    expect(fromPeer.logins).toHaveLength(1);
  });

  test('a peer with an older Picket leaves the detection to this host', async () => {
    const peer = { run: async () => ({ code: 2, stdout: '' }), close: () => {} };
    expect(methods(await init({}, fakeDevices({ responding: [REDFISH] }), peer))).toEqual([`bmc:${REDFISH}`]);
  });

  test('a specified fingerprint must match before any password is sent', async () => {
    const devices = fakeDevices(BOTH);
    const lower = FINGERPRINT.toLowerCase().replaceAll(':', '');
    await expect(init({ bmcOption: [`ssl_fingerprint=${lower}`] }, devices)).rejects.toThrow(
      `n2's BMC (10.9.0.2) has the SHA-256 fingerprint ${fingerprintOf('10.9.0.2')}`,
    );
    expect(devices.logins).toEqual([]);
    const found = await init(
      { bmcOption: [`n1:ssl_fingerprint=${lower}`, 'n2:ssl_ca_file=/etc/ca.pem'] },
      devices,
    );
    expect(attributes(found, 0, 1)).toMatchObject({ ssl_fingerprint: FINGERPRINT });
    expect(attributes(found, 1, 1)).not.toHaveProperty('ssl_fingerprint');
  });

  test('a specified agent is the only method, and an unsuitable one names the remedy', async () => {
    const found = await init({ bmcAgent: [REDFISH, 'n2=fence_redfish'] }, fakeDevices(BOTH));
    expect([methods(found), methods(found, 1)]).toEqual([[`bmc:${REDFISH}`], ['bmc:fence_redfish']]);
    expect(attributes(found, 0, 0)).toHaveProperty('ssl_fingerprint');
    expect(attributes(found, 1, 0)).not.toHaveProperty('ssl_fingerprint');
    for (const agent of ['fence_ilo5', 'fence_redfish']) {
      const devices = fakeDevices({ responding: [REDFISH], rejecting: [agent] });
      expect(methods(await init({ bmcAgent: [agent] }, devices))).toEqual([`bmc:${agent}`]);
      expect(devices.notes.join('\n')).toContain(`--bmc-agent ${REDFISH}`);
    }
  });

  test('a dialog offers to replace an agent whose protocol is disabled', async () => {
    const asker = dialog(
      [`Use ${REDFISH} instead`, ''],
      ['Trust', ''],
      [`Use ${REDFISH} instead`, 'n'],
      ['Keep', 'y'],
      ['Fence method for a power loss', ''],
    );
    const devices = fakeDevices({ responding: [REDFISH], rejecting: ['fence_ilo5'] }, asker);
    const found = await init({ yes: false, bmcAgent: ['fence_ilo5'] }, devices);
    expect([methods(found), methods(found, 1)]).toEqual([[`bmc:${REDFISH}`], ['bmc:fence_ilo5']]);
    expect(asker.left()).toEqual([]);
  });

  test('a dialog does not ask for the same certificate again after a wrong password', async () => {
    const asker = dialog(
      ['Trust', ''],
      ['Keep', ''],
      ['Address of n1', ''],
      ['user', ''],
      ['password', 'good'],
      ['Trust', ''],
      ['Fence method for a power loss', ''],
    );
    const bmcPasswordFile = ['/root/good', 'n1=/root/bad'];
    const found = await init({ yes: false, bmcPasswordFile }, fakeDevices({ responding: [REDFISH] }, asker));
    expect(attributes(found, 0, 0)).toMatchObject({ ssl_fingerprint: FINGERPRINT });
    expect(asker.left()).toEqual([]);
  });

  test('in a dialog, a declined certificate gets no password, and both methods are the default', async () => {
    const asker = dialog(['Trust', 'n'], ['Trust', ''], ['Fence method for a power loss', '']);
    const devices = fakeDevices(BOTH, asker);
    const found = await init({ yes: false }, devices);
    expect([methods(found), methods(found, 1)]).toEqual([
      [`bmc:${IPMI}`],
      [`bmc:${IPMI}`, `redfish:${REDFISH}`],
    ]);
    expect(devices.logins.map(({ agent }) => agent)).toEqual([IPMI, IPMI, REDFISH]);
    expect(asker.left()).toEqual([]);
  });
});

describe('--bmc-option', () => {
  test('an attribute goes to each method that supports it, and the most specific option applies', async () => {
    const bmcOption = [
      'n2:power_wait=9',
      'power_wait=5',
      'cipher=3',
      'redfish.ipport=8443',
      'hexadecimal_kg=@/root/c0ffee',
    ];
    const found = await init({ bmcOption }, fakeDevices(BOTH));
    expect(attributes(found, 0, 0)).toMatchObject({ power_wait: '5', cipher: '3', hexadecimal_kg: 'c0ffee' });
    expect(attributes(found, 0, 0)).not.toHaveProperty('ipport');
    expect(attributes(found, 1, 1)).toMatchObject({ power_wait: '9', ipport: '8443' });
    expect(attributes(found, 1, 1)).not.toHaveProperty('cipher');
    expect(withoutSecrets(found.text)).toBe(found.text.replaceAll('c0ffee', '***'));
  });

  test.each([
    ['cipher', 'expected [NODE:]NAME=VALUE'],
    ['n3:cipher=3', 'unknown node n3'],
    ['n1=cipher=3', 'write n1:NAME=VALUE'],
    ['ilo.cipher=3', 'unknown protocol ilo'],
    ['chiper=3', 'did you mean "cipher"?'],
    ['redfish.cipher=3', `not supported by ${REDFISH}`],
    ['privlvl=root', 'privlvl must be'],
    ['cipher=3\n', 'control character'],
    ['ipport=8443', 'Use ipmi.ipport or redfish.ipport'],
    ['ipmi.ipport=70000', 'from 1 to 65535'],
    ['ipaddr=10.0.0.9', 'Use --bmc'],
    ['password=s3cret', 'Use --bmc-password-file'],
    ['hexadecimal_kg=s3cret', 'hexadecimal_kg=@FILE'],
  ])('%j is refused', async (option, message) => {
    const error: unknown = await init({ bmcOption: [option] }, fakeDevices(BOTH)).catch(
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ exitCode: 2, message: expect.stringContaining(message) });
    expect(String(error)).not.toContain('s3cret');
  });

  test('any text yields a problem, or a name and value that are safe to write', async () => {
    const text = fc.string({ unit: fc.constantFrom('n1', 'a', 'ipmi', '10.0.0.1', '7', ...':.=,[]@ \n"') });
    await fc.assert(
      fc.property(text, (given) => {
        const option = readDeviceOption(given, 'bmc', ['n1']);
        if (!isProblem(option)) expect(`${option.name}=${option.value}`).toMatch(/^[a-z]\w*=.+$/);
        const outlets = readOutlets(given);
        if (!isProblem(outlets)) for (const { plug } of outlets) expect(plug).toMatch(/^[\w.-]+$/);
      }),
    );
  });
});

describe('a power loss', () => {
  test('is not survived with BMCs only, which the summary reports with its remedies', async () => {
    const { config } = await init({}, fakeDevices(BOTH));
    expect(powerLossLines(config, ['n1', 'n2']).join('\n')).toMatch(/stay down.*picket witness add.*--pdu/s);
  });

  test('two PDUs form one method with an outlet for each power supply', async () => {
    const found = await init(PDU, fakeDevices({}));
    expect(methods(found, 1)).toEqual([`bmc:${IPMI}`, 'pdu:fence_apc_snmp,fence_apc_snmp']);
    expect(attributes(found, 1, 1)).toEqual({ ip: '10.9.1.1', plug: '2', community: 'good' });
    expect(withoutSecrets(found.text)).not.toContain('good');
    expect(powerLossLines(found.config, ['n1'])).toEqual([expect.stringContaining('its services fail over')]);
  });

  test('a PDU password is not written to cluster.xml', async () => {
    const found = await init(
      { ...PDU, pduAgent: 'fence_apc', pduUser: 'apc', pduOption: ['ssh=1'] },
      fakeDevices({}),
    );
    expect(found.text).not.toContain('good');
    expect(attributes(found, 0, 1)).toMatchObject({
      username: 'apc',
      ssh: '1',
      password_script: `/bin/cat ${found.files[2]}`,
    });
  });

  test.each<[InitOptions, string]>([
    [{ ...PDU, pdu: ['n1=10.9.1.1:1', 'n2=10.9.1.1:01'] }, 'outlet 1 of 10.9.1.1 already powers n1'],
    [{ ...PDU, pdu: ['n1=10.9.1.1:1,10.9.1.1:1'] }, 'is listed twice'],
    [{ ...PDU, pdu: ['n1=10.9.1.1'] }, "is not a PDU's address and outlet"],
    [{ ...PDU, pdu: ['n1=10.9.1.1:8'] }, 'cannot fence through the PDU'],
    [{ ...PDU, pduPasswordFile: '/root/bad' }, 'cannot fence through the PDU'],
    [{ ...PDU, pduOption: ['community=x'] }, 'Use --pdu-password-file'],
    [{ pdu: ['n1=10.9.1.1:1'] }, 'Missing options: --pdu-password-file FILE'],
    [{ pduUser: 'apc' }, 'require --pdu'],
    [{ watchdogFallback: true }, 'also needs a --witness'],
  ])('%j is refused', async (options, message) => {
    await expect(init(options, fakeDevices({ off: '8' }))).rejects.toThrow(message);
  });

  test('only --watchdog-fallback puts the watchdog behind a BMC', async () => {
    const witness = '10.0.0.9';
    expect(methods(await init({ watchdog: true, witness }, fakeDevices({})))).toEqual([`bmc:${IPMI}`]);
    const found = await init({ watchdogFallback: true, witness }, fakeDevices({}));
    expect(methods(found)).toEqual([`bmc:${IPMI}`, 'self:']);
    expect(powerLossLines(found.config, ['n1'])).toEqual([expect.stringContaining('"self" fences it')]);
  });

  test("self-fencing is refused for a host whose only watchdog is its BMC's", async () => {
    const watchdogs = parseWatchdogs((part) => (part === 'local-bmc' ? ['yes'] : []));
    const shell = {
      run: async () => ({ code: 0, stdout: 'exists=/dev/watchdog\nisBmc=yes\n', stderr: '' }),
    } as unknown as Shell;
    const gather = (options: InitOptions, bmc: string | undefined, asker?: Asker) => {
      const found = inventory('n2', ['eth0 10.0.0.2/24'], { bmc, hasWatchdog: true, watchdogs });
      const hosts = [host(1), { ...host(2, shell), inventory: found }];
      const bmcs = ['n1', 'n2'].map((name) => ({ name, ips: [], outlets: [], self: false, bmc: BMC }));
      const surroundings = { witness: MANUAL_WITNESS, before: asker && bmcs };
      return gatherFencing({ ...OPTIONS, ...options }, hosts, surroundings, fakeDevices({}, asker), []);
    };
    const refusal = /n2: .*cannot be used with ipmi_watchdog.*Replace ipmi_watchdog/;
    await expect(gather({ watchdogFallback: true }, '10.9.0.2')).rejects.toThrow(refusal);
    await expect(gather({ watchdog: true }, undefined)).rejects.toThrow(refusal);
    expect((await gather({ watchdog: true }, '10.9.0.2')).of('n2').self).toBe(false);
    const asker = dialog(['Fence method', 'watchdog'], ['Fence method', 'none']);
    expect((await gather({ yes: false }, '10.9.0.2', asker)).watchdog).toBe(false);
    expect(asker.left()).toEqual([]);
  });

  test('the dialog sets up a watchdog only with a witness', async () => {
    const accepted = dialog(['Fence method', 'yes'], ['Fence method', 'watchdog']);
    const found = await init({ yes: false, witness: '10.0.0.9' }, fakeDevices({}, accepted));
    expect(methods(found)).toEqual([`bmc:${IPMI}`, 'self:']);
    const refused = dialog(['Fence method', 'watchdog'], ['Fence method', '']);
    expect(methods(await init({ yes: false }, fakeDevices({}, refused)))).toEqual([`bmc:${IPMI}`]);
    expect(refused.output.join('\n')).toContain('picket witness add');
  });

  test('the dialog sets up a PDU, and asks again after a failed test', async () => {
    const round = (n1: string, n2: string, community: string): readonly (readonly [string, string])[] => [
      ['PDU outlets of n1', n1],
      ['PDU outlets of n2', n2],
      ['fence agent', ''],
      ['user', ''],
      ['PDU SNMP community', community],
    ];
    const asker = dialog(
      ['Fence method', 'pdu'],
      ...round('10.9.1.1:1', '10.9.1.1:2', 'bad'),
      ['Keep', ''],
      ...round('', '', 'good'),
    );
    const found = await init({ yes: false }, fakeDevices({}, asker));
    expect(attributes(found, 1, 1)).toEqual({ ip: '10.9.1.1', plug: '2', community: 'good' });
  });

  test("a new node uses the cluster's PDU without credentials, but not another node's outlet", async () => {
    const { text, config: existing } = await init(PDU, fakeDevices({}));
    const add = (options: InitOptions) =>
      gatherFencing({ ...OPTIONS, ...options }, [host(3)], { existing }, fakeDevices(BOTH), []);
    const edited = addNode(text, existing, {
      name: 'n3',
      ips: ['10.0.0.3'],
      ...(await add({ pdu: ['10.9.1.1:3'] })).of('n3'),
    });
    const config = good(isProblem(edited) ? '' : edited.text);
    expect(methods({ config }, 2)).toEqual([`bmc:${IPMI}`, `redfish:${REDFISH}`, 'pdu:fence_apc_snmp']);
    await expect(add({ pdu: ['10.9.1.1:2'] })).rejects.toThrow('already powers n2');
    await expect(add({ watchdogFallback: true })).rejects.toThrow('cluster.xml has no <watchdog>');
  });
});

test.each([
  ['rejects the password', { passwords: ['other'] }],
  ['does not respond', { silent: '10.9.0.3', rejecting: [IPMI] }],
])('a new node whose BMC %s is refused', async (_, devices) => {
  const { config: existing } = await init({}, fakeDevices(BOTH));
  await expect(gatherFencing(OPTIONS, [host(3)], { existing }, fakeDevices(devices), [])).rejects.toThrow(
    'cannot fence n3 through its BMC (10.9.0.3) with these settings; nothing was changed',
  );
});

test.each([
  { identity: 'iTCO_wdt', options: {}, self: true },
  { identity: 'iTCO_wdt', options: { watchdogFallback: false }, self: false },
  { identity: 'Software Watchdog', options: {}, self: false },
])(
  'a new node with $identity and $options inherits self-fencing: $self',
  async ({ identity, options, self }) => {
    const { config: existing } = await init({ witness: 'w', watchdogFallback: true }, fakeDevices(BOTH));
    const stdout = `exists=/dev/watchdog\nidentity=${identity}\n`;
    const fresh = host(3, { close() {}, run: async () => ({ code: 0, stdout }) });
    const fencing = await gatherFencing(
      { ...OPTIONS, ...options },
      [fresh],
      { existing },
      fakeDevices(BOTH),
      [],
    );
    expect(fencing.of('n3').self).toBe(self);
  },
);
