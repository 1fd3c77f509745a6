import type { Session } from "../api/types";

// A new server writes one entry for each of its stored options.
const STORED_OPTIONS = 9;

/** Returns whether a database that has had so many entries has had no write of a client yet. */
export function isNewDatabase(session: Session, entries: number): boolean {
  return entries <= (session.mode === "server" ? STORED_OPTIONS : 0);
}
