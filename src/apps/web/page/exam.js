/** `picket doctor` by a click: goes through all nodes, and tells what is wrong and what helps. */
import { ask } from './connection.js';
import { h } from './dom.js';
import { tablePart } from './tables.js';
import { wordsPart } from './words.js';

/** @import { ExamView, WhatIfView } from '../../../views/web/model.ts' */
/** @import { Desk } from './desk.js' */

/** The last answer, or why there is none. @type {ExamView | string | undefined} */
let exam;
let isLooking = false;

/** @param {Desk} desk @param {() => void} show Draws the page again. */
export function examPart(desk, show) {
  const look = async () => {
    isLooking = true;
    show();
    const answered = await ask('/exam', {}).catch(() => undefined);
    exam = answered?.status === 200 ? answered.body : (answered?.body.detail ?? 'picket-web does not answer');
    isLooking = false;
    show();
  };
  return h(
    'section',
    { key: 'exam' },
    h('h2', null, 'Check-up'),
    typeof exam === 'string' && h('p', { class: 'bad' }, exam),
    typeof exam === 'object' && foundPart(exam, desk),
    desk.may()
      ? h(
          'p',
          null,
          h(
            'button',
            { disabled: isLooking, onclick: look },
            isLooking ? 'Looking at all nodes ...' : 'Go through all nodes',
          ),
        )
      : h('p', { class: 'dim' }, 'At a terminal: picket doctor'),
  );
}

/** What every single failure would do. @type {WhatIfView | string | undefined} */
let played;
let isPlaying = false;

/** `picket simulate --all` by a click. @param {Desk} desk @param {() => void} show */
export function whatIfPart(desk, show) {
  const play = async () => {
    isPlaying = true;
    show();
    const answered = await ask('/what-if', {}).catch(() => undefined);
    played =
      answered?.status === 200 ? answered.body : (answered?.body.detail ?? 'picket-web does not answer');
    isPlaying = false;
    show();
  };
  return h(
    'section',
    { key: 'what-if', class: 'wide' },
    h('h2', null, 'What if'),
    typeof played === 'string' && h('p', { class: 'bad' }, played),
    typeof played === 'object' && [h('p', null, played.title), tablePart(played.table, 'Nothing can fail.')],
    desk.may()
      ? h(
          'p',
          null,
          h(
            'button',
            { disabled: isPlaying, onclick: play },
            isPlaying ? 'Playing each failure, up to some minutes ...' : 'Play each failure',
          ),
          ' ',
          h('span', { class: 'dim' }, 'Nothing real is touched.'),
        )
      : h('p', { class: 'dim' }, 'At a terminal: picket simulate --all'),
  );
}

/** How DRBD is on each node, as far as that was looked at. */
export function drbdPart() {
  return typeof exam === 'object' && exam.drbd.rows.length > 0
    ? [h('p', { class: 'dim' }, `DRBD at ${exam.clock}:`), tablePart(exam.drbd, '')]
    : null;
}

/** @param {ExamView} found @param {Desk} desk */
function foundPart({ clock, findings, well }, desk) {
  return [
    h('p', { class: 'dim' }, `${findings.length === 0 ? 'Nothing is wrong' : 'Found'} at ${clock}:`),
    h(
      'ul',
      { class: 'findings' },
      findings.map(({ tone, text, since, commands }) =>
        h(
          'li',
          null,
          h('p', { class: `${tone} dot` }, text, since === '' ? '' : `, since ${since}`),
          h('p', null, wordsPart(commands, desk)),
        ),
      ),
      well.map(({ area, text }) => h('li', { class: 'good dot' }, h('span', null, `${area}: ${text}`))),
    ),
  ];
}
