/** Builds small CIBs, and imports them with the addresses and BMCs that an administrator would supply. */
import { importPacemaker } from '#src/admin/import/pacemaker/import.ts';

export function pairs(tag: string, id: string, values: Readonly<Record<string, string>>): string {
  const all = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<${tag} id="${id}-${tag}">${all.join('')}</${tag}>`;
}

/** `agent` is written as in pcs, for example `ocf:heartbeat:IPaddr2` or `systemd:nginx`. */
export function primitive(id: string, agent = 'ocf:heartbeat:Dummy', parameters = {}, inner = ''): string {
  const [type, ...rest] = agent.split(':').toReversed();
  const provider = rest.length === 2 ? ` provider="${rest[0]}"` : '';
  return `<primitive id="${id}" class="${rest.at(-1)}"${provider} type="${type}">${pairs('instance_attributes', id, parameters)}${inner}</primitive>\n`;
}

export function cib(resources: string, constraints = '', more = '', nodes = ['alpha', 'beta']): string {
  const list = nodes.map((name, index) => `<node id="${index + 1}" uname="${name}"/>`);
  return `<cib validate-with="pacemaker-3.9"><configuration>
<nodes>${list.join('')}</nodes>
<resources>${resources}</resources>
<constraints>${constraints}</constraints>${more}
</configuration></cib>`;
}

export function importCib(text: string, options = {}, corosync?: string) {
  const nodes = [...text.matchAll(/<node\s(?![^>]*type="remote")[^>]*uname="([^"]*)"/g)].map(
    ([, name]) => name ?? '',
  );
  return importPacemaker(
    {
      cib: { file: 'cib.xml', text },
      corosync: corosync === undefined ? undefined : { file: 'corosync.conf', text: corosync },
      readFile: async () => undefined,
    },
    {
      name: undefined,
      addresses: nodes.map((node, index) => ({ node, link: undefined, ip: `10.99.0.${index + 1}` })),
      bmcs: nodes.map((node, index) => ({
        node,
        address: `10.99.1.${index + 1}`,
        user: 'admin',
        password: 'secret',
      })),
      witness: undefined,
      watchdog: false,
      noFencing: false,
      isTrial: false,
      directory: '/etc/picket',
      ...options,
    },
  );
}
