/** Hooks for the data that is not part of the live updates. */
import { useEffect, useRef, useState } from 'preact/hooks';
import { type Reply, request } from './connection.ts';

/**
 * Loads the route, and loads it again when its parameters or `version` change. The previous reply is returned in the
 * meantime. Only one request is in progress at a time, so a burst of changes causes one more request.
 */
export function useQuery<T>(
  path: string,
  parameters: Readonly<Record<string, string>>,
  version: unknown,
): Reply<T> | undefined {
  const url = `${path}?${new URLSearchParams(parameters)}`;
  const wanted = `${url} ${JSON.stringify(version)}`;
  const [loaded, setLoaded] = useState<{ readonly key: string; readonly reply: Reply<T> }>();
  const isLoading = useRef(false);
  useEffect(() => {
    if (isLoading.current || loaded?.key === wanted) return;
    isLoading.current = true;
    void request<T>(url).then((reply) => {
      isLoading.current = false;
      setLoaded({ key: wanted, reply });
    });
  }, [url, wanted, loaded]);
  return loaded?.reply;
}

/** A slow request that an operator starts. */
export interface Task<T> {
  readonly reply: Reply<T> | undefined;
  readonly running: boolean;
  start(): void;
}

export function useTask<T>(path: string): Task<T> {
  const [state, setState] = useState<Omit<Task<T>, 'start'>>({ reply: undefined, running: false });
  return {
    ...state,
    start() {
      setState({ ...state, running: true });
      void request<T>(path, {}).then((reply) => setState({ reply, running: false }));
    },
  };
}
