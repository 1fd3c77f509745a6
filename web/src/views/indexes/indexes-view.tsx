import { PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { usePages } from "../../hooks/use-pages";
import { useSession } from "../../shell/session";
import { IndexCard } from "./index-card";

const POLL_MS = 2000;
const PAGE_SIZE = 20;

function NoIndexes() {
  const { sharded, reads_all } = useSession();
  return (
    <Empty icon="search" title={sharded ? "No indexes in this shard" : "No indexes"}>
      FT.CREATE creates an index.
      {sharded && " An index belongs to the shard that holds its whole database."}
      {!reads_all && " You see only the indexes whose keys you may all read."}
    </Empty>
  );
}

export function IndexesView() {
  const query = usePages("indexes", { limit: PAGE_SIZE }, POLL_MS);
  return (
    <>
      <PageHeader
        title="Indexes"
        subtitle="A search index covers the hashes or the JSON documents under its prefixes, and changes with each write."
      />
      <Loaded query={query}>
        {({ indexes }) =>
          indexes.length === 0 ? (
            <NoIndexes />
          ) : (
            indexes.map((index) => <IndexCard key={`${index.db} ${index.name}`} index={index} />)
          )
        }
      </Loaded>
      <Pager paging={query.paging} />
    </>
  );
}
