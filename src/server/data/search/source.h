// Reads the hash or JSON document that an index describes, and the values of its fields.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "json/meter.h"
#include "search/schema.h"
#include "search/store.h"
#include "types/hash/hash.h"

namespace beachdb::search {

// Parses a decimal number or an infinity, as a field of a hash or a query spells it. Returns
// nullopt for any other text.
std::optional<double> ParseFieldNumber(std::string_view text);

// The values of one field of a document. Only the member for the field's type is filled.
struct FieldValues {
  bool is_present = false;           // It is true even for a JSON null, which has no value.
  std::uint64_t expires_at_ms = 0;   // of a hash's field
  std::vector<std::string> strings;  // of TAG and TEXT, before they are split
  std::vector<double> numbers;       // of NUMERIC; of GEO, longitudes and latitudes in turn
  std::vector<Vector> vectors;
};

// Counts the work and the memory of one document after another. A command is charged only for the
// memory of the largest.
class DocumentMemory final : public json::Meter {
 public:
  explicit DocumentMemory(types::Records& records) : records_(records) {}

  void BeginDocument() { used_ = 0; }
  Status Spend(std::uint64_t units) override { return records_.Spend(units); }
  Status Hold(std::size_t bytes) override {
    used_ += bytes;
    return used_ <= held_ ? OkStatus() : records_.Hold(used_ - std::exchange(held_, used_));
  }

 private:
  types::Records& records_;
  std::size_t used_ = 0;
  std::size_t held_ = 0;
};

// Lifetime: a source serves one command or one time slice. The store and the schema must outlive
// it. It can open one key after another, and counts its memory only for the largest.
class Source {
 public:
  // An index describes the stored fields, and masks the expired ones when it is queried.
  enum class ExpiredFields : std::uint8_t { kHide, kShow };

  Source(Store& store, const Schema& schema, ExpiredFields expired = ExpiredFields::kHide)
      : store_(store), schema_(schema), expired_(expired), memory_(store.records()) {}
  Source(const Source&) = delete;
  Source& operator=(const Source&) = delete;

  // Opens a client's key. Returns false if it is absent, or has another type than the index.
  Result<bool> Open(std::string_view key);

  // Open begins a new document in this memory.
  DocumentMemory& memory() { return memory_; }

  // The remaining functions require that Open has returned true.
  // Returns when the key ends, by its own TTL or by those of all its fields, or 0.
  std::uint64_t expires_at_ms() const { return expires_at_ms_; }
  // REQUIRES: the index is on hashes.
  types::Hash& hash() { return *hash_; }
  // Returns the compact text of the document. REQUIRES: the index is on JSON.
  std::string_view json() const { return json_; }

  // Returns the values of a field. Returns kInvalidArgument if one does not suit its type.
  Result<FieldValues> ValuesOf(const Field& field);

 private:
  Result<FieldValues> ValuesInHash(const Field& field);
  Result<FieldValues> ValuesInJson(const Field& field);
  Status AddJsonValue(const Field& field, std::string_view value, FieldValues& values);
  Status AddJsonVector(const Field& field, std::string_view array, FieldValues& values);

  Store& store_;
  const Schema& schema_;
  const ExpiredFields expired_;
  std::string stored_key_;
  std::uint64_t expires_at_ms_ = 0;
  std::optional<types::Hash> hash_;
  std::optional<types::Collection> document_;
  std::string_view json_;
  std::string buffer_;  // the text of a large JSON document, or the latest field of a hash
  DocumentMemory memory_;
};

}  // namespace beachdb::search
