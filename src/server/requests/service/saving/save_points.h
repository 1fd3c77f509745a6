// The value of Redis's directive `save`: pairs of seconds and changes. A snapshot is due once both
// numbers of any pair have been reached since the previous one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "service/directives/given_values.h"

namespace beachdb::service {

// Thread safety: thread-safe, but only one thread may call Append.
class SavePoints {
 public:
  static constexpr std::string_view kDefaultOfRedis = "3600 1 300 100 60 10000";

  // Adds the pairs in `text`, as a further line of redis.conf does. An empty text removes all
  // pairs. Returns kInvalidArgument if the text is malformed.
  Status Append(std::string_view text);

  // Returns whether Append has succeeded, even with an empty text.
  bool is_given() const { return values_.Get(kName).has_value(); }
  bool empty() const { return ToString().empty(); }
  std::string ToString() const { return values_.Get(kName).value_or(""); }
  bool IsDue(std::uint64_t seconds, std::uint64_t changes) const;

 private:
  static constexpr std::string_view kName = "save";

  GivenValues values_;
};

}  // namespace beachdb::service
