import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { fileNumber } from "../lib/format";
import { href } from "../lib/route";
import { useSession } from "../shell/session";

/** Is false where the replies come from another node, whose tables this page cannot open. */
export const HasTables = createContext(true);

/** Names a table, and links to it if the user may open it. */
export function TableLink({ number }: { number: number }) {
  const { reads_all } = useSession();
  if (!useContext(HasTables) || !reads_all) return <span class="mono">{fileNumber(number)}</span>;
  return (
    <a class="mono" href={href("table", { number })}>
      {fileNumber(number)}
    </a>
  );
}
