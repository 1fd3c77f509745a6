import { useState } from "preact/hooks";
import { IconButton, SearchField, useDraft } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { PageHeader } from "../../components/layout";
import { useKeyCounts } from "../../hooks/use-key-counts";
import { amount } from "../../lib/format";
import type { Route } from "../../lib/route";
import { navigate } from "../../shell/browser";
import { useSession } from "../../shell/session";
import { MissingShards, ReplicaScope, useCoverage, useKeyCoverage } from "../shards/shard-scope";
import { HottestView } from "./hottest-view";
import { KeyDetails } from "./key-details";
import { KeyList } from "./key-list";
import { DEFAULT_DELIMITER, HOTTEST, linkTo, type Place, placeOf } from "./place";
import { keyOf, parseSearch, textOf } from "./search";
import { UsageView } from "./usage-view";
import { TYPE_NAMES, valueType } from "./value-type";

const DELIMITERS = [DEFAULT_DELIMITER, "/", ".", "-", "_", "|", ""];

function Toolbar({ place, reload: reloadPanes }: { place: Place; reload: () => void }) {
  const { databases } = useSession();
  const counts = useKeyCounts(useCoverage().shards);
  const coverageOf = useKeyCoverage();
  const [text, setText] = useDraft(textOf(place));
  // The list always follows the text in the field, even if the user has not submitted it.
  const go = (change: Partial<Place>) =>
    navigate(linkTo(place, { ...(text !== textOf(place) && parseSearch(text)), ...change }));
  const reload = () => {
    counts.refresh();
    reloadPanes();
  };
  const open = () => {
    navigate(linkTo(place, { key: keyOf(text) }));
    reloadPanes();
  };
  const titleOf = (db: string) => {
    const name = db === "raw" ? "Raw keys" : `Database ${db}`;
    const found = counts.data?.find((database) => database.db === db);
    const isKnown = found && found.keys > 0 && coverageOf(db).missing.length === 0;
    return isKnown ? `${name} (${amount(found.keys, found.exact)})` : name;
  };
  return (
    <form
      class="toolbar key-toolbar"
      onSubmit={(event) => {
        event.preventDefault();
        go({ pages: [], key: undefined });
        reloadPanes();
      }}
    >
      <SearchField label="Prefix, key or *pattern*; \xNN is a byte" value={text} edit={setText} />
      <button class="button primary">Search</button>
      <button class="button" type="button" onClick={open}>
        Open as key
      </button>
      <div class="actions key-filters">
        <select
          aria-label="Database"
          value={place.db}
          onChange={(event) => go({ db: event.currentTarget.value, key: undefined })}
        >
          {databases.map((db) => (
            <option key={db} value={db}>
              {titleOf(db)}
            </option>
          ))}
        </select>
        <select
          aria-label="Type"
          value={place.type}
          onChange={(event) => go({ type: event.currentTarget.value })}
        >
          <option value="">All types</option>
          {TYPE_NAMES.map((type) => (
            <option key={type} value={type}>
              Only {valueType(type).title} keys
            </option>
          ))}
        </select>
        <select
          aria-label="Grouping"
          value={place.delimiter}
          onChange={(event) => go({ delimiter: event.currentTarget.value })}
        >
          {[...new Set([...DELIMITERS, place.delimiter])].map((delimiter) => (
            <option key={delimiter} value={delimiter}>
              {delimiter ? `Group by ${delimiter}` : "No groups"}
            </option>
          ))}
        </select>
        <IconButton icon="refresh" label="Reload" onClick={reload} />
      </div>
    </form>
  );
}

function Rights() {
  const { read_prefixes: prefixes } = useSession();
  if (prefixes.length === 0) return <>You may not read any keys.</>;
  return (
    <>
      You may read the keys that begin with{" "}
      {prefixes.map((prefix, index) => (
        <>
          {index > 0 && " or "}
          <EscapedText text={prefix} />
        </>
      ))}
    </>
  );
}

function Panes({ place, reload }: { place: Place; reload: () => void }) {
  const { db, prefix, delimiter, pattern, type, key } = place;
  const coverage = useKeyCoverage()(db);
  const { shards } = coverage;
  const selection = JSON.stringify([db, prefix, delimiter, pattern, type, shards]);
  const Summary = place.show === HOTTEST && db !== "raw" ? HottestView : UsageView;
  return (
    <>
      <MissingShards coverage={coverage} subject="keys" />
      <div class={key === undefined ? "key-panes" : "key-panes has-key"}>
        <KeyList place={place} coverage={coverage} />
        {key !== undefined && <KeyDetails place={place} name={key} reload={reload} />}
        {key === undefined && shards.length > 0 && (
          <Summary key={selection} place={place} coverage={coverage} />
        )}
      </div>
    </>
  );
}

export function KeysView({ parameters }: Pick<Route, "parameters">) {
  const session = useSession();
  const [reloads, setReloads] = useState(0);
  const reload = () => setReloads(reloads + 1);
  const place = placeOf(parameters, session.databases[0] ?? "");
  const panes = <Panes key={reloads} place={place} reload={reload} />;
  return (
    <>
      <PageHeader title="Keys" subtitle={!session.reads_all && <Rights />} />
      <Toolbar place={place} reload={reload} />
      {place.db === "raw" && session.sharded ? <ReplicaScope>{panes}</ReplicaScope> : panes}
    </>
  );
}
