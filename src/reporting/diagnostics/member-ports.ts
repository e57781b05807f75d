/** Directs the test of the TCP ports between the current members. */
import type { PortReport } from '#src/api/types/doctor.ts';
import type { Address } from '#src/base/ports.ts';
import type { PortReply, PortRequest } from '#src/cluster/base/call-schemas.ts';
import { testPorts } from '#src/reporting/links/port-tests.ts';
import type { PartContext } from '../part.ts';

/** `only` limits the test to those ports. It then opens no listener, which could make the start of a service fail. */
export async function testMemberPorts(
  deps: PartContext,
  only?: readonly Address[],
): Promise<PortReport | undefined> {
  const members = deps.state.view?.members ?? [];
  if (deps.ports.probes === undefined || members.length < 2) return undefined;
  const byName = new Map(members.map((member) => [deps.nodeName(member.id), member.id]));
  async function askMember(name: string, request: PortRequest): Promise<PortReply | undefined> {
    if (only !== undefined && request.step !== 'list') {
      if (
        request.step !== 'connect' ||
        !only.some(({ host, port }) => host === request.at.host && port === request.at.port)
      )
        return {};
    }
    const reply = await deps.rpc().ask(byName.get(name) ?? deps.self, 'ports', request);
    return reply instanceof Error ? undefined : reply;
  }
  const isMigrating = deps.status().services.some(({ state }) => state === 'migrating');
  return testPorts([...byName.keys()], askMember, isMigrating);
}
