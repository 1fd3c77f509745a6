import { useLayoutEffect, useRef } from "preact/hooks";
import type { KeySummary } from "../../api/types";
import { moveFocus } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Icon } from "../../components/icon";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { usePages } from "../../hooks/use-pages";
import { useSession } from "../../shell/session";
import { crumbs, linkTo, type Place } from "./place";
import { TypeBadge, valueSize } from "./value-type";

/** Omits the part of a name up to the last delimiter of the prefix, which the path shows. */
function relative(name: string, { prefix, delimiter }: Place): string {
  const end = delimiter === "" ? -1 : prefix.lastIndexOf(delimiter);
  const path = end < 0 ? "" : prefix.slice(0, end + delimiter.length);
  return name.startsWith(path) && name !== path ? name.slice(path.length) : name;
}

function Item(props: { item: KeySummary | { prefix: string }; place: Place; tabStop: boolean }) {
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

export function KeyList({ place }: { place: Place }) {
  const { db, prefix, delimiter } = place;
  const query = usePages("keys", { db, prefix, delimiter, limit: 50 });
  const section = useRef<HTMLElement>(null);
  const shownPrefix = useRef(prefix);
  // Opening a group removes the link that had the focus, so the first new link takes it.
  useLayoutEffect(() => {
    if (!query.data || shownPrefix.current === prefix) return;
    shownPrefix.current = prefix;
    if (document.activeElement === document.body)
      section.current?.querySelector<HTMLElement>("li a")?.focus();
  }, [query.data]);
  return (
    <section ref={section} class="card key-list" aria-label="Key list">
      <nav class="crumbs" aria-label="Prefix">
        <a href={linkTo(place, { prefix: "" })}>All keys</a>
        {crumbs(prefix, delimiter).map((crumb) => (
          <>
            <Icon name="right" />
            <a href={linkTo(place, { prefix: crumb.prefix })}>
              <EscapedText text={crumb.text} />
            </a>
          </>
        ))}
      </nav>
      <Loaded query={query}>
        {({ items, next }) => {
          if (items.length === 0 && next === null) return <NoKeys place={place} />;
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
        }}
      </Loaded>
      <Pager paging={query.paging} />
    </section>
  );
}
