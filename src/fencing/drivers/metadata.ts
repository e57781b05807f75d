/** Renders the metadata of a built-in driver in the format of the fence agent API. */

export interface Parameter {
  readonly name: string;
  /** The name in old configuration files. */
  readonly old?: string;
  readonly required?: true;
  readonly type: 'string' | 'boolean' | 'integer' | 'select';
  readonly options?: readonly string[];
  readonly fallback?: string;
  readonly text: string;
}

export const LOGIN_PARAMETERS: readonly Parameter[] = [
  { name: 'username', old: 'login', type: 'string', text: 'BMC user name' },
  { name: 'password', old: 'passwd', type: 'string', text: 'BMC password' },
  {
    name: 'password_script',
    old: 'passwd_script',
    type: 'string',
    text: 'Command that prints the password',
  },
];

export const POWER_WAIT: Parameter = {
  name: 'power_wait',
  type: 'string',
  fallback: '0',
  text: 'Seconds to wait after the power-off command before a reading is accepted',
};

export const ALWAYS_IGNORED: readonly Parameter[] = [
  ...ignored('retry_on', 'a failed power-on is always retried'),
  ...ignored('delay', 'fence_delay in fence_daemon controls the fence race'),
];

/** Picket fences with off, status and on, but treats an agent without `reboot` as one that leaves the host running. */
const ACTIONS = ['on', 'off', 'reboot', 'status', 'monitor', 'metadata', 'validate-all'] as const;

export function ignored(name: string, why: string): readonly Parameter[] {
  return [{ name, type: 'string', text: `Ignored: ${why}` }];
}

/** As in fence-agents, an old name gets a second element with the same option, which marks it as an alias. */
function parameter(one: Parameter): readonly string[] {
  const { name, old, required, type, options, fallback, text } = one;
  const preset = fallback === undefined ? '' : ` default="${fallback}"`;
  const choices = (options ?? []).map((option) => `<option value="${option}"/>`).join('');
  const element = (called: string, more: string): string =>
    `  <parameter name="${called}" unique="0" required="${required === true ? 1 : 0}"${more}>
    <getopt mixed="--${name.replaceAll('_', '-')}=[${name}]"/>
    <content type="${type}"${preset}>${choices}</content>
    <shortdesc lang="en">${text}</shortdesc>
  </parameter>`;
  return old === undefined
    ? [element(name, '')]
    : [element(name, ` obsoletes="${old}"`), element(old, ' deprecated="1"')];
}

export function renderMetadata(about: {
  readonly agent: string;
  readonly summary: string;
  readonly description: string;
  readonly parameters: readonly Parameter[];
}): string {
  return `<?xml version="1.0" ?>
<resource-agent name="${about.agent}" shortdesc="${about.summary}">
<longdesc>${about.description}</longdesc>
<parameters>
${about.parameters.flatMap(parameter).join('\n')}
</parameters>
<actions>
${ACTIONS.map((action) => `  <action name="${action}"/>`).join('\n')}
</actions>
</resource-agent>
`;
}
