import { fileNumber } from "../lib/format";
import { href } from "../lib/route";
import { useSession } from "../shell/session";

/** Names a table, and links to it if the user may open it. */
export function TableLink({ number }: { number: number }) {
  if (!useSession().reads_all) return <span class="mono">{fileNumber(number)}</span>;
  return (
    <a class="mono" href={href("table", { number })}>
      {fileNumber(number)}
    </a>
  );
}
