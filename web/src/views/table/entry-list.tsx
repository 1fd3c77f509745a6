import { EscapedText } from "../../components/escaped-text";
import { DataTable } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Loaded, Notice } from "../../components/states";
import { WriteKind } from "../../components/write-kind";
import { usePages } from "../../hooks/use-pages";
import { toBytes } from "../../lib/escaped";
import { bytes, integer, sentence } from "../../lib/format";
import { href } from "../../lib/route";

export function EntryList({ number, block }: { number: number; block: string }) {
  const query = usePages("entries", { number, block, limit: 50 });
  const ranges = block === "ranges";
  return (
    <>
      <Loaded query={query}>
        {({ problem, entries }) =>
          problem !== null ? (
            <Notice tone="error" title="The entries of this block cannot be read">
              {sentence(problem)} The tab Bytes shows what the file holds.
            </Notice>
          ) : (
            <DataTable label="Entries">
              <thead>
                <tr>
                  <th>{ranges ? "From" : "Key"}</th>
                  <th>Kind</th>
                  <th class="number">Sequence number</th>
                  <th>{ranges ? "Until" : "Value"}</th>
                  <th class="number">Size</th>
                </tr>
              </thead>
              <tbody>
                {entries.map(({ key, kind, seqno, value, value_bytes }) => (
                  <tr>
                    <td class="text">
                      <a href={href("keys", { db: "raw", key, show: "versions" })}>
                        <EscapedText text={key} />
                      </a>
                    </td>
                    <td>
                      <WriteKind kind={kind} />
                    </td>
                    <td class="number">{integer(seqno)}</td>
                    <td class="text">
                      {value !== null && <EscapedText text={value} />}
                      {value !== null && toBytes(value).length < value_bytes && " …"}
                    </td>
                    <td class="number">{value !== null && bytes(value_bytes)}</td>
                  </tr>
                ))}
              </tbody>
            </DataTable>
          )
        }
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}
