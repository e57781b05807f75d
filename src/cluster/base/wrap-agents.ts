/** Adds the cluster's checks to agents, which are unaware of them. */
import type { Agent, AgentRegistry } from '#src/config/agent.ts';

/** `wrap` is called once for each agent, and returns it unchanged if the checks do not apply to it. */
export function wrapAgents(agents: AgentRegistry, wrap: (agent: Agent) => Agent): AgentRegistry {
  const wrapped = new Map<Agent, Agent>();
  return {
    types: agents.types,
    find(type) {
      const agent = agents.find(type);
      return agent && wrapped.getOrInsertComputed(agent, wrap);
    },
  };
}
