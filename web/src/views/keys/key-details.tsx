import { useLayoutEffect, useRef } from "preact/hooks";
import { IconButton, Tabs } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Icon } from "../../components/icon";
import { NeedsRight } from "../../components/states";
import { href } from "../../lib/route";
import { useSession } from "../../shell/session";
import { KeyScope, useKeyCoverage } from "../shards/shard-scope";
import { ArchivedWrites } from "./archived-writes";
import { linkTo, type Place } from "./place";
import { ReadPath } from "./read-path";
import { ValueView } from "./value-view";
import { Versions } from "./versions";

export function KeyDetails(props: { place: Place; name: string; reload: () => void }) {
  const { place, name, reload } = props;
  const { reads_all } = useSession();
  const { db } = place;
  const coverage = useKeyCoverage()(db, name);
  const show = ["history", "path", "versions"].find((id) => id === place.show) ?? "value";
  // The engine stores the keys of the other databases, and the empty key, behind a prefix.
  const storedUnchanged = (db === "0" || db === "raw") && name !== "";
  const back = useRef<HTMLAnchorElement>(null);
  // On a small screen, the details replace the list. The link is hidden on larger screens, and
  // focusing it then has no effect.
  useLayoutEffect(() => back.current?.focus(), [name]);
  return (
    <section class="card key-details" aria-label="Key details">
      <a ref={back} class="back" href={linkTo(place, { key: undefined })}>
        <Icon name="left" />
        Key list
      </a>
      <div class="card-header">
        <h2>
          <EscapedText text={name} />
        </h2>
        {reads_all && storedUnchanged && coverage.local.length > 0 && (
          <a href={href("tree", { key: name, shard: coverage.local[0] })}>Locate in the tree</a>
        )}
        <IconButton icon="refresh" label="Reload the key" onClick={reload} />
      </div>
      <Tabs
        label="Details"
        current={show}
        link={(id) => linkTo(place, { show: id })}
        tabs={[
          ["value", "Value"],
          ["history", "History"],
          ["path", "Read path"],
          ["versions", "Versions"],
        ]}
      />
      {show === "history" ? (
        <ArchivedWrites db={db} name={name} />
      ) : (
        <KeyScope coverage={coverage}>
          {show === "value" && <ValueView key={`${db} ${name}`} place={place} name={name} />}
          {show === "versions" && <Versions db={db} name={name} />}
          {show === "path" &&
            (reads_all ? (
              <ReadPath db={db} name={name} />
            ) : (
              <NeedsRight right="reads_all" subject="the path of a read" />
            ))}
        </KeyScope>
      )}
    </section>
  );
}
