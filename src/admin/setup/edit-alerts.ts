/** Adds and removes `<alert>` in the text of a cluster.xml. */
import { elementLines, type XmlText } from '#src/admin/import/xml-text.ts';
import { attributeEdit } from '#src/base/xml/attributes.ts';
import { type EditedText, editCluster, insertionAfter, removal } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { targetsOf } from '#src/config/alerts.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Problem } from './answers.ts';

/** The element follows the last `<alert>`, or else the section before `<rm>`, which can be long. */
export function addAlert(text: string, attributes: NonNullable<XmlText['attributes']>): EditedText | Problem {
  return editCluster(text, (body, places) => {
    const sections = places.filter(({ path }) => path.length === 2);
    const last =
      sections.findLast(({ name }) => name === 'alert') ?? sections.findLast(({ name }) => name !== 'rm');
    if (last === undefined) return { problem: '<clusternodes> is missing' };
    return [insertionAfter(body, last, elementLines({ name: 'alert', attributes }))];
  });
}

export function removeAlert(text: string, config: ClusterConfig, name: string): EditedText | Problem {
  return editAlert(text, config, name, (body, place) => [removal(body, place)]);
}

/** An undefined value keeps the attribute. */
export function updateAlert(
  text: string,
  config: ClusterConfig,
  name: string,
  attributes: Readonly<Record<string, string | undefined>>,
): EditedText | Problem {
  return editAlert(text, config, name, (body, place) =>
    Object.entries(attributes).flatMap(
      ([key, value]) => (value !== undefined && attributeEdit(body, place, key, value)) || [],
    ),
  );
}

/** `config` is the parsed `text`. A target without the attribute `name` can only be found by its position. */
function editAlert(
  text: string,
  config: ClusterConfig,
  name: string,
  edits: (body: string, place: ElementPlace) => readonly Edit[],
): EditedText | Problem {
  return editCluster(text, (body, places) => {
    const { alerts = [], pings = [] } = Object.groupBy(
      places.filter(({ path }) => path.length === 2 && path[1] === 'alert'),
      ({ start, inside }) =>
        /\sping\s*=\s*["']\s*[^\s"']/.test(body.slice(start, inside)) ? 'pings' : 'alerts',
    );
    const found = [...alerts, ...pings][targetsOf(config).findIndex((target) => target.name === name)];
    return found === undefined ? { problem: `there is no <alert> named ${name}` } : edits(body, found);
  });
}
