import { useState } from "preact/hooks";
import { get } from "../../api/client";
import { Meter } from "../../components/layout";
import { Loaded } from "../../components/states";
import { useQuery } from "../../hooks/use-query";
import { count, integer } from "../../lib/format";

// The pause between two pages limits the load on the server's disk.
const PAUSE_MS = 100;
const LINKS_MAX = 50;

interface Props {
  number: number;
  link: (block: number) => string;
}

interface Progress {
  next: string | null;
  total: number;
  checked: number;
  skipped: number;
  damaged: number[];
}

function Running({ number, link }: Props) {
  const query = useQuery<Progress>(
    `verify ${number}`,
    async (before) => {
      if (before?.next === null) return before;
      const { blocks, next, total } = await get("blocks", {
        number,
        cursor: before?.next,
        limit: 256,
      });
      const damaged = blocks.filter(({ state }) => state === "damaged").map(({ index }) => index);
      const intact = blocks.filter(({ state }) => state === "ok").length;
      return {
        next,
        total: total ?? 0,
        checked: (before?.checked ?? 0) + intact + damaged.length,
        skipped: (before?.skipped ?? 0) + blocks.length - intact - damaged.length,
        damaged: [...(before?.damaged ?? []), ...damaged],
      };
    },
    ({ next }) => (next === null ? null : PAUSE_MS),
  );
  return (
    <Loaded query={query}>
      {({ next, total, checked, skipped, damaged }) => (
        <div class="progress" role="status" aria-busy={next !== null}>
          <p>
            Verified {integer(checked)} of {count(total, "block")}, and found{" "}
            {count(damaged.length, "damaged block")}.{" "}
            {skipped > 0 && `Use beach verify to check the ${count(skipped, "skipped block")}.`}
          </p>
          {next !== null && <Meter label="Verification" fraction={checked / total} />}
          <div class="chips">
            {damaged.slice(0, LINKS_MAX).map((index) => (
              <a key={index} class="chip damaged" href={link(index)}>
                Block {index}
              </a>
            ))}
          </div>
        </div>
      )}
    </Loaded>
  );
}

/** Verifies all data blocks of a table on request, and links to the damaged ones. */
export function Verification(props: Props) {
  const [running, setRunning] = useState(false);
  return (
    <>
      <div>
        <button class="button" onClick={() => setRunning(!running)}>
          {running ? "Close the verification" : "Verify all blocks"}
        </button>
      </div>
      {running && <Running {...props} />}
    </>
  );
}
