/** Each view and its filters have a URL, which changes without a reload. */
import type { ComponentChildren, VNode } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';

function go(url: string, how: 'pushState' | 'replaceState'): void {
  history[how](null, '', url);
  dispatchEvent(new PopStateEvent('popstate'));
}

export function useLocation(): URL {
  const [href, setHref] = useState(location.href);
  useLayoutEffect(() => {
    const update = (): void => setHref(location.href);
    addEventListener('popstate', update);
    return () => removeEventListener('popstate', update);
  }, []);
  return new URL(href);
}

export type Filters = Readonly<Record<string, string>>;

/** Returns the query parameters, and a function that changes some of them. An empty value removes a parameter. */
export function useFilters(): readonly [Filters, (change: Filters) => void] {
  const { pathname, searchParams } = useLocation();
  const filters = Object.fromEntries(searchParams);
  const change = (changed: Filters): void => {
    const next = Object.entries({ ...filters, ...changed }).filter(([, value]) => value !== '');
    go(next.length === 0 ? pathname : `${pathname}?${new URLSearchParams(next)}`, 'replaceState');
  };
  return [filters, change];
}

export function pathOf(kind: 'services' | 'nodes', name: string): string {
  return `/${kind}/${encodeURIComponent(name).replaceAll('%3A', ':').replaceAll('%40', '@')}`;
}

interface LinkProps {
  readonly href: string;
  readonly class?: string;
  readonly current?: boolean;
  readonly children: ComponentChildren;
}

export function Link({ href, current, ...rest }: LinkProps): VNode {
  const follow = (event: MouseEvent): void => {
    // With a modifier key, the browser opens a new tab or window.
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    go(href, href === location.pathname ? 'replaceState' : 'pushState');
  };
  return <a {...rest} href={href} aria-current={current ? 'page' : undefined} onClick={follow} />;
}
