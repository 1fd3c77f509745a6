#include "rdb/libraries.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/try.h"
#include "rdb/format.h"

namespace beachdb::rdb {

Status ReadLibrary(Input& input) {
  if (!input.options().on_library) return input.SkipString();
  std::string text;
  RETURN_IF_ERROR(input.AppendString(text));
  return input.options().on_library(text);
}

Status ReadLibraryPayload(std::string_view payload, ReadOptions options) {
  constexpr std::size_t kChecksumSize = 8, kFooterSize = 2 + kChecksumSize;
  if (payload.size() < kFooterSize ||
      ExtendChecksum(0, payload.substr(0, payload.size() - kChecksumSize)) !=
          LoadFixed64(&payload[payload.size() - kChecksumSize]))
    return Error(Code::kInvalidArgument, "DUMP payload version or checksum are wrong");
  const std::size_t size = payload.size() - kFooterSize;
  std::string_view unread = payload.substr(0, size);
  Input input([&unread]() -> Result<std::string_view> { return std::exchange(unread, {}); },
              std::move(options));
  while (input.offset() < size) {
    ASSIGN_OR_RETURN(const std::uint8_t opcode, input.Byte());
    if (Opcode{opcode} != Opcode::kFunction)
      return Error(Code::kInvalidArgument, "given type is not a function");
    RETURN_IF_ERROR(ReadLibrary(input));
  }
  return OkStatus();
}

}  // namespace beachdb::rdb
