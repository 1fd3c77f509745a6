// Fuzzes the replay of the Raft log, the entry decoders and raft_dump. The input is used as a whole
// log file, as one payload, and as the description of records with correct checksums, so that the
// rules between records are reached. A log that opens or is salvaged must return all its entries.
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/crc32c.h"
#include "raft_store/log_layout.h"
#include "raft_store/raft_log.h"
#include "tests/support/memory_file_system.h"
#include "tests/support/test_world.h"
#include "tools/dump/raft_dump.h"

namespace beachdb::cluster {
namespace {

constexpr GroupId kGroup = {7, 1};

void TryPayload(std::string_view payload) {
  if (const auto entry = DecodeEntry(payload); entry.ok() && !payload.empty())
    CHECK(*EncodeEntry(*entry) == payload);
  if (const auto members = DecodeMembers(payload); members.ok())
    CHECK(*EncodeMembers(*members) == payload);
  const LogEntry logged{1, 1, EntryKind::kData, std::make_shared<const std::string>(payload)};
  if (const auto entry = DecodeEntry(payload); entry.ok()) {
    const Result<ShardLife> life = LifeAfter(logged, ShardLife::kOpen);
    CHECK(life.ok() && (*life == ShardLife::kSealed) == entry->seal.has_value());
  }
}

void TryFile(const std::string& bytes) {
  MemoryFileSystem fs;
  CHECK(fs.WriteFileSynced("d/000001.raft", bytes).ok());
  CHECK(
      tools::DumpRaftDirectory(fs, "d", [](const DumpLine& line) { (void)line.ToText(64); }).ok());
  CHECK(fs.Bytes("d/000001.raft") == bytes);

  TestWorld world(fs);
  auto log = RaftLog::Open(world, "d", kGroup, {.file_bytes = 4096});
  if (!log.ok()) log = RaftLog::Salvage(world, "d", kGroup, UINT64_MAX);
  if (!log.ok() || *log == nullptr) return;
  for (const EntryOutline& outline : (*log)->Outline()) {
    const Result<LogEntry> entry = (*log)->Read(outline.index);
    CHECK(entry.ok() && entry->outline() == outline);
  }
}

// Builds a file whose base is {4, 1}. In `input`, each payload follows six bytes: the type, the
// index, the term, the previous term, the field `unsynced` and the length.
std::string Framed(std::string_view input) {
  RaftFileHeader header{.group = kGroup, .number = 1, .tag = 0x7a67, .base = {4, 1}};
  std::string bytes = EncodeRaftFileHeader(header);
  std::uint32_t checksum = header.checksum;
  while (input.size() >= 6) {
    const auto field = [&](std::size_t at) { return static_cast<std::uint8_t>(input[at]); };
    const std::string_view payload = input.substr(6, field(5));
    std::string record(kRaftRecordHeaderSize, '\0');
    StoreRaftRecordFields(record.data(), {.length = field(5),
                                          .index = field(1),
                                          .term = field(2),
                                          .previous_term = field(3),
                                          .unsynced = field(4),
                                          .type = static_cast<RaftRecordType>(field(0))});
    record += payload;
    checksum = crc32c::Extend(checksum, std::string_view(record).substr(kRaftChainedFrom));
    StoreRaftRecordChecksums(record.data(), header, bytes.size(), checksum);
    record.resize(RaftRecordSize(payload.size()));
    bytes += record;
    input.remove_prefix(6 + payload.size());
  }
  return bytes;
}

}  // namespace
}  // namespace beachdb::cluster

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(data, data + size);
  beachdb::cluster::TryPayload(input);
  beachdb::cluster::TryFile(input);
  beachdb::cluster::TryFile(beachdb::cluster::Framed(input));
  return 0;
}
