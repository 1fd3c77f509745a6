import { useMemo, useState } from "preact/hooks";
import { Choice } from "../../components/controls";
import { EscapedText } from "../../components/escaped-text";
import { Badge, Card, DataTable } from "../../components/layout";
import { Pager } from "../../components/pager";
import { TableLink } from "../../components/table-link";
import { useSlice } from "../../hooks/use-pages";
import { toBytes } from "../../lib/escaped";
import { bytes, count, integer } from "../../lib/format";
import type { Run } from "./model";

type Order = "level" | "id" | "bytes" | "tombstones";

/** Lists the tables of the diagram as text. With a key, it lists those whose range contains it. */
export function TableList({ tables, wanted }: { tables: Run[]; wanted: string }) {
  const [order, setOrder] = useState<Order>("level");
  const listed = useMemo(() => {
    const key = toBytes(wanted);
    const result = tables.filter(({ from, to }) => key === "" || (from <= key && key <= to));
    return order === "level" ? result : result.sort((a, b) => b[order] - a[order]);
  }, [tables, wanted, order]);
  const [page, paging] = useSlice(listed, 15, `${order} ${wanted}`);

  return (
    <Card
      title="Tables"
      subtitle={count(listed.length, "table") + (wanted ? " may hold the key" : "")}
      actions={
        <Choice<Order>
          label="Order"
          current={order}
          choose={setOrder}
          options={[
            ["level", "By level"],
            ["id", "Newest"],
            ["bytes", "Largest"],
            ["tombstones", "Most tombstones"],
          ]}
        />
      }
    >
      <DataTable label="List of tables">
        <thead>
          <tr>
            <th>Table</th>
            <th class="number">Level</th>
            <th class="number">Size</th>
            <th class="number">Entries</th>
            <th class="number">Tombstones</th>
            <th>First key</th>
            <th>Last key</th>
          </tr>
        </thead>
        <tbody>
          {page.map((table) => (
            <tr key={table.id}>
              <td class="tight">
                <TableLink number={table.id} />{" "}
                {table.kind !== "table" && <Badge tone="violet">{table.kind}</Badge>}
              </td>
              <td class="number">{table.level < 0 ? "–" : table.level}</td>
              <td class="number">{bytes(table.bytes)}</td>
              <td class="number">{integer(table.entries)}</td>
              <td class="number">{integer(table.tombstones)}</td>
              <td class="text">
                <EscapedText text={table.smallest} />
              </td>
              <td class="text">
                <EscapedText text={table.largest} />
              </td>
            </tr>
          ))}
        </tbody>
      </DataTable>
      <Pager paging={paging} />
    </Card>
  );
}
