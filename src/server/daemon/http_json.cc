#include "daemon/http_json.h"

#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "base/base64.h"
#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "base/utf8.h"
#include "commands/command_runner.h"
#include "service/errors.h"

namespace beachdb::server {

void JsonBody::Bytes(std::string_view name, std::string_view bytes) {
  const bool base64 = !IsUtf8(bytes);
  parts_.push_back({fmt::format("\"{}{}\":\"", name, base64 ? "_base64" : ""), bytes, base64});
  Raw("\"");
}

void JsonBody::Record(std::string_view key, std::string_view value, std::uint64_t expires_at_ms) {
  Raw("{");
  Bytes("key", key);
  parts_.back().json += ',';
  Bytes("value", value);
  EndRecord(expires_at_ms);
}

void JsonBody::Collection(std::string_view key, std::string_view type,
                          std::uint64_t expires_at_ms) {
  Raw("{");
  Bytes("key", key);
  parts_.back().json += fmt::format(R"(,"value":null,"type":"{}")", type);
  EndRecord(expires_at_ms);
}

void JsonBody::EndRecord(std::uint64_t expires_at_ms) {
  parts_.back().json +=
      expires_at_ms != 0 ? fmt::format(",\"expires_at_ms\":{}}}", expires_at_ms) : "}";
}

template <typename Emit>
Status JsonBody::Encode(Emit emit) const {
  // Values are encoded in pieces of this size. Base64 encodes 3 bytes at a time, so a multiple of 3
  // ensures that only the last piece ends with padding.
  constexpr std::size_t kPieceBytes = 3 * 4096;
  for (const Part& part : parts_) {
    RETURN_IF_ERROR(emit(part.json));
    for (std::string_view rest = part.bytes; !rest.empty();) {
      std::size_t size = std::min(rest.size(), kPieceBytes);
      // Extend the piece so that it does not split a UTF-8 character.
      while (!part.base64 && size < rest.size() && (rest[size] & 0xc0) == 0x80) ++size;
      const std::string piece =
          part.base64 ? Base64Encode(rest.substr(0, size)) : JsonQuote(rest.substr(0, size));
      RETURN_IF_ERROR(emit(part.base64 ? std::string_view(piece)
                                       : std::string_view(piece).substr(1, piece.size() - 2)));
      rest.remove_prefix(size);
    }
  }
  return OkStatus();
}

Result<HttpResponse> JsonBody::Finish(service::Service& service, std::uint64_t deadline) const {
  const std::uint64_t size_max = service.settings.max_request_size;
  std::size_t size = 0;
  RETURN_IF_ERROR(Encode([&](std::string_view piece) -> Status {
    size += piece.size();
    if (size <= size_max) return service::CheckDeadline(service, deadline);
    service.metrics.too_large.Add();
    return service::InvalidArgument("the JSON would be larger than " + FormatBytes(size_max) +
                                    " (max-request-size): read the value through the main port");
  }));
  HttpResponse response{.charge = std::make_shared<service::Charge>(service.memory)};
  RETURN_IF_ERROR(response.charge->Grow(size));
  response.body.reserve(size);
  RETURN_IF_ERROR(Encode([&](std::string_view piece) {
    response.body += piece;
    return service::CheckDeadline(service, deadline);
  }));
  return response;
}

}  // namespace beachdb::server
