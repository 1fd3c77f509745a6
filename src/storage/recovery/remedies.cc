#include "recovery/remedies.h"

#include <string_view>

#include <fmt/format.h>

#include "format/file_names.h"

namespace beachdb {

std::string MixedStatesRemedy(const std::string& directory) {
  return fmt::format(
      "the directory holds files of two states of the database, as after a backup was unpacked "
      "over it: to return to the backup, unpack it into an empty directory; to continue with the "
      "newer state, copy that into a new database (beach salvage {} NEW)",
      directory);
}

Error WithSalvageAdvice(const Error& error, const std::string& directory) {
  const auto says = [&](std::string_view text) {
    return error.message().find(text) != std::string::npos;
  };
  // An unfinished restore can only be repeated.
  if (error.code() != Code::kCorruption || says("beach salvage") || says(kRestoringName)) {
    return error;
  }
  return {error.code(),
          fmt::format("{}; to continue with what is left, copy it into a new database (beach "
                      "salvage {} NEW)",
                      error.message(), directory)};
}

}  // namespace beachdb
