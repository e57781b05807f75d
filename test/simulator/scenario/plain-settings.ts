/**
 * Scenarios cover one mechanism each, so their clusters use an optional mechanism only if they ask for it. The reference pair,
 * its sequences and some random clusters run with the real defaults.
 */

/** A cluster with this comment gets no plain settings. */
export const REAL_DEFAULTS = '<!-- real defaults -->';

type Settings = Readonly<Record<string, Readonly<Record<string, string>>>>;

const PLAIN: Settings = {
  heartbeat: { keepalive: '1s', fast_failover: 'no' },
  witness: { optional: 'no' },
  watchdog: { timeout: '10s' },
  rm: {
    overcommit: 'unlimited',
    on_network_loss: 'warn',
    network_probes: 'no',
    trial_interval: 'never',
    verify_interval: 'never',
  },
};

/** Adds these attributes to each element of the text that does not have them. */
export function withSettings(xml: string, settings: Settings): string {
  return xml.replace(/<(\w+)(\s[^<>]*?)?(\/?>)/g, (_tag, name: string, given = '', end: string) => {
    const added = Object.entries(settings[name] ?? {})
      .filter(([attribute]) => !new RegExp(`\\s${attribute}=`).test(given))
      .map(([attribute, value]) => ` ${attribute}="${value}"`);
    return `<${name}${given}${added.join('')}${end}`;
  });
}

export function withPlainSettings(xml: string): string {
  if (xml.includes(REAL_DEFAULTS)) return xml;
  const complete = ['fence_daemon', 'rm'].reduce(
    (text, name) =>
      new RegExp(`<${name}\\b`).test(text) ? text : text.replace('</cluster>', `<${name}/>$&`),
    xml,
  );
  // Fast failover relies on recent checks of the fence devices.
  const checks = /fast_failover="(yes|1)"/.test(xml)
    ? {}
    : { fence_daemon: { fence_check_interval: '5min' } };
  return withSettings(complete, { ...PLAIN, ...checks });
}
