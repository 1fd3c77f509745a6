// Formats numbers, times and names for display.

const INTEGER = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });
const CLOCK = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" });
const DATE = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });

/** Rounds to three significant digits, but keeps all digits before the decimal point. */
function short(value: number): string {
  return String(value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));
}

function scaled(value: number, step: number, units: string[]): string {
  let unit = 0;
  for (; Math.round(value) >= step && unit < units.length - 1; unit++) value /= step;
  // The no-break space keeps a number and its unit on one line.
  return short(value) + (units[unit] ?? "").replace(" ", "\u00a0");
}

export function integer(value: number): string {
  return INTEGER.format(value);
}

export function compact(value: number): string {
  return scaled(value, 1000, ["", "k", "M", "G", "T"]);
}

export function bytes(value: number): string {
  return scaled(value, 1024, [" B", " KiB", " MiB", " GiB", " TiB", " PiB"]);
}

export function percent(fraction: number): string {
  return `${Number((fraction * 100).toFixed(1))}%`;
}

export function duration(micros: number): string {
  const seconds = Math.floor(micros / 1e6);
  if (micros === 0) return "0";
  if (seconds < 60) return scaled(micros * 1000, 1000, [" ns", " µs", " ms", " s"]);
  const minutes = Math.floor(seconds / 60);
  const hours = Math.floor(minutes / 60);
  if (hours === 0) return `${minutes} min ${seconds % 60} s`;
  if (hours < 24) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/** Formats a length of time that was measured in milliseconds. */
export function elapsed(ms: number): string {
  return duration(ms * 1000);
}

/** Formats a count with all its digits if it is exact, and otherwise marks it as an estimate. */
export function amount(value: number, exact: boolean): string {
  return exact ? integer(value) : `about ${compact(value)}`;
}

/** Formats a number with its noun, as in "1 entry" and "2,000 entries". */
export function count(value: number, noun: string, plural = `${noun}s`): string {
  return `${integer(value)} ${value === 1 ? noun : plural}`;
}

export function entries(value: number): string {
  return count(value, "entry", "entries");
}

export function clock(ms: number): string {
  return CLOCK.format(ms);
}

/** Formats a local time, and omits the date if it is today. */
export function moment(ms: number): string {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return "unknown";
  return date.toDateString() === new Date().toDateString() ? clock(ms) : DATE.format(ms);
}

/** Formats a time to the second, as `beach backup restore --at` accepts it. */
export function utc(ms: number): string {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return "unknown";
  return date.toISOString().replace(/\.\d+Z$/, "Z");
}

/** Formats an expiry time with the time that remains, as in "2026-01-02T03:04:05Z, in 5 s". */
export function expiry(ms: number, nowMs = Date.now()): string {
  const seconds = Math.ceil((ms - nowMs) / 1000);
  return `${utc(ms)}, ${seconds > 0 ? `in ${elapsed(seconds * 1000)}` : "which has passed"}`;
}

/** Turns an identifier such as `range_deleted` into a label such as "Range deleted". */
export function label(identifier: string): string {
  return capitalize(identifier.replace(/[_-]/g, " "));
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Turns a message of the server into a sentence. */
export function sentence(text: string): string {
  return capitalize(text) + (/[.!?]$/.test(text) ? "" : ".");
}

/** Formats a file number as it appears in the file's name. */
export function fileNumber(value: number): string {
  return String(value).padStart(6, "0");
}

export function levelName(level: number): string {
  return level < 0 ? "Value tables" : `Level ${level}`;
}
