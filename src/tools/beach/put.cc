#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <limits>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "tools/beach/database.h"
#include "tools/import/input_file.h"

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
  if (*arguments.value == "-" && common.kept == nullptr && InputIsWaiting()) {
    Say("beach", "note: the value is a dash; use --from-file - to read standard input");
  }
  return ArgumentBytes(common, *arguments.value);
}

}  // namespace

Outcome Put(const Common& common, const PutArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(const std::string key, ArgumentBytes(common, arguments.key));
  ASSIGN_OR_RETURN(const std::string value, ValueOf(common, arguments));
  WriteBatch batch;
  if (arguments.if_absent) RETURN_IF_ERROR(batch.RequireAbsent(key));
  if (arguments.if_equals) {
    ASSIGN_OR_RETURN(const std::string expected, ArgumentBytes(common, *arguments.if_equals));
    RETURN_IF_ERROR(batch.RequireEqual(key, expected));
  }
  RETURN_IF_ERROR(arguments.expires_in
                      ? batch.PutExpiring(key, value, SecondsFromNow(*arguments.expires_in))
                      : batch.Put(key, value));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenDatabase(common, IfMissing::kCreate));
  RETURN_IF_ERROR(db.Write(batch));
  RETURN_IF_ERROR(db.Close());
  if (common.json) console.WriteLine(JsonObject().Add("put", 1).Text());
  return kExitDone;
}

}  // namespace beachdb::tools
