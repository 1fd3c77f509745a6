import { useState } from "preact/hooks";
import { IconButton, SearchField, useDraft } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { PageHeader } from "../../components/layout";
import { Empty } from "../../components/states";
import type { Route } from "../../lib/route";
import { navigate } from "../../shell/browser";
import { useSession } from "../../shell/session";
import { KeyDetails } from "./key-details";
import { KeyList } from "./key-list";
import { DEFAULT_DELIMITER, linkTo, type Place } from "./place";

const DELIMITERS = [DEFAULT_DELIMITER, "/", ".", "-", "_", "|", ""];

function Toolbar({ place, reload }: { place: Place; reload: () => void }) {
  const { databases } = useSession();
  const [text, setText] = useDraft(place.prefix);
  const go = (change: Partial<Place>) => navigate(linkTo(place, change));
  return (
    <form
      class="toolbar key-toolbar"
      onSubmit={(event) => {
        event.preventDefault();
        go({ prefix: text, key: undefined });
        reload();
      }}
    >
      <SearchField label="Prefix or key; \xNN is a byte" value={text} edit={setText} />
      <button class="button primary">Browse</button>
      <button class="button" type="button" onClick={() => go({ key: text })}>
        Open as key
      </button>
      <select
        aria-label="Database"
        value={place.db}
        onChange={(event) => go({ db: event.currentTarget.value, key: undefined })}
      >
        {databases.map((db) => (
          <option key={db} value={db}>
            {db === "raw" ? "Raw keys" : `Database ${db}`}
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
  const { prefix = "", delimiter = DEFAULT_DELIMITER, key, show } = parameters;
  const db = parameters.db ?? session.databases[0] ?? "";
  const place = { db, prefix, delimiter, key, show };
  return (
    <>
      <PageHeader title="Keys" subtitle={!session.reads_all && <Rights />} />
      <Toolbar place={place} reload={() => setReloads(reloads + 1)} />
      <div key={reloads} class={key === undefined ? "key-panes" : "key-panes has-key"}>
        <KeyList place={place} />
        {key === undefined ? (
          <div class="card key-details">
            <Empty icon="key" title="Choose a key">
              See its value, the path of a read, and every version that is still stored.
            </Empty>
          </div>
        ) : (
          <KeyDetails place={place} name={key} />
        )}
      </div>
    </>
  );
}
