#include "undo/indexed_size.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/try.h"
#include "search/write/document_size.h"
#include "search/write/indexer.h"

namespace beachdb::undo {
namespace {

// Holds the records of one document and of its index. Nothing in it expires.
class OneDocumentStore final : public search::Store, public types::Records {
 public:
  static constexpr std::string_view kName = "document";

  types::Records& records() override { return *this; }
  Result<std::optional<types::Record>> Find(std::string_view /*key*/) override {
    const auto found = all_.find(kName);
    if (found == all_.end()) return std::optional<types::Record>();
    return std::optional(types::Record{kName, found->second, 0, /*is_metadata=*/true});
  }
  using types::Records::ScanKeys;
  Status ScanKeys(std::string_view /*from*/, std::string_view /*to*/,
                  const types::RecordVisitor& /*visit*/) override {
    return Error(Code::kNotSupported, "a single document has no keys to scan");
  }
  std::uint64_t now_ms() const override { return 0; }
  bool HasExpired(std::uint64_t /*expires_at_ms*/) override { return false; }

  Result<bool> Get(std::string_view key, std::string& value) override {
    const auto found = all_.find(key);
    if (found != all_.end()) value = found->second;
    return found != all_.end();
  }
  // The visitor gets copies, because it may write.
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const types::RecordVisitor& visit) override {
    if (from >= to) return OkStatus();
    std::vector<std::pair<std::string, std::string>> range(all_.lower_bound(from),
                                                           all_.lower_bound(to));
    if (order == ScanOrder::kReverse) std::ranges::reverse(range);
    for (const auto& [key, value] : range) {
      ASSIGN_OR_RETURN(const bool wants_more, visit({key, value}));
      if (!wants_more) break;
    }
    return OkStatus();
  }
  Status Put(const types::Record& record) override {
    all_.insert_or_assign(std::string(record.key), std::string(record.value));
    return OkStatus();
  }
  Status Delete(std::string_view key) override {
    all_.erase(std::string(key));
    return OkStatus();
  }
  Status DeleteRange(std::string_view from, std::string_view to) override {
    if (from < to) all_.erase(all_.lower_bound(from), all_.lower_bound(to));
    return OkStatus();
  }
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  types::InlineLimits inline_limits() const override { return {}; }

 private:
  std::map<std::string, std::string, std::less<>> all_;
  Random random_{0};
};

}  // namespace

Result<std::uint64_t> PredictIndexedSize(const search::Index& index, std::string_view key,
                                         const types::Contents& value) {
  const search::Schema& schema = index.schema;
  if (value.type != (schema.is_on_json ? types::Type::kJson : types::Type::kHash) ||
      !schema.Covers(key))
    return std::uint64_t{0};
  // A hash can be huge, so only its first field and the indexed ones are kept, without their TTLs.
  std::string rows;
  RETURN_IF_ERROR(value.visit([&](types::Row row) {
    if (rows.empty() || std::ranges::count(schema.fields, row[0], &search::Field::identifier) > 0)
      types::AppendRow(rows, row.first(std::min<std::size_t>(row.size(), 2)));
    return true;
  }));
  if (rows.empty()) return std::uint64_t{0};
  OneDocumentStore store;
  RETURN_IF_ERROR(types::AddChunk({store, OneDocumentStore::kName, value.type},
                                  {.type = value.type, .rows = rows}));
  RETURN_IF_ERROR(search::Indexer(store, index).Reindex(key));
  return search::EstimateIndexedSize(store, index.keys, key);
}

}  // namespace beachdb::undo
