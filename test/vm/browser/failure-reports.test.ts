/** The failures from test/integration/status in a browser. Each page must show the cause, time and commands without scrolling. */
import type { Page } from 'playwright-core';
import { afterAll, describe } from 'vitest';
import { commandLine } from '#src/conditions/step.ts';
import { failuresWithBothUp } from '#test/integration/status/both-hosts-up.ts';
import { failuresThatCostANode } from '#test/integration/status/node-down.ts';
import type { Onlooker } from '#test/integration/status/operator-view.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { startWeb, useBrowser } from './visit.ts';
import type { Visit } from './web.ts';

useBrowser();

interface Open {
  /** The daemon's socket, whose path changes with each boot. */
  readonly socket: string;
  readonly visit: Promise<Visit>;
  readonly ends: (() => void | Promise<void>)[];
}

/** The page of each node stays open from one failure to the next, as on a wall display. */
const open = new Map<string, Open>();

async function close(one: Open | undefined): Promise<void> {
  for (const end of one?.ends ?? []) await end();
}
afterAll(() => Promise.all([...open.values()].map(close)));

async function pageOf(node: string, socket: string): Promise<Visit> {
  const before = open.get(node);
  if (before?.socket === socket) return before.visit;
  const ends: Open['ends'] = [];
  const visit = startWeb(socket, (end) => ends.push(end))('command');
  open.set(node, { socket, visit, ends });
  await close(before);
  return visit;
}

/** The text of the elements that are fully visible without scrolling. */
function onFirstScreen(page: Page, selector: string): Promise<readonly string[]> {
  return page
    .locator(selector)
    .evaluateAll((all) =>
      all
        .filter((one) => one.getBoundingClientRect().bottom <= innerHeight)
        .map((one) => one.textContent ?? ''),
    );
}

/** Times and counts change between two checks, and the page may show a clause as a separate paragraph. */
const letters = (text: string): string => text.toLowerCase().replaceAll(/[^a-z]/g, '');

const onlooker: Onlooker = async (lab, node, { cause, steps }) => {
  const { page, complaints } = await pageOf(node, await lab.inside(node, SOCKET));
  await page.locator('.verdict, .banner').first().waitFor();
  // Every problem is on the first screen as long as its details are folded.
  const visible = await onFirstScreen(page, '.troubles li > p');
  const toggle = (name: string) =>
    page.getByRole('button', { name, exact: true }).evaluateAll((all: HTMLElement[]) => {
      for (const one of all) one.click();
    });
  await toggle('More');
  const unfolded = await page.locator('.troubles li').allTextContents();
  const parts = [...unfolded.slice(0, visible.length), ...(await onFirstScreen(page, '.host .why'))];
  const commands = await page.locator('.command').allTextContents();
  await toggle('Less');
  // Like `picket status`, the page has its own wording for the remedy of a failed stop. Its commands are checked below.
  const clauses = cause
    .replace(/\. Fix the cause, .*/, '')
    .split(/[;:.] /)
    .map(letters);
  // The redundancy line replaces the standby warning, and words it differently.
  const summary = cause.replace(/^(\S+) was put in standby by (\S+) .*/, '$1 in standby (requested by $2)');
  const shortClauses = summary.split(/[;:.] /, 1).map(letters);
  const shown = parts.find((part) =>
    (part.startsWith('no redundancy') ? shortClauses : clauses).every((clause) =>
      letters(part).includes(clause),
    ),
  );
  // For an offline node, the page shows the command that brings it back, but not the ping that follows in JSON.
  const wanted = steps.filter(({ command }, index) => index === 0 || command[0] !== 'ping');
  const missed = [
    ...(shown === undefined ? [`the cause: ${cause}`] : []),
    ...(shown === undefined || /(?:since |Since:)\d\d:\d\d/.test(shown) ? [] : ['the start time']),
    ...wanted.map(commandLine).filter((line) => !commands.includes(line)),
  ].map((what) => `the page lacks ${what}`);
  return [
    ...complaints,
    ...missed,
    ...(missed.length === 0 ? [] : ['it has:', (await page.locator('#page').textContent()) ?? '']),
  ];
};

describe('both hosts stay up', () => failuresWithBothUp(onlooker));
describe('a node is lost', () => failuresThatCostANode(onlooker));
