import type { BloomFilter, SubFilter } from "../../api/types";
import { DataTable, Facts, Meter } from "../../components/layout";
import { bytes, integer, percent } from "../../lib/format";

function SubFilterRow({ part, number }: { part: SubFilter; number: number }) {
  const fill = part.items / part.capacity;
  return (
    <tr>
      <td class="number">{number}</td>
      <td class="number">{integer(part.items)}</td>
      <td class="number">{integer(part.capacity)}</td>
      <td>
        {percent(fill)}
        <Meter fraction={fill} label={`Fill of sub-filter ${number}`} />
      </td>
      <td class="number">{part.hashes}</td>
      <td class="number">{bytes(part.bytes)}</td>
    </tr>
  );
}

export function BloomView({
  filter: { error_rate, expansion, sub_filters },
}: {
  filter: BloomFilter;
}) {
  const total = (field: keyof SubFilter) => sub_filters.reduce((sum, part) => sum + part[field], 0);
  return (
    <>
      <Facts
        facts={[
          ["Error rate", String(error_rate)],
          ["Capacity", integer(total("capacity"))],
          ["Fill", percent(total("items") / total("capacity"))],
          ["Expansion", expansion ?? "None: a full filter refuses new items"],
          ["Size of the bits", bytes(total("bytes"))],
        ]}
      />
      <DataTable label="Sub-filters">
        <thead>
          <tr>
            <th class="number">Sub-filter</th>
            <th class="number">Items</th>
            <th class="number">Capacity</th>
            <th>Fill</th>
            <th class="number">Hashes</th>
            <th class="number">Size</th>
          </tr>
        </thead>
        <tbody>
          {sub_filters.map((part, index) => (
            <SubFilterRow key={index} part={part} number={index + 1} />
          ))}
        </tbody>
      </DataTable>
    </>
  );
}
