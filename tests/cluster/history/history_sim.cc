#include "tests/cluster/history/history_sim.h"

#include <algorithm>
#include <memory>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/try.h"
#include "server_base/archive_view.h"
#include "service/keyspace.h"
#include "types/string/string.h"
#include "types/transfer/chunk.h"

namespace beachdb::cluster_test {

std::string TextOfKey(types::Records& records, const types::Record& record) {
  const std::string ttl =
      record.expires_at_ms == 0 ? "" : fmt::format(" @{}", record.expires_at_ms);
  std::string buffer;
  if (types::IsString(record))
    return fmt::format("string {}{}", types::ReadString(records, record, buffer).value(), ttl);
  const types::Collection collection = types::Collection::Open(records, record).value();
  std::vector<std::string> rows;
  const Status visited = types::VisitContents(collection, [&](types::Row row) -> Result<bool> {
    // An idle poll changes the times of a consumer, which is no difference.
    if (row[0] == "consumer") row = row.first(3);
    rows.push_back(fmt::format("{}", fmt::join(row, "=")));
    return true;
  });
  EXPECT_EQ(visited.ToString(), "ok");
  if (collection.metadata.type != types::Type::kList) std::ranges::sort(rows);
  return fmt::format("{} {}{}", types::NameOf(collection.metadata.type), fmt::join(rows, ","), ttl);
}

HistorySim::HistorySim(std::uint64_t seed) : SimCluster(seed) {
  settings.archive = "sim://bucket";
  settings.inline_elements = 3;
  open_store = [this](int i) -> Result<std::unique_ptr<objects::ObjectStore>> {
    return std::unique_ptr<objects::ObjectStore>(std::make_unique<SimStore>(bucket, machine(i)));
  };
}

void HistorySim::StartServer() {
  node(AddNode()).settings.cluster = service::kClusterOff;
  Start(0);
  AwaitArchived();
}

void HistorySim::StartMember() {
  settings.memory = 1u << 30;  // allows 32 replicas
  Form(1);
  AwaitArchived();
}

std::uint64_t HistorySim::Mark() {
  Pass(10);
  const std::uint64_t time_ms = machine(0).clock().WallMicros() / 1000;
  Pass(10);
  return time_ms;
}

void HistorySim::AwaitArchived() {
  WaitUntil("the archive has all writes", [this] {
    Pass(1500);
    const ArchiveStatus status = ShardOf(0).archive->status();
    return status.problem.empty() && status.restorable_from_ms != 0 &&
           status.oldest_unarchived_ms == 0;
  });
}

Result<Differences> HistorySim::Compare(const history::Interval& interval,
                                        const history::KeyFilter& filter) {
  Differences found;
  const auto text = [](const history::KeyState& state) {
    return state.record ? TextOfKey(*state.records, *state.record) : "";
  };
  const Result<history::Coverage> read = history::VisitDifferences(
      source, interval, filter, "/scratch", [&](const history::KeyDifference& key) {
        const std::string stored = service::StoredKey(key.database, key.key);
        EXPECT_TRUE(found.try_emplace(stored, text(key.before), text(key.after)).second) << key.key;
        return OkStatus();
      });
  EXPECT_FALSE(reader.file_system().Exists("/scratch").value());
  RETURN_IF_ERROR(read);
  downloaded = read->bytes;
  return found;
}

Result<history::ChangeSummary> HistorySim::Summarize(const history::ChangeQuery& query) const {
  return history::SummarizeChanges(source, query, "/scratch");
}

std::string HistorySim::WritesOf(const history::KeyQuery& query) const {
  const Result<history::KeyHistory> found = history::ReadKeyHistory(source, query);
  if (!found.ok()) return found.error().message();
  std::string text;
  for (const history::KeyWrite& write : found->writes)
    text += fmt::format("{} {} {}\n", write.action, write.type, write.description);
  return text;
}

}  // namespace beachdb::cluster_test
