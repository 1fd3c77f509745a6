import { useLayoutEffect, useRef } from "preact/hooks";
import { get } from "../../api/client";
import type { KeySummary } from "../../api/types";
import { moveFocus } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Icon } from "../../components/icon";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { usePagedQuery, usePages } from "../../hooks/use-pages";
import { count } from "../../lib/format";
import { useSession } from "../../shell/session";
import { crumbs, linkTo, type Place } from "./place";
import { addMatches, type Matches, PAGE_SIZE, searchesOn } from "./search";
import { TypeBadge, valueSize } from "./value-type";

const SEARCH_PAUSE_MS = 100;

type Entry = KeySummary | { prefix: string };

/** Omits the part of a name up to the last delimiter of the prefix, which the path shows. */
function relative(name: string, { prefix, delimiter }: Place): string {
  const end = delimiter === "" ? -1 : prefix.lastIndexOf(delimiter);
  const path = end < 0 ? "" : prefix.slice(0, end + delimiter.length);
  return name.startsWith(path) && name !== path ? name.slice(path.length) : name;
}

function Item(props: { item: Entry; place: Place; tabStop: boolean }) {
  const { item, place } = props;
  const tabIndex = props.tabStop ? 0 : -1;
  if ("prefix" in item) {
    return (
      <a href={linkTo(place, { prefix: item.prefix })} tabIndex={tabIndex}>
        <Icon name="folder" />
        <span class="name one-line">
          <EscapedText text={relative(item.prefix, place)} />
        </span>
        <Icon name="right" />
      </a>
    );
  }
  return (
    <a
      href={linkTo(place, { key: item.key })}
      tabIndex={tabIndex}
      aria-current={item.key === place.key ? "true" : undefined}
    >
      <span class="name">
        <span class="one-line">
          <EscapedText text={relative(item.key, place)} />
        </span>
        <span class="muted small one-line">
          {valueSize(item.type, item.size)}
          {item.expires_at_ms !== null && " · has a TTL"}
          {item.preview && (
            <>
              {" · "}
              <EscapedText text={item.preview} />
            </>
          )}
        </span>
      </span>
      <TypeBadge type={item.type} />
    </a>
  );
}

function NoKeys({ place }: { place: Place }) {
  if (!useSession().reads_all) {
    return <Empty icon="key" title="There are no keys here that you may read" />;
  }
  if (place.prefix !== "") return <Empty icon="search" title="No key has this prefix" />;
  return (
    <Empty icon="key" title="This database is empty">
      Keys appear here after a client has written them.
    </Empty>
  );
}

function Items({ items, place }: { items: Entry[]; place: Place }) {
  const selected = items.findIndex((item) => "key" in item && item.key === place.key);
  return (
    <ul onKeyDown={moveFocus}>
      {items.map((item, index) => (
        <li>
          <Item item={item} place={place} tabStop={index === Math.max(selected, 0)} />
        </li>
      ))}
    </ul>
  );
}

function Listing({ place }: { place: Place }) {
  const { db, prefix, delimiter } = place;
  const query = usePages("keys", { db, prefix, delimiter, limit: PAGE_SIZE });
  const shownPrefix = useRef(prefix);
  // Opening a group removes the link that had the focus, so the first new link takes it.
  useLayoutEffect(() => {
    if (!query.data || shownPrefix.current === prefix) return;
    shownPrefix.current = prefix;
    if (document.activeElement === document.body)
      document.querySelector<HTMLElement>(".key-list li a")?.focus();
  }, [query.data]);
  return (
    <>
      <Loaded query={query}>
        {({ items, next }) =>
          items.length === 0 && next === null ? (
            <NoKeys place={place} />
          ) : (
            <Items items={items} place={place} />
          )
        }
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}

function SearchProgress({ matches }: { matches: Matches }) {
  const { items, examined, next } = matches;
  const found = `${count(items.length, "match", "matches")} in ${count(examined, "key")}.`;
  return (
    <p class="muted small search-progress" role="status">
      {found} {next === null && "The search is complete."}
      {searchesOn(matches) && "Searching…"}
      {next !== null && !searchesOn(matches) && (
        <>
          Choose Next to continue from
          <span class="one-line">
            <EscapedText text={next} />
          </span>
        </>
      )}
    </p>
  );
}

function Search({ place }: { place: Place }) {
  const { db, prefix, pattern, type } = place;
  const filter = { db, prefix, pattern, type };
  const query = usePagedQuery<Matches>(
    JSON.stringify(filter),
    async (start, previous) => {
      const unfinished = previous && searchesOn(previous) ? previous : undefined;
      const cursor = unfinished?.next ?? start;
      const limit = PAGE_SIZE - (unfinished?.items.length ?? 0);
      return addMatches(unfinished, await get("search", { ...filter, cursor, limit }));
    },
    (matches) => (searchesOn(matches) ? SEARCH_PAUSE_MS : null),
  );
  return (
    <>
      <Loaded query={query}>
        {(matches) => (
          <>
            <SearchProgress matches={matches} />
            {matches.items.length === 0 && matches.next === null ? (
              <Empty
                icon="search"
                title={query.paging.previous ? "No further key matches" : "No key matches"}
              >
                A pattern must match the whole key, as *part* does.
              </Empty>
            ) : (
              <Items items={matches.items} place={place} />
            )}
          </>
        )}
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}

export function KeyList({ place }: { place: Place }) {
  const { prefix, delimiter, pattern, type, key } = place;
  return (
    <section class="card key-list" aria-label="Key list">
      <nav class="crumbs" aria-label="Prefix">
        <a href={linkTo(place, { prefix: "", pattern: "", type: "" })}>All keys</a>
        {crumbs(prefix, delimiter).map((crumb) => (
          <>
            <Icon name="right" />
            <a href={linkTo(place, { prefix: crumb.prefix })}>
              <EscapedText text={crumb.text} />
            </a>
          </>
        ))}
        {key !== undefined && (
          <a class="aside" href={linkTo(place, { key: undefined })}>
            Sizes
          </a>
        )}
      </nav>
      {pattern === "" && type === "" ? <Listing place={place} /> : <Search place={place} />}
    </section>
  );
}
