/** The state that all views share. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { DoctorView, PageView, WhatIfView } from '#src/views/web/model.ts';
import type { Task } from './requests.ts';

/** With `services`, the command is run once for each of them. */
export type RunCommand = (words: readonly string[], services?: readonly string[]) => void;

export interface PageState {
  readonly view: PageView;
  readonly lastEvent: number;
  /** The view is the last one that was received before the connection to picketd was lost. */
  readonly isStale: boolean;
  /** Undefined for a read-only link, and while picketd is unreachable. */
  readonly run: RunCommand | undefined;
  /** These results are kept while the operator switches between views. */
  readonly doctor: Task<DoctorView>;
  readonly simulation: Task<WhatIfView>;
}

export const PageContext = createContext<PageState | undefined>(undefined);

export function usePage(): PageState {
  const state = useContext(PageContext);
  if (state === undefined) throw new Error('a view was rendered before the first status');
  return state;
}
