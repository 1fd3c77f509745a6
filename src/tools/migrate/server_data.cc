#include "tools/migrate/server_data.h"

#include <cstddef>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "service/keyspace.h"

namespace beachdb::tools {

Libraries LibrariesOf(const Answer& list) {
  Libraries libraries;
  for (const Answer& library : list.items) {
    std::string name, code;
    for (std::size_t i = 0; i + 1 < library.items.size(); i += 2) {
      if (library.items[i].bytes == "library_name") name = library.items[i + 1].bytes.value_or("");
      if (library.items[i].bytes == "library_code") code = library.items[i + 1].bytes.value_or("");
    }
    libraries.emplace(std::move(name), std::move(code));
  }
  return libraries;
}

Result<Libraries> ListLibraries(RedisConnection& redis) {
  constexpr Release kFirstWithFunctions = {7, 0};
  const Result<Answer> list = redis.Ask({"FUNCTION", "LIST", "WITHCODE"});
  if (list.ok()) return LibrariesOf(*list);
  if (list.error().code() != Code::kInvalidArgument) return list.error();
  ASSIGN_OR_RETURN(const std::string info, redis.Info());
  if (ReleaseIn(info, "redis_version").value_or(kFirstWithFunctions) < kFirstWithFunctions)
    return Libraries();
  return list.error();
}

Result<Libraries> ReadLibraries(RedisNodes& nodes, std::vector<std::string>& gaps) {
  Libraries all;
  std::string gap;
  for (RedisNode& node : nodes.all) {
    const Result<Libraries> listed = ListLibraries(node.connection);
    if (!listed.ok()) {
      if (listed.error().code() != Code::kInvalidArgument) return listed.error();
      gap = "no function libraries were copied, because " + listed.error().message();
      continue;
    }
    for (const auto& [name, code] : *listed) {
      if (all.emplace(name, code).first->second == code) continue;
      gap = fmt::format(
          "the primaries have different versions of the function library '{}', of which the first "
          "was copied",
          EscapeBytes(name));
    }
  }
  if (!gap.empty()) gaps.push_back(std::move(gap));
  return all;
}

// A lost connection also fails the caller's next request.
Result<rdb_keys::IndexDefinitions> ListSearchIndexes(RedisConnection& redis) {
  const auto call = [&redis](const Client::Words& words) {
    Result<Answer> answer = redis.Ask(words);
    return answer.ok() ? *std::move(answer) : Answer{answer.error()};
  };
  rdb_keys::IndexDefinitions all;
  for (int database = 0; database < service::kDatabases; ++database) {
    if (const Status selected = redis.Select(database); !selected.ok()) {
      if (selected.error().code() == Code::kInvalidArgument) break;
      return selected.error();
    }
    ASSIGN_OR_RETURN(const auto listed, rdb_keys::AskForIndexDefinitions(call, database));
    if (!listed) break;
    all.insert(all.end(), listed->begin(), listed->end());
    // Redis has only one set of indexes, which it lists in every database.
    if (!all.empty() && all.back().arguments.empty()) break;
  }
  return all;
}

Result<rdb_keys::IndexDefinitions> ReadIndexes(RedisNodes& nodes, IndexCopy which, Consent& consent,
                                               std::vector<std::string>& gaps) {
  rdb_keys::IndexDefinitions copied;
  const auto indexes = ListSearchIndexes(nodes.all.front().connection);
  if (!indexes.ok()) {
    if (indexes.error().code() != Code::kInvalidArgument) return indexes.error();
    gaps.push_back("no search indexes were copied, because " + indexes.error().message());
    return copied;
  }
  for (const rdb_keys::IndexDefinition& index : *indexes) {
    const bool is_known = !index.arguments.empty();
    if (is_known && which == IndexCopy::kKnown) {
      copied.push_back(index);
      continue;
    }
    RETURN_IF_ERROR(
        consent.Ask(fmt::format("{} is not copied{}", index.Describe(),
                                is_known ? "" : ", because Redis does not tell its definition"),
                    "drop it there and create it again with FT.CREATE after the copy"));
    gaps.push_back(index.Describe() + " must be created again with FT.CREATE");
  }
  return copied;
}

Result<std::uint64_t> CountOpenReceipts(RedisNodes& nodes) {
  if (!IsBeachd(nodes.all.front().info)) return std::uint64_t{0};
  ASSIGN_OR_RETURN(const Answer count,
                   nodes.all.front().connection.Ask({"BEACH.STORED", "RECEIPTS"}));
  return static_cast<std::uint64_t>(count.integer.value_or(0));
}

}  // namespace beachdb::tools
