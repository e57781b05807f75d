/** libvirt's replies about CPUs. */
const features = (policy: string, names: string): string =>
  names.replaceAll(/\S+/g, `<feature policy='${policy}' name='$&'/>`);

export const PASSTHROUGH = "<cpu mode='host-passthrough' check='none' migratable='on'/>";

/** The reply to `cpu-baseline --features` for any model. */
export const MODEL = `<cpu><model>Haswell</model>${features('require', 'avx2 popcnt')}</cpu>`;

export function capabilities(required = '', disabled = ''): string {
  const differences = features('require', required) + features('disable', disabled);
  return `<domainCapabilities><cpu><mode name='host-model' supported='yes'><model>Haswell</model>${differences}</mode></cpu></domainCapabilities>`;
}

export function liveXml(elements: string, id = 1): string {
  return `<domain type='kvm' id='${id}'><name>g</name>${elements}</domain>`;
}
