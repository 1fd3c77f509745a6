// Fuzzes the MANIFEST decoders. The input is decoded as an edit and as a snapshot, and passed to
// recovery and the dump as a whole file. It is also split into correctly framed records, so that
// recovery reaches the payload parser.
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "base/check.h"
#include "format/file_names.h"
#include "manifest/manifest_dump.h"
#include "manifest/manifest_reader.h"
#include "manifest/manifest_snapshot.h"
#include "record/record_writer.h"
#include "tests/support/memory_file_system.h"

namespace beachdb {
namespace {

constexpr DatabaseId kDatabase{0xb3, 0xf0, 0xc2};
constexpr std::uint64_t kNumber = 9;

// Checks that a payload that decodes can be encoded and decoded again without change.
void TryPayload(std::string_view payload) {
  if (const auto edit = DecodeVersionEdit(payload); edit.ok()) {
    const auto again = DecodeVersionEdit(EncodeVersionEdit(*edit));
    CHECK(again.ok());
    CHECK(*again == *edit);
  }
  if (const auto snapshot = DecodeSnapshot(payload); snapshot.ok()) {
    CHECK(DecodeVersionEdit(EncodeVersionEdit(snapshot->edit)).ok());
  }
}

void TryFile(const std::string& bytes) {
  MemoryFileSystem disk;
  const std::string path = JoinPath("db", ManifestName(kNumber));
  CHECK(disk.WriteFileSynced(path, bytes).ok());
  const auto problems = DumpManifest(disk, path, {}, [](const DumpLine&) {});
  CHECK(problems.ok());
  const auto loaded = LoadManifest(disk, "db", kNumber, kDatabase);
  if (!loaded.ok()) return;
  // An accepted MANIFEST must describe a valid version whose snapshot can be encoded. The dump may
  // report only a torn tail.
  CHECK(CheckVersion(*loaded->state.version).ok());
  CHECK(*problems == (loaded->torn.empty() ? 0u : 1u));
  for (const std::string& payload : EncodeSnapshot(loaded->state, loaded->next_file_number)) {
    TryPayload(payload);
  }
}

// Builds a MANIFEST of a snapshot followed by edits. In `input`, each payload follows a two-byte
// length.
std::string Framed(std::string_view input) {
  FileHeader header{.magic = std::string(kManifestMagic), .identity = {kDatabase, kNumber}};
  std::string bytes = EncodeFileHeader(header);
  const RecordWriter writer(header.identity);
  RecordType type = RecordType::kManifestSnapshot;
  while (input.size() >= 2) {
    std::uint16_t length = 0;
    std::memcpy(&length, input.data(), sizeof length);
    input.remove_prefix(sizeof length);
    const std::string_view payload = input.substr(0, length);
    input.remove_prefix(payload.size());
    writer.AppendTo(bytes, bytes.size(), type, payload);
    type = RecordType::kManifestEdit;
  }
  return bytes;
}

}  // namespace
}  // namespace beachdb

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  beachdb::TryPayload(input);
  beachdb::TryFile(input);
  beachdb::TryFile(beachdb::Framed(input));
  return 0;
}
