// Exposes the state of the browser as stores: the URL, the tab's visibility and the preferences.
import { parseRoute } from "../lib/route";
import { Store } from "../lib/store";

function watch<T>(target: EventTarget, event: string, read: () => T): Store<T> {
  const store = new Store(read());
  target.addEventListener(event, () => store.set(read()));
  return store;
}

function watchMedia(query: string): Store<boolean> {
  const list = matchMedia(query);
  return watch(list, "change", () => list.matches);
}

// The browser fires popstate during the navigation. It only queues hashchange, so the next input
// could come first, and would act on the view of the previous URL.
export const route = watch(window, "popstate", () => parseRoute(location.hash));
export const visible = watch(document, "visibilitychange", () => !document.hidden);
export const prefersDark = watchMedia("(prefers-color-scheme: dark)");
export const reducedMotion = watchMedia("(prefers-reduced-motion: reduce)");
export const narrow = watchMedia("(max-width: 760px)");

export function navigate(link: string): void {
  location.hash = link;
}

/** Changes the URL without adding an entry to the browser's history. */
export function replaceRoute(link: string): void {
  history.replaceState(null, "", link);
  route.set(parseRoute(link));
}
