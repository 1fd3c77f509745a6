import type { Block, Table } from "../../api/types";
import { moveFocus } from "../../components/controls";
import { Card } from "../../components/layout";
import { Pager, type Paging } from "../../components/pager";
import { Loaded, Notice } from "../../components/states";
import { useReply } from "../../hooks/use-query";
import { useStore } from "../../hooks/use-store";
import { bytes, count, integer, label } from "../../lib/format";
import { href, type Route } from "../../lib/route";
import { narrow, navigate } from "../../shell/browser";
import { PartView } from "./part-view";
import { Verification } from "./verification";

const PAGE_BLOCKS = 72;
// On a phone, the selected block follows the grid, so the grid must be short.
const PHONE_PAGE_BLOCKS = 24;

function BlockGrid(props: { blocks: Block[]; part: string; link: (part: number) => string }) {
  const { blocks, part, link } = props;
  // The grid is one stop for the Tab key, and the arrow keys move within it.
  const tabStop = blocks.find(({ index }) => String(index) === part) ?? blocks[0];
  return (
    <nav
      class="block-grid"
      aria-label="Data blocks"
      onKeyDown={(event) =>
        moveFocus(
          event,
          getComputedStyle(event.currentTarget).gridTemplateColumns.split(" ").length,
        )
      }
    >
      {blocks.map((block) => {
        const name = `Block ${block.index}, ${bytes(block.stored_bytes)}, ${block.state}`;
        return (
          <a
            key={block.index}
            class={{ ok: "", damaged: "damaged" }[block.state] ?? "unread"}
            href={link(block.index)}
            title={name}
            aria-label={name}
            aria-current={String(block.index) === part ? "true" : undefined}
            tabIndex={block === tabStop ? 0 : -1}
          >
            {block.index}
          </a>
        );
      })}
    </nav>
  );
}

/** Shows the blocks and the other parts of a table's file, and the part that the URL selects. */
export function FileMap({ table, parameters }: Pick<Route, "parameters"> & { table: Table }) {
  const { number } = table;
  const size = useStore(narrow) ? PHONE_PAGE_BLOCKS : PAGE_BLOCKS;
  const { part = "0", show } = parameters;
  const index = /^\d+$/.test(part) ? Number(part) : undefined;
  const first = Math.floor((index ?? 0) / size) * size;
  const query = useReply("blocks", { number, cursor: first, limit: size });
  const { blocks = [], total } = query.data ?? {};
  const link = (target: number | string) => href("table", { number, part: target, show });
  const next = first + size;
  const paging: Paging = {
    label: `${integer(first)}–${integer(Math.min(next, total ?? next) - 1)}`,
    previous: first > 0 ? () => navigate(link(first - size)) : null,
    next: next < (total ?? 0) ? () => navigate(link(next)) : null,
    loading: query.data === undefined,
  };
  const damaged = blocks.filter(({ state }) => state === "damaged").length;

  return (
    <div class="file-panes">
      <Card
        title="Blocks"
        subtitle={
          typeof total === "number" &&
          `The file has ${count(total, "data block")}. The server verifies each block that is shown.`
        }
      >
        {damaged > 0 && (
          <Notice tone="error" title={`${count(damaged, "block is", "blocks are")} damaged`}>
            Reads that need a damaged block fail. Restore a backup, or copy the readable data with{" "}
            <code>beach salvage</code>.
          </Notice>
        )}
        <Loaded query={query}>{() => <BlockGrid blocks={blocks} part={part} link={link} />}</Loaded>
        <Pager paging={paging} />
        <nav class="chips" aria-label="Other parts of the file">
          {table.parts.map(({ part: name, offset, bytes: partBytes }) => (
            <a
              key={name}
              class={table.problems.some((p) => p.offset === offset) ? "chip damaged" : "chip"}
              href={link(name)}
              aria-current={name === part ? "true" : undefined}
            >
              {label(name)} <span class="muted">{bytes(partBytes)}</span>
            </a>
          ))}
        </nav>
        {(Number(table.properties?.data_blocks) || (total ?? 0)) > size && (
          <Verification number={number} link={link} />
        )}
      </Card>
      <PartView
        number={number}
        part={part}
        block={blocks.find((block) => block.index === index)}
        show={show}
      />
    </div>
  );
}
