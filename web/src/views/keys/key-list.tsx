import { useLayoutEffect, useRef } from "preact/hooks";
import { getEach } from "../../api/client";
import type { KeySummary } from "../../api/types";
import { moveFocus } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Icon } from "../../components/icon";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { type Trail, usePagedQuery } from "../../hooks/use-pages";
import { count } from "../../lib/format";
import { type Matches, SEARCH_PAUSE_MS, searchOn } from "../../lib/matches";
import { BY_KEY, mergePages } from "../../lib/merge";
import { replaceRoute } from "../../shell/browser";
import { useSession } from "../../shell/session";
import type { Coverage } from "../shards/shard-scope";
import { crumbs, HOTTEST, linkTo, type Place } from "./place";
import { anywhere, patternParameters } from "./search";
import { TypeBadge, valueSize } from "./value-type";

const PAGE_SIZE = 50;

type Entry = KeySummary | { prefix: string };

interface Props {
  place: Place;
  coverage: Coverage;
}

/** Keeps the list's page in the URL, so that a reload and the browser's history return to it. */
function trailOf(place: Place): Trail {
  return [place.pages, (pages) => replaceRoute(linkTo(place, { pages }))];
}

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

function SearchAnywhere({ place }: { place: Place }) {
  const wider = anywhere(place);
  return wider && <a href={linkTo(place, wider)}>Search for it anywhere in a key</a>;
}

function NoKeys({ place, coverage }: Props) {
  const { reads_all } = useSession();
  if (coverage.missing.length > 0)
    return <Empty icon="key" title="The available shards have no such key" />;
  if (place.pages.length > 0) return <Empty icon="key" title="There are no further keys" />;
  if (!reads_all) {
    return <Empty icon="key" title="There are no keys here that you may read" />;
  }
  if (place.prefix !== "") {
    return (
      <Empty icon="search" title="No key has this prefix">
        <SearchAnywhere place={place} />
      </Empty>
    );
  }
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

function Listing({ place, coverage }: Props) {
  const { db, prefix, delimiter } = place;
  const filter = { db, prefix, delimiter, limit: PAGE_SIZE };
  const query = usePagedQuery(
    JSON.stringify([filter, coverage.shards]),
    async (cursor) =>
      mergePages(await getEach(coverage.shards, "keys", { ...filter, cursor }), PAGE_SIZE, BY_KEY),
    { trail: trailOf(place) },
  );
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
            <NoKeys place={place} coverage={coverage} />
          ) : (
            <Items items={items} place={place} />
          )
        }
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}

function SearchProgress({ matches, coverage }: { matches: Matches<Entry>; coverage: Coverage }) {
  const { items, examined, next, searching } = matches;
  const found = `${count(items.length, "match", "matches")} in ${count(examined, "key")}.`;
  const end =
    coverage.missing.length > 0 ? "The missing shards may have more." : "The search is complete.";
  return (
    <p class="muted small search-progress" role="status">
      {found} {next === null && end}
      {searching && "Searching…"}
      {next !== null && !searching && (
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

function Search({ place, coverage }: Props) {
  const { db, prefix, pattern, type } = place;
  const filter = { db, prefix, type, ...patternParameters(pattern) };
  const request = async (cursor: string | undefined, limit: number) => {
    const pages = await getEach(coverage.shards, "search", { ...filter, cursor, limit });
    const examined = pages.reduce((sum, page) => sum + page.examined, 0);
    return { ...mergePages(pages, limit, BY_KEY), examined };
  };
  const query = usePagedQuery<Matches<KeySummary>>(
    JSON.stringify([filter, coverage.shards]),
    (start, previous) => searchOn(previous, start, PAGE_SIZE, request),
    { interval: ({ searching }) => (searching ? SEARCH_PAUSE_MS : null), trail: trailOf(place) },
  );
  return (
    <>
      <Loaded query={query}>
        {(matches) => (
          <>
            <SearchProgress matches={matches} coverage={coverage} />
            {matches.items.length === 0 && matches.next === null ? (
              <Empty
                icon="search"
                title={query.paging.previous ? "No further key matches" : "No key matches"}
              >
                <SearchAnywhere place={place} />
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

export function KeyList({ place, coverage }: Props) {
  const { prefix, delimiter, pattern, type, key } = place;
  return (
    <section class="card key-list" aria-label="Key list">
      <nav class="crumbs" aria-label="Prefix">
        <a href={linkTo(place, { prefix: "", pattern: "", type: "", pages: [] })}>All keys</a>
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
            {place.show === HOTTEST ? "Hottest keys" : "Sizes"}
          </a>
        )}
      </nav>
      {pattern === "" && type === "" ? (
        <Listing place={place} coverage={coverage} />
      ) : (
        <Search place={place} coverage={coverage} />
      )}
    </section>
  );
}
