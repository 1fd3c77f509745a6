import { getEach } from "../../api/client";
import type { SearchIndex } from "../../api/types";
import { PageHeader } from "../../components/layout";
import { Pager } from "../../components/pager";
import { Empty, Loaded } from "../../components/states";
import { usePagedQuery } from "../../hooks/use-pages";
import { byDatabase, mergePages } from "../../lib/merge";
import { useSession } from "../../shell/session";
import { MissingShards, useCoverage } from "../shards/shard-scope";
import { IndexCard } from "./index-card";

const POLL_MS = 2000;
const PAGE_SIZE = 20;
const BY_NAME = byDatabase(({ name }: SearchIndex) => name);

function NoIndexes() {
  const { reads_all } = useSession();
  return (
    <Empty icon="search" title="No indexes">
      FT.CREATE creates an index.
      {!reads_all && " You see only the indexes whose keys you may all read."}
    </Empty>
  );
}

export function IndexesView() {
  // A hashed database has no indexes.
  const coverage = useCoverage((shard) => shard.whole_databases.length > 0);
  const query = usePagedQuery(
    JSON.stringify(coverage.shards),
    async (cursor) => {
      const replies = await getEach(coverage.shards, "indexes", { cursor, limit: PAGE_SIZE });
      const pages = replies.map(({ indexes, next }) => ({ items: indexes, next }));
      return mergePages(pages, PAGE_SIZE, BY_NAME);
    },
    { interval: () => POLL_MS },
  );
  return (
    <>
      <PageHeader
        title="Indexes"
        subtitle="A search index covers the hashes or the JSON documents under its prefixes, and changes with each write."
      />
      <MissingShards coverage={coverage} subject="indexes" />
      <Loaded query={query}>
        {({ items: indexes }) =>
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
