/** Filters and sorts the table of services. */
import type { ServiceView } from '#src/views/web/model.ts';
import type { Filters } from '../router.tsx';

/** The most urgent group comes first. */
export const SERVICE_GROUPS = [
  { key: 'down', tone: 'bad', label: 'Down' },
  { key: 'unknown', tone: 'bad', label: 'In an unknown state' },
  { key: 'attention', tone: 'careful', label: 'Busy or degraded' },
  { key: 'yielded', tone: 'careful', label: 'Yielded' },
  { key: 'running', tone: 'good', label: 'Running' },
  { key: 'inactive', tone: 'dim', label: 'Inactive' },
] as const;

export function groupOf({ unknown, yielded, tone }: ServiceView): string | undefined {
  if (yielded) return 'yielded';
  return unknown ? 'unknown' : SERVICE_GROUPS.find((group) => group.tone === tone)?.key;
}

const collator = new Intl.Collator('en', { numeric: true });
const urgencyOf = (tone: string | undefined): number =>
  SERVICE_GROUPS.findIndex((group) => group.tone === tone);

type Compare = (a: ServiceView, b: ServiceView) => number;
const byName: Compare = (a, b) => collator.compare(a.name, b.name);

const COLUMNS: readonly { readonly key: string; readonly label: string; readonly compare: Compare }[] = [
  { key: 'name', label: 'Name', compare: byName },
  { key: 'state', label: 'State', compare: (a, b) => urgencyOf(a.tone) - urgencyOf(b.tone) },
  { key: 'node', label: 'Node', compare: (a, b) => collator.compare(a.node, b.node) },
  {
    key: 'address',
    label: 'Address',
    compare: (a, b) => collator.compare(a.addresses[0] ?? '', b.addresses[0] ?? ''),
  },
  { key: 'memory', label: 'Memory', compare: (a, b) => a.memory.mib - b.memory.mib },
  { key: 'disks', label: 'Disks', compare: (a, b) => urgencyOf(a.disks?.tone) - urgencyOf(b.disks?.tone) },
  { key: 'backup', label: 'Backup', compare: (a, b) => (b.backup?.at ?? -1) - (a.backup?.at ?? -1) },
  { key: 'since', label: 'Since', compare: (a, b) => b.since.at - a.since.at },
];

/** Omits the optional columns in which no service has a value. */
export function columnsOf(services: readonly ServiceView[]): typeof COLUMNS {
  const isUsed: Readonly<Record<string, boolean>> = {
    address: services.some(({ addresses }) => addresses.length > 0),
    memory: services.some(({ memory }) => memory.text !== ''),
    disks: services.some(({ disks }) => disks !== undefined),
    backup: services.some(({ backup }) => backup !== undefined),
  };
  return COLUMNS.filter(({ key }) => isUsed[key] ?? true);
}

/** As on the command line, a name without a prefix refers to a guest if no service has that name. */
export function serviceId(name: string, services: readonly ServiceView[]): string {
  return [name, `service:${name}`, `vm:${name}`].find((id) => services.some((one) => one.id === id)) ?? name;
}

export const DEFAULT_SORT = 'state';

/** `sort` names a column, with a leading minus for descending order. */
export function listServices(services: readonly ServiceView[], filters: Filters): readonly ServiceView[] {
  const { q = '', state, node, sort = DEFAULT_SORT } = filters;
  const words = q.toLowerCase().split(/\s+/);
  const group = SERVICE_GROUPS.find(({ key }) => key === state)?.key;
  const compare = COLUMNS.find(({ key }) => key === sort.replace(/^-/, ''))?.compare ?? byName;
  const direction = sort.startsWith('-') ? -1 : 1;
  return services
    .filter(
      (service) =>
        (group === undefined || group === groupOf(service)) && (node ?? service.node) === service.node,
    )
    .filter((service) => {
      const text = [service.id, service.kind, service.state, service.node, ...service.addresses]
        .join(' ')
        .toLowerCase();
      return words.every((word) => text.includes(word));
    })
    .sort((a, b) => direction * compare(a, b) || byName(a, b));
}
