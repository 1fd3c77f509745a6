#include "tools/beach/large_strings.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"
#include "service/settings.h"

namespace beachdb::tools {

Client::Words SizeLimits::Request() {
  return {"CONFIG", "GET", "max-value-size", "max-request-size", "client-memory"};
}

Result<SizeLimits> SizeLimits::Of(const Answer& answer) {
  service::Settings settings;
  settings.max_value_size = UINT64_MAX;
  settings.max_request_size = UINT64_MAX;
  settings.client_memory = UINT64_MAX;
  for (std::size_t i = 0; i + 1 < answer.items.size(); i += 2) {
    ASSIGN_OR_RETURN(const service::Setting* const option,
                     service::FindSetting(answer.items[i].bytes.value_or("")));
    RETURN_IF_ERROR(option->Set(settings, answer.items[i + 1].bytes.value_or("")));
  }
  // A connection may use half of client-memory. It holds a request in a buffer that grows by half,
  // and then copies it.
  return SizeLimits{
      .value = settings.max_value_size,
      .request = std::min<std::uint64_t>(settings.max_request_size, settings.client_memory / 5)};
}

Result<std::vector<std::string_view>> PiecesOfString(std::string_view value,
                                                     const SizeLimits& limits) {
  if (value.size() > limits.value) {
    return Error(
        Code::kInvalidArgument,
        fmt::format("the value has {} bytes, but the server allows {}: raise its max-value-size",
                    value.size(), limits.value));
  }
  // The other half of a request is left for the key, and for the other clients.
  if (value.size() <= limits.request / 2) return std::vector{value};
  const std::size_t size = std::clamp<std::uint64_t>(limits.request / 2, 1, kStringPieceBytes);
  std::vector<std::string_view> pieces;
  for (std::size_t at = 0; at < value.size(); at += size) pieces.push_back(value.substr(at, size));
  return pieces;
}

}  // namespace beachdb::tools
