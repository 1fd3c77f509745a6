import { useState } from "preact/hooks";
import { get } from "../../api/client";
import type { ArchivedWrite, ArchiveSearch, KeyHistory } from "../../api/types";
import { Badge } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded, Notice } from "../../components/states";
import { usePagedQuery } from "../../hooks/use-pages";
import { bytes, label, sentence, utc } from "../../lib/format";
import { useSession } from "../../shell/session";

const POLL_MS = 1000;
const TONES: Record<string, string> = { created: "ok", changed: "info", deleted: "error" };

function isRunning({ state }: ArchiveSearch): boolean {
  return state === "waiting" || state === "reading";
}

function Command({ text }: { text: string }) {
  const [title, setTitle] = useState("Copy");
  const copy = () => {
    navigator.clipboard.writeText(text).then(
      () => setTitle("Copied"),
      () => setTitle("The browser refused"),
    );
  };
  // A page from another machine has no clipboard without TLS. A click still selects the command.
  return (
    <div class="command">
      <pre>{text}</pre>
      {isSecureContext && (
        <button class="button" aria-live="polite" onClick={copy}>
          {title}
        </button>
      )}
    </div>
  );
}

function Write({ write, open }: { write: ArchivedWrite; open: boolean }) {
  return (
    <details class="row archived-write" open={open}>
      <summary>
        <time class="muted small">{new Date(write.time_ms).toISOString()}</time>
        <Badge tone={TONES[write.action]}>{label(write.action)}</Badge>
        <span class="row-text mono">
          {write.type}, {write.description}
        </span>
      </summary>
      {write.command === "" ? (
        <p class="muted small">A TTL has ended, so there is no write to undo.</p>
      ) : (
        <div>
          <p class="muted small">
            This command gives the key the state that it had before the write at position{" "}
            <code>{write.position}</code>. It is a dry run until you add <code>--yes</code>.
          </p>
          <Command text={write.command} />
        </div>
      )}
    </details>
  );
}

function History({ history }: { history: KeyHistory }) {
  const { writes, warnings, from_ms, to_ms, initial, next } = history;
  return (
    <>
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning" title={sentence(warning)} />
      ))}
      <p>
        The archive was read from {utc(from_ms)} to {utc(to_ms)}.{" "}
        {writes.length === 0 && "The key was not written in that time."}{" "}
        {next !== null && "The next page goes further back."}
      </p>
      <div class="rows">
        {writes.map((write, index) => (
          <Write key={write.position + write.action} write={write} open={index === 0} />
        ))}
      </div>
      <p class="muted small">
        Before that: <span class="escaped">{initial}</span>
      </p>
    </>
  );
}

function Outcome({ search, retry }: { search: ArchiveSearch; retry: () => void }) {
  if ("writes" in search) return <History history={search} />;
  if (isRunning(search)) {
    return (
      <Empty icon="clock" title="Reading the archive">
        {search.state === "waiting"
          ? "The server runs one search at a time."
          : `The server has downloaded ${bytes(search.downloaded_bytes)}.`}{" "}
        The search ends if you leave or hide this page.
      </Empty>
    );
  }
  return (
    <Notice tone="error" title="The archive could not be read" retry={retry}>
      {sentence(search.problem ?? search.state)}
    </Notice>
  );
}

function Search({ db, name }: { db: string; name: string }) {
  const query = usePagedQuery<ArchiveSearch>(
    JSON.stringify([db, name]),
    (cursor) => get("archive", { db, key: name, cursor }),
    { interval: (search) => (isRunning(search) ? POLL_MS : null) },
  );
  return (
    <>
      <Loaded query={query}>{(search) => <Outcome search={search} retry={query.refresh} />}</Loaded>
      <Pager paging={query.paging} />
    </>
  );
}

export function ArchivedWrites({ db, name }: { db: string; name: string }) {
  if (!useSession().archive) {
    return (
      <Empty icon="clock" title="There is no archive">
        A server with <code>--archive</code> shows each write of a key here, and how to undo it.
      </Empty>
    );
  }
  if (db === "raw") {
    return (
      <Empty icon="clock" title="Raw keys have no history">
        Open the key in its numbered database.
      </Empty>
    );
  }
  return <Search db={db} name={name} />;
}
