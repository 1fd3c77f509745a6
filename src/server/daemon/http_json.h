// Builds the JSON response to a key or range request. JSON escaping can make the body six times as
// large as the stored bytes, so its size is computed and checked against the client-memory limit
// before it is allocated.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "daemon/http_routes.h"

namespace beachdb::server {

// This class is not thread-safe.
class JsonBody {
 public:
  // Appends text that is already JSON.
  void Raw(std::string json) { parts_.push_back({std::move(json)}); }
  // Appends a field in the format of JsonObject::Bytes. The bytes must stay valid until Finish.
  void Bytes(std::string_view name, std::string_view bytes);
  // Appends a record as a JSON object. The expiry time is omitted if `expires_at_ms` is 0.
  void Record(std::string_view key, std::string_view value, std::uint64_t expires_at_ms);
  // Works like Record for a collection, which has a null value and the name of its type.
  void Collection(std::string_view key, std::string_view type, std::uint64_t expires_at_ms);

  // Encodes the body and returns the response. Returns an error if the body exceeds
  // max-request-size or client-memory, or if the monotonic clock passes `deadline`.
  Result<HttpResponse> Finish(service::Service& service, std::uint64_t deadline) const;

 private:
  struct Part {
    std::string json;
    std::string_view bytes = {};  // raw bytes that are escaped and written after `json`
    bool base64 = false;
  };

  void EndRecord(std::uint64_t expires_at_ms);
  // Passes the body to `emit` in small pieces, and stops at its first error.
  template <typename Emit>
  Status Encode(Emit emit) const;

  std::vector<Part> parts_;
};

}  // namespace beachdb::server
