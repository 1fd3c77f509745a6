import type { Replies } from "../../api/types";
import { DataTable } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { TableLink } from "../../components/table-link";
import { WriteKind } from "../../components/write-kind";
import { useSlice } from "../../hooks/use-pages";
import { useReply } from "../../hooks/use-query";
import { bytes, count, integer, levelName, utc } from "../../lib/format";

function VersionTable({ total, versions }: Replies["history"]) {
  const [page, paging] = useSlice(versions, 25);
  if (total === 0) return <Empty icon="clock" title="No version of this key is stored" />;
  return (
    <>
      <p>
        {count(total, "version is", "versions are")} stored.{" "}
        {total > 1 && "Reads see only the newest one, and compactions remove the others."}{" "}
        {total > versions.length && `The list has the newest ${integer(versions.length)}.`}
      </p>
      <DataTable label="Stored versions">
        <thead>
          <tr>
            <th class="number">Sequence number</th>
            <th>Kind</th>
            <th class="number">Size</th>
            <th>Place</th>
            <th>Expires</th>
          </tr>
        </thead>
        <tbody>
          {page.map(({ seqno, kind, value_bytes, level, table, expires_at_ms }) => (
            <tr>
              <td class="number">{integer(seqno)}</td>
              <td>
                <WriteKind kind={kind} />
              </td>
              <td class="number">{kind.startsWith("delete") ? "–" : bytes(value_bytes)}</td>
              <td>
                {table === null ? (
                  "Memtable"
                ) : (
                  <>
                    {levelName(level ?? -1)}, table <TableLink number={table} />
                  </>
                )}
              </td>
              <td>{expires_at_ms === null ? "–" : utc(expires_at_ms)}</td>
            </tr>
          ))}
        </tbody>
      </DataTable>
      <Pager paging={paging} />
    </>
  );
}

export function Versions({ db, name }: { db: string; name: string }) {
  const query = useReply("history", { db, key: name });
  return <Loaded query={query}>{(history) => <VersionTable {...history} />}</Loaded>;
}
