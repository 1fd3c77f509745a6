// Fuzzes the RDB reader. The input is read as a file, and as a payload of RESTORE with a valid
// checksum. The rows, the reports and the error must not depend on how the source splits the file.
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/coding.h"
#include "base/try.h"
#include "rdb/payload.h"
#include "rdb/reader.h"

namespace beachdb::rdb {
namespace {

constexpr std::size_t kBytesMax = 1u << 20;

// Describes what was read. A checksum keeps it small, because rows can repeat large field names.
struct Digest {
  void Add(std::string_view text) { checksum = ExtendChecksum(checksum + text.size(), text); }
  std::uint64_t checksum = 0;
};

Status AddRows(ValueType type, const std::function<Result<Row>()>& next, Digest& digest) {
  while (true) {
    ASSIGN_OR_RETURN(const Row row, next());
    if (row.empty()) return OkStatus();
    const bool may_have_three = type == ValueType::kHash || type == ValueType::kBloom;
    const bool has_pairs = may_have_three || type == ValueType::kSortedSet;
    const bool has_three = may_have_three && row.size() == 3;
    CHECK(type == ValueType::kStream ? row.size() >= 4
                                     : has_three || row.size() == (has_pairs ? 2 : 1));
    for (const std::string_view text : row) digest.Add(text);
  }
}

Status AddKeys(Reader& reader, Digest& digest) {
  while (true) {
    ASSIGN_OR_RETURN(const Key* const key, reader.NextKey());
    if (key == nullptr) return OkStatus();
    digest.Add(key->name);
    RETURN_IF_ERROR(AddRows(
        key->type, [&] { return reader.NextRow(); }, digest));
  }
}

std::uint64_t DigestOfFile(std::string_view file, std::size_t piece_size) {
  Digest digest;
  std::string_view rest = file;
  Reader reader(
      [&]() -> Result<std::string_view> {
        const std::string_view piece = rest.substr(0, piece_size);
        rest.remove_prefix(piece.size());
        return piece;
      },
      {.bytes_max = kBytesMax, .now_ms = 1000, .on_unsupported = [&](const Unsupported& data) {
         digest.Add(data.ToString());
         return OkStatus();
       }});
  digest.Add(AddKeys(reader, digest).ToString());
  CHECK(reader.offset() + reader.unread().size() + rest.size() == file.size());
  return digest.checksum;
}

void ReadAsPayload(std::string payload) {
  PutFixed64(payload, ExtendChecksum(0, payload));
  if (!HasValidChecksum(payload)) return;
  PayloadReader reader(payload, {.bytes_max = kBytesMax});
  if (HoldsString(payload)) {
    const Result<std::string> value = reader.ReadString();
    if (value.ok()) CHECK(*PayloadReader(EncodeStringPayload(*value), {}).ReadString() == *value);
  } else if (const Result<ValueType> type = reader.Open(); type.ok()) {
    Digest digest;
    static_cast<void>(AddRows(
        *type, [&] { return reader.NextRow(); }, digest));
  }
}

}  // namespace
}  // namespace beachdb::rdb

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace beachdb::rdb;
  const std::string input(data, data + size);
  CHECK(DigestOfFile(input, SIZE_MAX) == DigestOfFile(input, 1 + size % 7));
  ReadAsPayload(input);
  return 0;
}
