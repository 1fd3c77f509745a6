#include "tools/beach/server_records.h"

#include <cstddef>
#include <cstdint>

#include "base/try.h"
#include "rdb_keys/stored_libraries.h"
#include "search/catalog.h"
#include "server_base/option_keys.h"
#include "server_base/own_write_key.h"
#include "types/body_keys.h"
#include "types/receipt.h"
#include "types/transfer/contents.h"
#include "types/transfer/follow_state.h"

namespace beachdb::tools {

Result<std::vector<ServerRange>> FindServerRanges(types::Records& records) {
  constexpr std::string_view kIndexStateKey = "\xff\xffni";
  std::vector<ServerRange> ranges;
  const auto add_key = [&](std::string_view key) {
    ranges.push_back({std::string(key), std::string(key) + '\0'});
  };
  const auto add_prefix = [&](std::string_view prefix) {
    ranges.push_back({std::string(prefix), std::string(prefix)});
    ++ranges.back().to.back();
  };
  std::string value;
  ASSIGN_OR_RETURN(const bool has_counter, records.Get(types::kLastIdKey, value));
  if (has_counter && value.size() == sizeof(std::uint64_t)) {
    add_key(types::kLastIdKey);
    add_prefix(types::kBodyPrefix);
    add_prefix(types::kOwnerPrefix);
    add_prefix(types::kCleanupPrefix);
  }
  ASSIGN_OR_RETURN(const bool is_followed, records.Get(types::kFollowKey, value));
  if (is_followed) add_key(types::kFollowKey);
  ASSIGN_OR_RETURN(const bool has_index, records.Get(kIndexStateKey, value));
  const bool has_expiry_index = has_index && (value.empty() || value == "1");
  if (has_expiry_index) {
    add_key(kIndexStateKey);
    add_prefix("\xff\xffx");
    add_prefix("\xff\xffy");
  }
  ASSIGN_OR_RETURN(const bool has_options,
                   records.Get(std::string(kNamedOptionPrefix) + "maxmemory", value));
  if (has_options || has_expiry_index) add_key(kStoredOptionPrefix);
  // The names of these records show by themselves that the server has written them.
  for (const char* name : {"job-queues", "maxmemory", "stream-idmp", "users"})
    add_prefix(std::string(kNamedOptionPrefix) + name);
  add_prefix(types::kStagePrefix);
  add_key(kOwnWriteKey);
  ASSIGN_OR_RETURN(const bool has_functions, records.Get(rdb_keys::kLibraryIndexBegin, value));
  if (has_functions && value.empty()) add_prefix(rdb_keys::kLibraryIndexBegin);
  ASSIGN_OR_RETURN(const bool has_receipts, types::HasReceiptCounter(records));
  if (has_receipts) {
    add_key(types::kJobDatabasesKey);
    add_prefix(types::kLastReceiptKey);
  }
  ASSIGN_OR_RETURN(const bool has_indexes, search::HasIndexCounter(records));
  if (has_indexes) add_prefix(types::kLastIndexKey);
  return ranges;
}

bool IsScriptRecord(std::string_view key) {
  constexpr std::string_view kPrefix = "\xff\xffs";
  constexpr std::size_t kDigestSize = 40;
  if (rdb_keys::IsLibraryTextKey(key)) return true;
  if (!key.starts_with(kPrefix) || key.size() == kPrefix.size()) return false;
  const char letter = key[kPrefix.size()];
  const std::string_view rest = key.substr(kPrefix.size() + 1);
  const auto consists_of = [rest](std::string_view digits) {
    return !rest.empty() && rest.find_first_not_of(digits) == std::string_view::npos;
  };
  if (letter == 'k' || letter == 't')
    return rest.size() == kDigestSize && consists_of("0123456789abcdef");
  return letter == 'q' ? consists_of("0123456789") : letter == 'n' && rest.empty();
}

}  // namespace beachdb::tools
