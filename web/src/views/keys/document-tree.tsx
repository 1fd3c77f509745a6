// Shows a JSON document as a tree. Each open node loads one page of its children, so the size of
// the document does not matter. The page never parses the JSON, which would round large numbers.
import { useState } from "preact/hooks";
import type { DocumentChild } from "../../api/types";
import { Icon } from "../../components/icon";
import { Pager } from "../../components/pager";
import { Loaded } from "../../components/states";
import { usePages } from "../../hooks/use-pages";
import { bytes, count } from "../../lib/format";

const ROOT = "$";
const TONES: Record<string, string> = { string: "ok", number: "info", boolean: "violet" };

interface Tree {
  db: string;
  name: string;
  selected: string;
  select: (path: string) => void;
}

function Summary({ child }: { child: DocumentChild }) {
  if (child.count === null) {
    return (
      <>
        <bdi class={`mono literal tone-${TONES[child.kind] ?? "neutral"}`}>{child.text}</bdi>
        {child.cut && <span class="muted small"> … ({bytes(child.bytes)} in total)</span>}
      </>
    );
  }
  const [brackets, noun] = child.kind === "array" ? ["[ ]", "element"] : ["{ }", "member"];
  return (
    <span class="muted small">
      {brackets} {count(child.count, noun)}, {bytes(child.bytes)}
    </span>
  );
}

function Child({ tree, parent, child }: { tree: Tree; parent: string; child: DocumentChild }) {
  const [open, setOpen] = useState(false);
  const path = child.step === null ? null : parent + child.step;
  const opens = path !== null && (child.cut || (child.count ?? 0) > 0);
  const choose = () => {
    if (path !== null) tree.select(path);
    setOpen(opens && !open);
  };
  return (
    <li>
      <button
        class="node"
        aria-expanded={opens ? open : undefined}
        aria-current={path === tree.selected ? "true" : undefined}
        onClick={choose}
      >
        <Icon name="right" />
        <span>
          <bdi class="mono">{child.name}</bdi>
          {path === null && "…"}: <Summary child={child} />
        </span>
      </button>
      {open && path !== null && <Node tree={tree} path={path} />}
    </li>
  );
}

function Node({ tree, path }: { tree: Tree; path: string }) {
  const query = usePages("document", { db: tree.db, key: tree.name, path });
  return (
    <>
      <Loaded query={query}>
        {({ kind, children, text }) => {
          if (children === undefined) return <pre>{text}</pre>;
          if (children.length === 0) return <p class="muted">This {kind} has nothing to show.</p>;
          return (
            <ul>
              {children.map((child, index) => (
                <Child key={child.step ?? index} tree={tree} parent={path} child={child} />
              ))}
            </ul>
          );
        }}
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}

export function DocumentTree({ db, name }: { db: string; name: string }) {
  const [selected, select] = useState(ROOT);
  return (
    <>
      <p class="document-path">
        <span class="muted">Path</span>{" "}
        <code role="status" aria-label="Path">
          {selected}
        </code>
      </p>
      <div class="document" role="group" aria-label="Document">
        <Node tree={{ db, name, selected, select }} path={ROOT} />
      </div>
    </>
  );
}
