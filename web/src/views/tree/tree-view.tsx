import type { Memtable } from "../../api/types";
import { PageHeader } from "../../components/layout";
import { Loaded, NeedsRight, Notice } from "../../components/states";
import { isNewDatabase } from "../../lib/new-database";
import type { Route } from "../../lib/route";
import { useSession } from "../../shell/session";
import { Activity } from "./activity";
import { Diagram } from "./diagram";
import { TableList } from "./table-list";
import { useTree } from "./use-tree";

const entriesOf = (memtables: Memtable[]) =>
  memtables.reduce((sum, { entries }) => sum + entries, 0);

function LiveTreeView({ wanted }: { wanted: string }) {
  const session = useSession();
  return (
    <Loaded query={useTree()}>
      {(tree) => (
        <>
          {tree.tables.length === 0 && isNewDatabase(session, entriesOf(tree.memtables)) && (
            <Notice tone="info" title="The database is empty">
              New writes appear in a memtable first. When the memtable is full, a flush writes it to
              a table in level 0.
            </Notice>
          )}
          <Diagram tree={tree} wanted={wanted} />
          <Activity jobs={tree.jobs} />
          {tree.tables.length > 0 && <TableList tables={tree.tables} wanted={wanted} />}
        </>
      )}
    </Loaded>
  );
}

export function TreeView({ parameters }: Pick<Route, "parameters">) {
  return (
    <>
      <PageHeader
        title="LSM tree"
        subtitle="Keys ascend from left to right. The width of a range is its share of the stored data."
      />
      {useSession().reads_all ? (
        <LiveTreeView wanted={parameters.key ?? ""} />
      ) : (
        <NeedsRight right="reads_all" subject="the LSM tree" />
      )}
    </>
  );
}
