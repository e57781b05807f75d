/** Runs `picket doctor` on request: checks all nodes, and shows the problems and their remedies. */
import { ask } from './connection.js';
import { h } from './dom.js';
import { richTextPart } from './rich-text.js';
import { tablePart } from './tables.js';

/** @import { DoctorView, WhatIfView } from '../../../views/web/model.ts' */
/** @import { CommandSender } from './commands.js' */

/** The latest result, or an error message. @type {DoctorView | string | undefined} */
let doctorView;
let isChecking = false;

/** @param {CommandSender} sender @param {() => void} show Redraws the page. */
export function doctorPart(sender, show) {
  const runChecks = async () => {
    isChecking = true;
    show();
    const answered = await ask('/exam', {}).catch(() => undefined);
    doctorView =
      answered?.status === 200 ? answered.body : (answered?.body.detail ?? 'picket-web is not responding');
    isChecking = false;
    show();
  };
  return h(
    'section',
    { key: 'exam' },
    h('h2', null, 'Health check'),
    typeof doctorView === 'string' && h('p', { class: 'bad' }, doctorView),
    typeof doctorView === 'object' && foundPart(doctorView, sender),
    sender.may()
      ? h(
          'p',
          null,
          h(
            'button',
            { disabled: isChecking, onclick: runChecks },
            isChecking ? 'Checking all nodes ...' : 'Run checks',
          ),
        )
      : h('p', { class: 'dim' }, 'In a terminal, run: picket doctor'),
  );
}

/** The simulated outcome of each single failure. @type {WhatIfView | string | undefined} */
let simulation;
let isSimulating = false;

/** Runs `picket simulate --all` on request. @param {CommandSender} sender @param {() => void} show */
export function whatIfPart(sender, show) {
  const simulate = async () => {
    isSimulating = true;
    show();
    const answered = await ask('/what-if', {}).catch(() => undefined);
    simulation =
      answered?.status === 200 ? answered.body : (answered?.body.detail ?? 'picket-web is not responding');
    isSimulating = false;
    show();
  };
  return h(
    'section',
    { key: 'what-if', class: 'wide' },
    h('h2', null, 'What if'),
    typeof simulation === 'string' && h('p', { class: 'bad' }, simulation),
    typeof simulation === 'object' && [
      h('p', null, simulation.title),
      tablePart(simulation.table, 'No failures to simulate.'),
    ],
    sender.may()
      ? h(
          'p',
          null,
          h(
            'button',
            { disabled: isSimulating, onclick: simulate },
            isSimulating ? 'Simulating failures; this may take a few minutes ...' : 'Simulate failures',
          ),
          ' ',
          h('span', { class: 'dim' }, 'The real cluster is not affected.'),
        )
      : h('p', { class: 'dim' }, 'In a terminal, run: picket simulate --all'),
  );
}

/** The DRBD state on each node, as of the latest health check. */
export function drbdPart() {
  return typeof doctorView === 'object' && doctorView.drbd.rows.length > 0
    ? [h('p', { class: 'dim' }, `DRBD at ${doctorView.clock}:`), tablePart(doctorView.drbd, '')]
    : null;
}

/** @param {DoctorView} found @param {CommandSender} sender */
function foundPart({ clock, findings, well }, sender) {
  return [
    h(
      'p',
      { class: 'dim' },
      `${findings.length === 0 ? 'No problems found' : 'Problems found'} at ${clock}:`,
    ),
    h(
      'ul',
      { class: 'findings' },
      findings.map(({ tone, text, since, commands }) =>
        h(
          'li',
          null,
          h('p', { class: `${tone} dot` }, text, since === '' ? '' : `, since ${since}`),
          h('p', null, richTextPart(commands, sender)),
        ),
      ),
      well.map(({ area, text }) => h('li', { class: 'good dot' }, h('span', null, `${area}: ${text}`))),
    ),
  ];
}
