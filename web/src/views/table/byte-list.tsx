import { useState } from "preact/hooks";
import type { ByteLine } from "../../api/types";
import { DataTable } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Loaded, Notice } from "../../components/states";
import { usePages } from "../../hooks/use-pages";
import { fromHex, hexPairs, printable } from "../../lib/escaped";
import { count, integer, label, sentence } from "../../lib/format";
import { groupNeighbours } from "../../lib/groups";

const SECTIONS: Record<string, string> = {
  stored: "As stored in the file",
  contents: "After decompression",
};

// The colours only help the eye to tell fields apart, so an unknown field needs none.
const FIELD_TONES: [RegExp, string][] = [
  [/^(entry \d+: )?(value)\b/, "ok"],
  [/^(entry \d+: )?(seqno)\b/, "violet"],
  [/^(prefix "|head |entry \d+: (bytes of the key|those behind))/, "info"],
  [/^(\w+ )?checksum\b/, "sand"],
];

// A longer field starts folded, so that compressed bytes do not hide the fields after them.
const FIELD_LINES_MAX = 6;
const FOLDED_LINES = 3;

function Field({ lines }: { lines: [ByteLine, ...ByteLine[]] }) {
  const [open, setOpen] = useState(false);
  const [{ meaning }] = lines;
  const tone = FIELD_TONES.find(([field]) => field.test(meaning))?.[1] ?? "neutral";
  const long = lines.length > FIELD_LINES_MAX;
  return (
    <>
      {(long && !open ? lines.slice(0, FOLDED_LINES) : lines).map(
        ({ offset, hex, repeat }, index) => (
          <tr key={offset}>
            <td class="offset">{offset.toString(16).padStart(8, "0")}</td>
            <td class="hex">
              <span class={`tone-${tone}`}>{hexPairs(fromHex(hex))}</span>
              {repeat > 1 && ` × ${integer(repeat)}`}
            </td>
            <td class="characters">{printable(fromHex(hex))}</td>
            <td class="meaning">{index === 0 && meaning}</td>
          </tr>
        ),
      )}
      {long && (
        <tr key="fold">
          <td />
          <td colSpan={3}>
            <button class="chip" aria-expanded={open} onClick={() => setOpen(!open)}>
              {open
                ? "Show fewer lines"
                : `Show ${count(lines.length - FOLDED_LINES, "more line")}`}
            </button>
          </td>
        </tr>
      )}
    </>
  );
}

function Sections({ lines }: { lines: ByteLine[] }) {
  return (
    <>
      {groupNeighbours(lines, (a, b) => a.section === b.section).map((section) => (
        <tbody class="bytes" key={section[0].section}>
          <tr>
            <th colSpan={4} scope="rowgroup">
              {SECTIONS[section[0].section] ?? label(section[0].section)}
            </th>
          </tr>
          {groupNeighbours(section, (a, b) => a.meaning === b.meaning).map((field) => (
            <Field key={field[0].offset} lines={field} />
          ))}
        </tbody>
      ))}
    </>
  );
}

/** Shows the bytes of one part of a table, with the meaning of each field. */
export function ByteList({ number, part }: { number: number; part: string }) {
  const query = usePages("bytes", { number, part, limit: 512 });
  return (
    <>
      <Loaded query={query}>
        {({ problem, lines }) => (
          <>
            {problem !== null && (
              <Notice tone="error" title="The server could not verify this part">
                {sentence(problem)}
              </Notice>
            )}
            <DataTable label="Bytes">
              <thead>
                <tr>
                  <th>Offset</th>
                  <th>Bytes</th>
                  <th class="characters">Text</th>
                  <th>Meaning</th>
                </tr>
              </thead>
              <Sections lines={lines} />
            </DataTable>
          </>
        )}
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}
