#include "tools/live_copy/payload_adapter.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "rdb/payload.h"
#include "rdb/stream_node.h"
#include "rdb/writer.h"
#include "rdb_keys/read_value.h"
#include "rdb_keys/write_value.h"
#include "tools/migrate/key_dump.h"
#include "tools/migrate/redis_nodes.h"
#include "types/collection.h"
#include "types/scratch_records.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

// Writes the collection of a payload again, as an export for that RDB version would.
Status EncodeAgain(std::string& payload, std::uint16_t version) {
  constexpr std::string_view kName = "key";
  types::ScratchRecords records;
  ASSIGN_OR_RETURN(const auto decoded, rdb_keys::DecodeCollection(payload, records));
  RETURN_IF_ERROR(types::AddChunk(types::Collection(records, kName, decoded.type),
                                  {.type = decoded.type, .rows = decoded.rows}));
  std::string metadata;
  RETURN_IF_ERROR(records.Get(kName, metadata));
  ASSIGN_OR_RETURN(const auto collection, types::Collection::Open(records, {kName, metadata}));
  payload.clear();
  rdb::Writer writer([&payload](std::string_view bytes) {
    payload += bytes;
    return OkStatus();
  });
  writer.StartPayload(rdb_keys::ValueTypeOf(collection.metadata), version);
  RETURN_IF_ERROR(rdb_keys::WriteCollection(collection, writer));
  return writer.FinishPayload();
}

// Returns the ID of the first entry of a stream that older servers cannot read, or an empty string.
Result<std::string> FindAbortingEntry(std::string_view payload) {
  rdb::PayloadReader reader(payload, {.bytes_max = SIZE_MAX});
  RETURN_IF_ERROR(reader.Open());
  for (;;) {
    ASSIGN_OR_RETURN(const rdb::Row row, reader.NextRow());
    if (row.empty() || row[0] != "entry") return std::string();
    if (std::ranges::any_of(row, rdb::AbortsOlderServers)) return std::string(row[1]);
  }
}

PayloadLoss Omitted(std::string why) { return {std::move(why), /*keeps_key=*/false}; }

}  // namespace

Result<PayloadAdapter> PayloadAdapter::For(RedisConnection& server, std::string_view info) {
  PayloadAdapter adapter(info);
  ASSIGN_OR_RETURN(adapter.has_json_, Accepts(server, {"JSON.TYPE", "key"}));
  return adapter;
}

PayloadAdapter::PayloadAdapter(std::string_view info) : is_beachd_(IsBeachd(info)) {
  if (const std::optional<Release> valkey = ReleaseIn(info, "valkey_version")) {
    version_max_ = rdb::kFirstVersionWithStream3;
    has_field_ttls_of_valkey_ = *valkey >= Release(9, 0);
    reads_all_lengths_ = *valkey >= Release(9, 1);
    return;
  }
  constexpr std::pair<Release, std::uint16_t> kVersions[] = {
      {{0, 0}, rdb::kVersionOfRedis5},
      {{7, 0}, rdb::kFirstVersionWithStream2},
      {{7, 2}, rdb::kFirstVersionWithStream3},
      {{7, 4}, rdb::kFirstVersionWithFieldTtls},
      {{8, 8}, rdb::kFirstVersionWithStream5}};
  const Release redis = ReleaseIn(info, "redis_version").value_or(Release(7, 0));
  for (const auto& [release, version] : kVersions) {
    if (redis >= release) version_max_ = version;
  }
  reads_all_lengths_ = redis >= Release(8, 8);
}

Result<PayloadLoss> PayloadAdapter::Adapt(std::string& payload) const {
  if (is_beachd_ || rdb::HoldsString(payload)) return PayloadLoss();
  ASSIGN_OR_RETURN(const rdb::ValueType type,
                   rdb::PayloadReader(payload, {.bytes_max = SIZE_MAX}).Open());
  if (type == rdb::ValueType::kBloom)
    return Omitted("it is a Bloom filter, whose bits only BeachDB can read");
  if (type == rdb::ValueType::kJson && !has_json_)
    return Omitted("it is a JSON document, and the server lacks the JSON module");
  if (type == rdb::ValueType::kStream) return AdaptStream(payload);
  if (VersionOfPayload(payload) <= version_max_) return PayloadLoss();
  if (!has_field_ttls_of_valkey_)
    return Omitted("its fields have TTLs, which need Redis 7.4 or Valkey 9");
  RETURN_IF_ERROR(EncodeAgain(payload, rdb::VersionWithFieldTtls(rdb::Product::kValkey)));
  return PayloadLoss();
}

Result<PayloadLoss> PayloadAdapter::AdaptStream(std::string& payload) const {
  if (version_max_ < rdb::kFirstVersionWithStream2)
    return Omitted("it is a stream, whose payload needs Redis 7");
  if (!reads_all_lengths_) {
    ASSIGN_OR_RETURN(const std::string entry, FindAbortingEntry(payload));
    if (!entry.empty()) {
      return Omitted(fmt::format(
          "its entry {} has a string whose length makes servers before Redis 8.8 and Valkey 9.1 "
          "abort",
          entry));
    }
  }
  const std::uint32_t version = VersionOfPayload(payload);
  if (version <= version_max_) return PayloadLoss();
  RETURN_IF_ERROR(EncodeAgain(payload, version_max_));
  if (version < rdb::kFirstVersionWithStream5) return PayloadLoss();
  return PayloadLoss{
      "only Redis 8.8 has XADD IDMP and XNACK, so the stream loses its record of idempotent IDs, "
      "and its released entries go to a consumer with an empty name"};
}

}  // namespace beachdb::tools
