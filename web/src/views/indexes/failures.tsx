import { get } from "../../api/client";
import type { IndexFailure, SearchIndex } from "../../api/types";
import { EscapedText } from "../../components/escaped-text";
import { Message } from "../../components/message";
import { Pager } from "../../components/pager";
import { Loaded, Notice } from "../../components/states";
import { usePagedQuery } from "../../hooks/use-pages";
import { count, sentence } from "../../lib/format";
import { type Matches, SEARCH_PAUSE_MS, searchOn } from "../../lib/matches";
import { href } from "../../lib/route";
import { useKeyCoverage } from "../shards/shard-scope";

const PAGE_SIZE = 5;
const POLL_MS = 2000;
// The search of a large index is repeated less often, so that it stays a small part of the load.
const POLL_MS_PER_KEY = 0.5;

function Progress({ matches }: { matches: Matches<IndexFailure> }) {
  const { items, next, examined, searching } = matches;
  if (next === null ? items.length > 0 : items.length >= PAGE_SIZE) return null;
  const more = searching ? "Searching…" : "Choose Next to continue.";
  return (
    <p class="muted small" role="status">
      {next === null
        ? "No document is missing from the index now."
        : `The search for missing documents has examined ${count(examined, "key")}. ${more}`}
    </p>
  );
}

/** Lists the documents that are stored, but that the index could not take. */
export function Failures({ index: { db, name, id } }: { index: SearchIndex }) {
  const [shard] = useKeyCoverage()(String(db)).shards;
  const query = usePagedQuery<Matches<IndexFailure>>(
    JSON.stringify([id, shard]),
    (start, previous) =>
      searchOn(previous, start, PAGE_SIZE, (cursor, limit) =>
        get("failures", { db, index: name, shard, cursor, limit }),
      ),
    {
      interval: ({ searching, examined }) =>
        searching ? SEARCH_PAUSE_MS : Math.max(POLL_MS, examined * POLL_MS_PER_KEY),
    },
  );
  return (
    <>
      <Loaded query={query}>
        {(matches) => (
          <>
            {matches.items.map(({ key, reason }) => (
              <Notice key={key} tone="warning" title="A document is stored but not indexed">
                <a href={href("keys", { db, key })}>
                  <EscapedText text={key} />
                </a>
                . <Message text={sentence(reason)} />
              </Notice>
            ))}
            {(matches.next !== null || !query.paging.previous) && <Progress matches={matches} />}
          </>
        )}
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}
