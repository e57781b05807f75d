/** How fence_ipmi handles ipmitool, including an ipmitool that misbehaves. */
import { readFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { callAgent } from '#src/fencing/agents/calls.ts';
import { type AgentDirectory, agentDirectory } from '#test/fencing/support/agents.ts';
import { device, realPorts } from '#test/fencing/support/world.ts';

let agents: AgentDirectory;
beforeAll(async () => {
  agents = await agentDirectory();
});
afterAll(() => agents.remove());

const SECRET = 'geh31m! $(x)';
const bmc = (program: string, more: Readonly<Record<string, string>> = {}, timeout = 20_000) =>
  device({
    agent: 'fence_ipmi',
    timeout,
    attributes: { ip: '10.0.0.5', username: 'admin', password: SECRET, ipmitool_path: program, ...more },
  });

test('neither the password nor the key appears in a command line, a log or a result', async () => {
  const spy = await agents.script(
    'spy',
    `cat >'${agents.path}/stdin'; tr '\\0' '\\n' </proc/$$/cmdline >'${agents.path}/argv'; env >'${agents.path}/env'
     echo "login with $IPMI_PASSWORD and $IPMI_KGKEY failed" >&2; exit 1`,
  );
  const ports = realPorts();
  const answer = await callAgent(
    ports,
    bmc(spy, { hexadecimal_kg: '6b672d7365637265740000' }),
    'off',
    'node2',
  );
  expect(answer).toMatchObject({
    failure: 'refused',
    reason: 'ipmitool could not use the BMC 10.0.0.5: login with *** and *** failed',
  });
  const environment = await agents.read('env');
  expect(environment).toContain(`IPMI_PASSWORD=${SECRET}`);
  expect(environment).toContain('IPMI_KGKEY=kg-secret');
  const argv = await agents.read('argv');
  expect(argv).toContain('-H\n10.0.0.5');
  const elsewhere = argv + (await agents.read('stdin')) + ports.log.lines.join('\n') + JSON.stringify(answer);
  expect(elsewhere).not.toContain(SECRET);
  expect(elsewhere).not.toContain('kg-secret');
  expect(elsewhere).not.toContain('6b672d736563726574');
});

test('an ipmitool that hangs is killed at the deadline, including children that ignore SIGTERM', async () => {
  const hang = await agents.script(
    'hang',
    `trap '' TERM; (trap '' TERM; exec sleep 600) & echo $! >'${agents.path}/child'; wait; sleep 600`,
  );
  const ports = { ...realPorts(), agentStarted: () => agents.blockUntilWritten('child') };
  const answer = await callAgent(ports, bmc(hang, {}, 300), 'off', 'node2');
  expect(answer).toMatchObject({
    failure: 'timeout',
    reason: expect.stringMatching(/^no answer from 10\.0\.0\.5 \(UDP 623\) within \d+ ms/),
  });
  const child = Number(await agents.read('child'));
  expect(child).toBeGreaterThan(0);
  // The child is either gone or a zombie that its new parent has not reaped yet.
  expect(await readFile(`/proc/${child}/stat`, 'utf8').catch(() => 'gone')).toMatch(/^gone$|\) [ZX] /);
});

test('canceling a call kills ipmitool', async () => {
  const slow = await agents.script('slow', 'sleep 600');
  const cancel = new AbortController();
  const ports = { ...realPorts(), agentStarted: () => cancel.abort() };
  expect(await callAgent(ports, bmc(slow), 'off', 'node2', cancel.signal)).toMatchObject({
    failure: 'cancelled',
  });
});

test('a missing ipmitool is reported with its package', async () => {
  const answer = await callAgent(realPorts(), bmc(`${agents.path}/none`), 'status', 'node2');
  expect(answer).toMatchObject({
    failure: 'missing',
    reason: expect.stringMatching(/cannot run \S*none: .*is the ipmitool package installed\?/),
  });
});

test('an ipmitool without a shell is run once per command', async () => {
  const plain = await agents.script(
    'plain',
    `for word; do last=$word; done; echo "$last" >>'${agents.path}/asked'
     case $last in
       shell) echo 'Compiled without readline, shell is disabled.' >&2; exit 1 ;;
       off) echo 'Chassis Power Control: Down/Off' ;;
     esac`,
  );
  const ports = realPorts();
  expect(await callAgent(ports, bmc(plain), 'off', 'node2')).toMatchObject({ kind: 'ok', readOff: false });
  expect(await callAgent(ports, bmc(plain), 'off', 'node2')).toMatchObject({ kind: 'ok', readOff: false });
  expect((await agents.read('asked')).split('\n')).toEqual(['shell', 'off', 'off']);
});

test('the last working cipher suite is tried first, and a configured suite is the only one tried', async () => {
  const old = await agents.script(
    'old',
    `while [ "$1" != -C ]; do shift; done; echo "$2" >>'${agents.path}/suites'
     [ "$2" = 17 ] && { echo 'Error in open session response message : no cipher suite match with proposed security algorithms' >&2; exit 1; }
     echo 'Chassis Power is on'`,
  );
  const ports = realPorts();
  for (let call = 0; call < 2; call += 1)
    expect(await callAgent(ports, bmc(old), 'status', 'node2')).toMatchObject({ kind: 'power', on: true });
  const configured = bmc(old, { cipher: '17' });
  expect(await callAgent(ports, configured, 'status', 'node2')).toMatchObject({ failure: 'refused' });
  expect((await agents.read('suites')).split('\n')).toEqual(['17', '3', '3', '17']);
});

test('a BMC must report IPMI 1.5 twice, because one that recovers during a call can appear to lack IPMI 2.0', async () => {
  const old = `echo 'This BMC does not support IPMI v2 / RMCP+' >&2; exit 1`;
  const back = await agents.script(
    'back',
    `[ -e '${agents.path}/back-asked' ] && { echo 'Chassis Power is on'; exit; }; : >'${agents.path}/back-asked'; ${old}`,
  );
  expect(await callAgent(realPorts(), bmc(back), 'status', 'node2')).toMatchObject({
    kind: 'power',
    on: true,
  });
  expect(await callAgent(realPorts(), bmc(await agents.script('old', old)), 'status', 'node2')).toMatchObject(
    {
      failure: 'refused',
      reason: 'the BMC 10.0.0.5 only supports IPMI 1.5; set lanplus="0"',
    },
  );
});
