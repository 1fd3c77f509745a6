#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <optional>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "tools/beach/database.h"
#include "tools/import/input_file.h"
#include "tools/inspect/recorded_clock.h"
#include "types/snapshot_records.h"
#include "types/string/string.h"

namespace beachdb::tools {
namespace {

// Returns the Unix time that is `seconds` from now. If the sum would overflow, returns the largest
// possible time, which means that the key never expires.
std::uint64_t SecondsFromNow(std::uint64_t seconds) {
  const auto now = std::chrono::duration_cast<std::chrono::seconds>(
      std::chrono::system_clock::now().time_since_epoch());
  const auto begin = static_cast<std::uint64_t>(std::max<std::int64_t>(now.count(), 0));
  return begin + std::min(seconds, std::numeric_limits<std::uint64_t>::max() - begin);
}

// Returns the contents of a file without any decoding.
Result<std::string> ReadValue(const std::string& path) {
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  constexpr std::size_t kPiece = 1u << 20;
  std::string value;
  for (;;) {
    const std::size_t had = value.size();
    value.resize(had + kPiece);
    ASSIGN_OR_RETURN(const std::size_t got, file.Read({value.data() + had, kPiece}));
    value.resize(had + got);
    if (got == 0) return value;
    if (value.size() > kMaxValueSize) {
      return Error(Code::kInvalidArgument,
                   fmt::format("{} is larger than the maximum size of a value ({})", file.name(),
                               FormatBytes(kMaxValueSize)));
    }
  }
}

// Returns whether standard input is a file or a pipe with unread data.
bool InputIsWaiting() {
  struct stat info {};
  if (::fstat(STDIN_FILENO, &info) != 0) return false;
  if (S_ISREG(info.st_mode)) return info.st_size > ::lseek(STDIN_FILENO, 0, SEEK_CUR);
  pollfd waiting{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  return S_ISFIFO(info.st_mode) && ::poll(&waiting, 1, 0) == 1 && (waiting.revents & POLLIN) != 0;
}

Result<std::string> ValueOf(const Common& common, const PutArguments& arguments) {
  if (!arguments.value) return ReadValue(arguments.from_file);
  if (*arguments.value == "-" && !arguments.force && common.kept == nullptr && InputIsWaiting()) {
    return Error(Code::kInvalidArgument,
                 "the value is a dash, but standard input has data: use --from-file - to store "
                 "that data, or add --force to store the dash");
  }
  return ArgumentBytes(common, *arguments.value);
}

// Returns the metadata of `key` if it holds the string `expected` in chunks, and nullopt otherwise.
Result<std::optional<std::string>> MetadataIfChunksEqual(const Db& db, std::string_view key,
                                                         std::string_view expected) {
  types::SnapshotRecords records(db);
  KeyLookup lookup{key};
  db.LookupKeys({&lookup, 1}, {.snapshot = &records.snapshot()});
  RETURN_IF_ERROR(lookup.status);
  if (!lookup.value) return std::optional<std::string>();
  const types::Record stored{key, lookup.value->view(), lookup.expires_at_ms, lookup.marked()};
  if (!types::IsChunkedString(stored)) return std::optional<std::string>();
  std::string buffer;
  ASSIGN_OR_RETURN(const std::string_view bytes, types::ReadString(records, stored, buffer));
  return bytes == expected ? std::optional<std::string>(stored.value) : std::nullopt;
}

Result<WriteBatch> BatchOfPut(const PutArguments& arguments, std::string_view key,
                              std::string_view value, const std::optional<std::string>& expected) {
  WriteBatch batch;
  if (arguments.if_absent) RETURN_IF_ERROR(batch.RequireAbsent(key));
  if (expected) RETURN_IF_ERROR(batch.RequireEqual(key, *expected));
  RETURN_IF_ERROR(arguments.expires_in
                      ? batch.PutExpiring(key, value, SecondsFromNow(*arguments.expires_in))
                      : batch.Put(key, value));
  return batch;
}

}  // namespace

Outcome Put(const Common& common, const PutArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, arguments.key));
  ASSIGN_OR_RETURN(const std::string value, ValueOf(common, arguments));
  std::optional<std::string> expected;
  if (arguments.if_equals) {
    ASSIGN_OR_RETURN(expected, ArgumentBytes(common, *arguments.if_equals));
  }
  ASSIGN_OR_RETURN(WriteBatch batch, BatchOfPut(arguments, key, value, expected));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToChangeKeys(common, IfMissing::kCreate));
  if (arguments.expires_in && common.remote == nullptr) {
    ASSIGN_OR_RETURN(const auto own_time, OwnClockTime(common.directory));
    if (own_time) {
      return Error(Code::kInvalidArgument,
                   "the TTLs of this database refer to its application's own clock, which beach "
                   "cannot read: let the application write the value, or write it without a TTL");
    }
  }
  // A server compares the bytes of a string in chunks. The engine can compare only its metadata.
  if (expected && common.remote == nullptr) {
    ASSIGN_OR_RETURN(const std::optional<std::string> metadata,
                     MetadataIfChunksEqual(db.local(), key, *expected));
    if (metadata) {
      ASSIGN_OR_RETURN(batch, BatchOfPut(arguments, key, value, metadata));
    }
  }
  RETURN_IF_ERROR(db.Write(batch));
  RETURN_IF_ERROR(db.Close());
  if (common.json) console.WriteLine(JsonObject().Add("put", 1).Text());
  return kExitDone;
}

}  // namespace beachdb::tools
