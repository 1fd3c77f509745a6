import type { Block } from "../../api/types";
import { Tabs } from "../../components/controls";
import { Card } from "../../components/layout";
import { bytes, entries, integer, label } from "../../lib/format";
import { href } from "../../lib/route";
import { ByteList } from "./byte-list";
import { EntryList } from "./entry-list";

interface Props {
  number: number;
  part: string;
  block: Block | undefined;
  show: string | undefined;
}

function summary(block: Block): string {
  const { offset, stored_bytes, raw_bytes = 0, compression = "none", checksum, state } = block;
  return [
    block.entries !== undefined && entries(block.entries),
    `${bytes(stored_bytes)} at offset ${integer(offset)}`,
    compression !== "none" && `${bytes(raw_bytes)} before ${compression}`,
    checksum !== undefined && `checksum ${checksum}`,
    state !== "ok" && state,
  ]
    .filter(Boolean)
    .join(" · ");
}

/** Shows the entries or the bytes of one part of a table's file. */
export function PartView({ number, part, block, show }: Props) {
  const isData = /^\d+$/.test(part);
  const entryBlock = isData ? part : part.startsWith("range") ? "ranges" : undefined;
  const current = entryBlock === undefined || show === "bytes" ? "bytes" : "entries";
  return (
    <Card title={isData ? `Block ${part}` : label(part)} subtitle={block && summary(block)}>
      {entryBlock !== undefined && (
        <Tabs
          label="Contents"
          current={current}
          tabs={[
            ["entries", "Entries"],
            ["bytes", "Bytes"],
          ]}
          link={(id) => href("table", { number, part, show: id })}
        />
      )}
      <div class="part">
        {current === "entries" && entryBlock !== undefined ? (
          <EntryList number={number} block={entryBlock} />
        ) : (
          <ByteList number={number} part={part} />
        )}
      </div>
    </Card>
  );
}
