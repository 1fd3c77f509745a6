import { useState } from "preact/hooks";
import { IconButton, SearchField, useDraft } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { PageHeader } from "../../components/layout";
import { useKeyCounts } from "../../hooks/use-key-counts";
import { amount } from "../../lib/format";
import type { Route } from "../../lib/route";
import { navigate } from "../../shell/browser";
import { useSession } from "../../shell/session";
import { KeyDetails } from "./key-details";
import { KeyList } from "./key-list";
import { DEFAULT_DELIMITER, linkTo, type Place } from "./place";
import { patternOf } from "./search";
import { UsageView } from "./usage-view";
import { TYPE_NAMES, valueType } from "./value-type";

const DELIMITERS = [DEFAULT_DELIMITER, "/", ".", "-", "_", "|", ""];

function Toolbar({ place, reload: reloadPanes }: { place: Place; reload: () => void }) {
  const { databases } = useSession();
  const counts = useKeyCounts();
  const [text, setText] = useDraft(place.pattern || place.prefix);
  const go = (change: Partial<Place>) => navigate(linkTo(place, change));
  const reload = () => {
    counts.refresh();
    reloadPanes();
  };
  const show = (prefix: string, pattern: string) => {
    go({ prefix, pattern, key: undefined });
    reloadPanes();
  };
  const browse = () => show(text, "");
  const search = () => show("", patternOf(text));
  // The highlighted button is the one that Enter presses.
  const searches = text.includes("*") || (text !== "" && text === place.pattern);
  const titleOf = (db: string) => {
    const name = db === "raw" ? "Raw keys" : `Database ${db}`;
    const found = counts.data?.databases.find((database) => database.db === db);
    return found && found.keys > 0 ? `${name} (${amount(found.keys, found.exact)})` : name;
  };
  return (
    <form
      class="toolbar key-toolbar"
      onSubmit={(event) => {
        event.preventDefault();
        if (searches) search();
        else browse();
      }}
    >
      <SearchField label="Prefix, key or *pattern*; \xNN is a byte" value={text} edit={setText} />
      <button class={searches ? "button" : "button primary"} type="button" onClick={browse}>
        Browse
      </button>
      <button class={searches ? "button primary" : "button"} type="button" onClick={search}>
        Search
      </button>
      <button class="button" type="button" onClick={() => go({ key: text })}>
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

export function KeysView({ parameters }: Pick<Route, "parameters">) {
  const session = useSession();
  const [reloads, setReloads] = useState(0);
  const { prefix = "", delimiter = DEFAULT_DELIMITER, pattern = "", type = "" } = parameters;
  const { key, show, group } = parameters;
  const db = parameters.db ?? session.databases[0] ?? "";
  const reverse = parameters.reverse === "1";
  const place = { db, prefix, delimiter, pattern, type, key, show, reverse, group };
  return (
    <>
      <PageHeader title="Keys" subtitle={!session.reads_all && <Rights />} />
      <Toolbar place={place} reload={() => setReloads(reloads + 1)} />
      <div key={reloads} class={key === undefined ? "key-panes" : "key-panes has-key"}>
        <KeyList place={place} />
        {key === undefined ? (
          <UsageView key={JSON.stringify([db, prefix, delimiter])} place={place} />
        ) : (
          <KeyDetails place={place} name={key} />
        )}
      </div>
    </>
  );
}
