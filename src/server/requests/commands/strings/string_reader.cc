#include "commands/strings/string_reader.h"

#include "base/try.h"

namespace beachdb::service {

Result<types::String> OpenString(Call& call, std::size_t i) {
  ASSIGN_OR_RETURN(const Found stored, call.Get(i));
  return OpenString(call, call.args[i], stored);
}

Result<types::String> OpenString(Call& call, std::string_view key, const Found& stored) {
  return types::String::Open(call.records(), RecordOf(key, stored.value_or(Value())));
}

Result<Found> StringReader::Get(std::size_t i) {
  Result<Found> stored = call_.Get(i);
  if (!stored.ok() || !*stored) return stored;
  if ((*stored)->is_metadata) return Join(call_.args[i], **stored);
  RETURN_IF_ERROR(call_.Spend((*stored)->bytes.size()));
  return stored;
}

Result<std::string_view> StringReader::Read(const types::String& string, std::uint64_t begin,
                                            std::uint64_t end) {
  const std::uint64_t bytes = end - begin;
  if (string.is_chunked() && bytes > buffer_.capacity()) {
    RETURN_IF_ERROR(call_.Expect(bytes));
    std::string().swap(buffer_);
    RETURN_IF_ERROR(call_.Grow(charge_.emplace(call_.service.memory), bytes));
  }
  return string.Read(begin, end, buffer_);
}

Result<Found> StringReader::Join(std::string_view key, const Value& metadata) {
  ASSIGN_OR_RETURN(const types::String string, OpenString(call_, key, metadata));
  ASSIGN_OR_RETURN(const std::string_view bytes, Read(string, 0, string.size()));
  return Found(Value{bytes, metadata.expires_at_ms});
}

}  // namespace beachdb::service
