/**
 * Every view has a URL of the form /console/PAGE?PARAMETERS. A page is always one path segment, so
 * relative URLs keep working behind a reverse proxy that adds a prefix.
 */

import { signal } from "@preact/signals";
import { percentDecode, type Query, queryString } from "../text/bytes.ts";

export interface Route {
  readonly page: string;
  readonly params: { readonly [name: string]: string | undefined };
}

export const route = signal<Route>({ page: "", params: {} });

/** The target of a link. A plain `<a href>` to a console page navigates without a reload. */
export const href = (page: string, params: Query = {}): string => `./${page}${queryString(params)}`;

export function navigate(url: string, { replace = false } = {}): void {
  const isSame = new URL(url, location.href).href === location.href;
  history[replace || isSame ? "replaceState" : "pushState"](null, "", url);
  readLocation();
}

/**
 * Changes parameters of the current page without adding a history entry. A value of undefined
 * removes the parameter.
 */
export function setParams(params: Query): void {
  const current = route.peek();
  navigate(href(current.page, { ...current.params, ...params }), { replace: true });
}

export function startRouter(): void {
  readLocation();
  addEventListener("popstate", readLocation);
  addEventListener("click", (event) => {
    const url = (event.target as Element).closest("a")?.getAttribute("href");
    const isModified = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    if (!url?.startsWith("./") || isModified || event.defaultPrevented) return;
    event.preventDefault();
    navigate(url);
  });
}

function readLocation(): void {
  const pairs = [...location.search.matchAll(/[?&]([^=&]+)=([^&]*)/g)];
  route.value = {
    page: location.pathname.split("/").at(-1)!,
    params: Object.fromEntries(pairs.map(([, name, value]) => [name, percentDecode(value!)])),
  };
}
