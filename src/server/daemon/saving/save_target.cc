#include "daemon/saving/save_target.h"

#include <algorithm>
#include <climits>
#include <optional>

#include <fmt/format.h>

#include "base/parse_number.h"
#include "base/strings.h"
#include "base/try.h"
#include "rdb/stream_node.h"
#include "rdb_keys/write_value.h"
#include "service/errors.h"
#include "types/transfer/chunk.h"

namespace beachdb::server {

SaveTarget::SaveTarget(const service::Settings& settings, std::string_view predecessor)
    : version_{INT_MAX, 0} {
  const std::uint64_t chosen = settings.save_for;
  const bool is_auto = chosen == service::kSaveForAuto;
  is_beachdb_ = chosen == service::kSaveForBeachDb ||
                (is_auto && !settings.starts_like_redis && predecessor.empty());
  // Valkey's packages install it under Redis's name too, so that name proves nothing.
  const bool was_valkey = predecessor.starts_with("valkey");
  const bool is_valkey =
      is_auto ? settings.has_valkey_name || was_valkey : chosen == service::kSaveForValkey;
  product_ = is_valkey ? rdb::Product::kValkey : rdb::Product::kRedis;
  name_ = is_valkey ? "Valkey" : "Redis";
  if (!is_auto || is_valkey != was_valkey) return;
  std::string_view number = predecessor.substr(predecessor.find(' ') + 1);
  const std::optional<int> major = TakeLeadingNumber<int>(number);
  if (!major || !number.starts_with('.')) return;
  number.remove_prefix(1);
  version_ = {*major, TakeLeadingNumber<int>(number).value_or(0)};
  name_ += fmt::format(" {}.{}", version_[0], version_[1]);
  if (IsOlderThan({7, 0}, {0, 0}))
    warnings_.emplace("version", name_ + " cannot load it; go back to Redis 7 or later");
}

Result<std::string> SaveTarget::ObstacleOf(const types::Collection& collection) const {
  const types::Metadata& metadata = collection.metadata;
  std::string obstacle;
  if (metadata.type == types::Type::kBloom) {
    obstacle = "is a Bloom filter with BeachDB's own bit layout";
  } else if (metadata.has(types::kFieldTtls) && IsOlderThan({7, 4}, {9, 0})) {
    obstacle = "is a hash whose fields have TTLs";
  } else if (rdb_keys::IsSimplifiedFor(collection, rdb::Product::kValkey) &&
             (product_ == rdb::Product::kValkey || version_ < Version{8, 8})) {
    obstacle = "is a stream with idempotent producers or released entries";
  } else if (metadata.type == types::Type::kStream && IsOlderThan({8, 8}, {9, 1})) {
    RETURN_IF_ERROR(types::VisitContents(collection, [&](types::Row row) -> Result<bool> {
      const auto found = std::ranges::find_if(row, rdb::AbortsOlderServers);
      if (row[0] != "entry" || found == row.end()) return true;
      obstacle = fmt::format("is a stream whose entry {} has a string of exactly {} bytes", row[1],
                             found->size());
      return false;
    }));
  }
  return obstacle;
}

Status SaveTarget::CheckCollection(int database, std::string_view key,
                                   const types::Collection& collection) {
  if (is_beachdb_) return OkStatus();
  // No file shows whether its server had the module.
  if (collection.metadata.type == types::Type::kJson && !warnings_.contains("json")) {
    warnings_.emplace("json", fmt::format("{} needs its JSON module for keys such as '{}'", name_,
                                          EscapeBytes(key)));
  }
  ASSIGN_OR_RETURN(const std::string obstacle, ObstacleOf(collection));
  if (obstacle.empty()) return OkStatus();
  return service::InvalidArgument(
      fmt::format("'{}' in database {} {}, which {} cannot load: change or delete that key; if "
                  "you will not go back to that program, name another one in the option save-for, "
                  "as in CONFIG SET save-for beachdb",
                  EscapeBytes(key), database, obstacle, name_));
}

void SaveTarget::NoteIndex(const rdb_keys::IndexDefinition& index) {
  if (is_beachdb_) return;
  warnings_.emplace("index", fmt::format("{} loads the documents, but needs FT.CREATE again for "
                                         "indexes such as {}",
                                         name_, index.Describe()));
}

}  // namespace beachdb::server
