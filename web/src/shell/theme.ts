// Applies the light or the dark theme. The page follows the system until the user switches.
import { Store } from "../lib/store";
import { prefersDark } from "./browser";

const STORAGE_KEY = "beachdb-inspector-theme";

type Theme = "light" | "dark";

// Browsers that block storage throw on access. The choice then lasts until the page is closed.
function storage(): Storage | undefined {
  try {
    return localStorage;
  } catch {
    return undefined;
  }
}

const systemTheme = (): Theme => (prefersDark.get() ? "dark" : "light");
let choice = storage()?.getItem(STORAGE_KEY) ?? null;

export const theme = new Store<Theme>("light");

function apply(): void {
  const value = choice === "light" || choice === "dark" ? choice : systemTheme();
  document.documentElement.dataset.theme = value;
  theme.set(value);
}

export function toggleTheme(): void {
  const other = theme.get() === "dark" ? "light" : "dark";
  choice = other === systemTheme() ? null : other;
  if (choice === null) storage()?.removeItem(STORAGE_KEY);
  else storage()?.setItem(STORAGE_KEY, choice);
  apply();
}

/** Returns the value of a colour in styles/theme.css, for drawing on a canvas. */
export function themeColor(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

prefersDark.subscribe(apply);
apply();
