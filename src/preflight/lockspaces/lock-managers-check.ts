/** Who leads the kernel's lock manager beside Picket, and whether LVM asks it for locks. Pure. */
import { isActive, isEnabled, systemctl, type UnitProperties } from '../unit-states.ts';
import type { Finding, Wanted } from '../wanted.ts';

type States = ReadonlyMap<string, UnitProperties>;

/** In the order in which they are stopped. */
const LEADERS = ['dlm', 'corosync'];
const LVMLOCKD = 'lvmlockd.service';

/** Names of the units that matter. */
export const LOCK_UNITS: readonly string[] = [...LEADERS.map(unitOf), LVMLOCKD];

export function leaderFindings(wanted: Wanted, states: States): readonly Finding[] {
  const found = LEADERS.filter((name) => {
    const state = states.get(unitOf(name));
    return isActive(state) || isEnabled(state);
  });
  if (found.length === 0) return [];
  const why = found.includes('dlm')
    ? "the kernel's lock manager is left to dlm_controld, and Picket can't lead it"
    : 'what stands on it may lead the lock manager, too';
  return [
    {
      wanted,
      message: `this host starts ${found.map(unitOf).join(' and ')}: ${why}`,
      ...systemctl(['disable', ...found], ', then a reboot of each node'),
    },
  ];
}

/** The resource starts lvmlockd itself, if it can be started. */
export function lvmlockdFindings(wanted: Wanted, states: States): readonly Finding[] {
  const state = states.get(LVMLOCKD);
  const load = state?.['LoadState'];
  if (load === 'not-found')
    return [{ wanted, message: 'this host has no lvmlockd', hint: 'apt-get install lvm2-lockd' }];
  if (load !== 'masked') return [];
  return [{ wanted, message: `${LVMLOCKD} is masked on this host`, ...systemctl(['unmask', 'lvmlockd']) }];
}

/** `told`: by `lvmconfig --type full global/use_lvmlockd`. */
export function settingFindings(wanted: Wanted, told: string): readonly Finding[] {
  if (!/^\s*use_lvmlockd=0/m.test(told)) return [];
  return [
    {
      wanted,
      message: 'LVM of this host does not ask lvmlockd for locks (use_lvmlockd is 0)',
      hint: "echo 'global/use_lvmlockd = 1' >> /etc/lvm/lvmlocal.conf",
    },
  ];
}

function unitOf(name: string): string {
  return `${name}.service`;
}
