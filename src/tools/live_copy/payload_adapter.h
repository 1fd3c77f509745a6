// Adapts the payloads of BeachDB's DUMP to the RESTORE of a Redis or Valkey. BeachDB writes the
// oldest RDB version that loses nothing, so only some hashes and streams need another form.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "tools/migrate/redis_connection.h"

namespace beachdb::tools {

struct PayloadLoss {
  std::string why;        // empty if nothing is lost; otherwise, completes "the key 'k' in ...: "
  bool keeps_key = true;  // false if the server cannot store the key at all
};

class PayloadAdapter {
 public:
  // Finds out what the server with this INFO can load.
  static Result<PayloadAdapter> For(RedisConnection& server, std::string_view info);

  // Replaces the payload if the server needs another form.
  Result<PayloadLoss> Adapt(std::string& payload) const;

 private:
  explicit PayloadAdapter(std::string_view info);

  Result<PayloadLoss> AdaptStream(std::string& payload) const;

  bool is_beachd_;
  bool has_json_ = false;
  bool has_field_ttls_of_valkey_ = false;
  bool reads_all_lengths_ = false;
  std::uint16_t version_max_ = 0;  // the newest of Redis's RDB versions that the server loads
};

}  // namespace beachdb::tools
