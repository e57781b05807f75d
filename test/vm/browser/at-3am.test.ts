/** The staged failures of test/integration in a browser: the first screen of each node's page has the cause, its time and the commands. */
import type { Page } from 'playwright-core';
import { afterAll, describe } from 'vitest';
import { commandLine } from '#src/conditions/step.ts';
import type { Onlooker } from '#test/integration/night.ts';
import { failuresWithBothUp } from '#test/integration/night-both-up.ts';
import { failuresThatCostANode } from '#test/integration/night-one-lost.ts';
import { SOCKET } from '#test/lab/picket.ts';
import { startWeb, useBrowser, type Visit } from './visit.ts';

useBrowser();

const LAPTOP = { viewport: { width: 1280, height: 800 } };
interface Open {
  /** The way to the daemon, which is another one after each boot. */
  readonly socket: string;
  readonly visit: Promise<Visit>;
  readonly ends: (() => void | Promise<void>)[];
}

/** The page of each node stays open from one failure to the next, as on a wall. */
const open = new Map<string, Open>();

async function close(one: Open | undefined): Promise<void> {
  for (const end of one?.ends ?? []) await end();
}
afterAll(() => Promise.all([...open.values()].map(close)));

async function pageOf(node: string, socket: string): Promise<Visit> {
  const before = open.get(node);
  if (before?.socket === socket) return before.visit;
  const ends: Open['ends'] = [];
  const visit = startWeb(socket, (end) => ends.push(end))('command', LAPTOP);
  open.set(node, { socket, visit, ends });
  await close(before);
  return visit;
}

/** Texts of the elements that are seen in full without scrolling. */
function onFirstScreen(page: Page, selector: string): Promise<readonly string[]> {
  return page
    .locator(selector)
    .evaluateAll((all) =>
      all
        .filter((one) => one.getBoundingClientRect().bottom <= innerHeight)
        .map((one) => one.textContent ?? ''),
    );
}

/** Times and counts go on between two looks, and the page may set a clause as a paragraph of its own. */
const letters = (text: string): string => text.toLowerCase().replaceAll(/[^a-z]/g, '');

const onlooker: Onlooker = async (lab, node, { cause, steps }) => {
  const { page, complaints } = await pageOf(node, await lab.inside(node, SOCKET));
  await page.locator('.verdict, .banner').first().waitFor();
  const parts = await onFirstScreen(page, '.troubles li, .nodes .why');
  const commands = await onFirstScreen(page, '.command');
  const clauses = cause.split(/[;:.] /).map(letters);
  // The line about redundancy stands for a warning that begins the same, and says in two words what follows from it.
  const told = parts.find((part) =>
    clauses
      .slice(0, part.startsWith('no redundancy') ? 1 : undefined)
      .every((clause) => letters(part).includes(clause)),
  );
  // Of a node that is away the page, like the text of status, has the way back, and not the ping that follows it in JSON.
  const wanted = steps.filter(({ command }, index) => index === 0 || command[0] !== 'ping');
  const missed = [
    ...(told === undefined ? [`the cause: ${cause}`] : []),
    ...(told === undefined || /since \d\d:\d\d/.test(told) ? [] : ['since when']),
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
