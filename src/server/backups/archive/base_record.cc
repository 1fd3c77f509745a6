#include "archive/base_record.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "archive/text_object.h"
#include "base/hash.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kBaseRecordLabel = "beachdb-archive-base";

Result<BaseFile> TakeBaseFile(TextObjectReader& lines) {
  ASSIGN_OR_RETURN(std::string_view rest, lines.Take("file"));
  const std::string_view name = TakeField(rest, ' ');
  const std::optional<std::uint64_t> size = ParsePlainNumber(TakeField(rest, ' '));
  const std::optional<std::uint64_t> head_hash = ParseHexDigits(TakeField(rest, ' '), 16);
  const std::optional<std::uint64_t> hash = ParseHexDigits(TakeField(rest, ' '), 16);
  const std::optional<PieceFolder> folder = ParsePieceFolderText(rest);
  if (!IsBaseFileName(name) || !size || *size > kBaseFileBytesMax || !head_hash || !hash || !folder)
    return lines.Malformed(R"("file <name> <size> <hash> <hash> <folder>")");
  return BaseFile{std::string(name), *size, *head_hash, *hash, *folder};
}

Result<ShardBase> TakeShardBase(TextObjectReader& lines) {
  constexpr std::uint64_t kAmountMax = std::uint64_t{1} << 48;  // keeps the sums from overflowing
  ASSIGN_OR_RETURN(std::string_view rest, lines.Take("shard"));
  const std::optional<std::uint64_t> shard = ParsePlainNumber(TakeField(rest, ' '));
  const std::optional<std::uint64_t> number = ParsePlainNumber(TakeField(rest, ' '));
  const std::optional<std::uint64_t> files = ParsePlainNumber(TakeField(rest, ' '));
  const std::optional<std::uint64_t> bytes = ParsePlainNumber(TakeField(rest, ' '));
  const std::optional<std::uint64_t> new_bytes = ParsePlainNumber(rest);
  if (!shard || *shard > UINT32_MAX || !number || *number == 0 || !files || !bytes || !new_bytes ||
      std::max({*files, *bytes, *new_bytes}) > kAmountMax)
    return lines.Malformed(R"("shard <shard> <base> <files> <bytes> <new bytes>")");
  return ShardBase{static_cast<cluster::ShardNumber>(*shard), *number, *files, *bytes, *new_bytes};
}

Result<ShardList> TakeShardList(TextObjectReader& lines) {
  ASSIGN_OR_RETURN(ShardList list, TakeShardSettings(lines));
  while (!lines.at_end()) {
    ASSIGN_OR_RETURN(list.shards.emplace_back(), TakeShardBase(lines));
  }
  if (!list.is_complete()) return lines.Malformed("shards that cover each slot once");
  return list;
}

}  // namespace

Result<ShardList> TakeShardSettings(TextObjectReader& lines) {
  ASSIGN_OR_RETURN(const std::string_view kinds, lines.Take("layout"));
  ShardList list{.layout = {std::string(kinds)}};
  if (!list.layout.is_valid()) return lines.Malformed("the letter w or h for each database");
  ASSIGN_OR_RETURN(const std::uint64_t replicas, lines.TakeNumber("replicas"));
  if (replicas == 0 || replicas > cluster::kShardedNodesMax)
    return lines.Malformed("a possible number of replicas");
  list.replicas = static_cast<std::uint32_t>(replicas);
  return list;
}

bool ShardList::is_complete() const {
  std::size_t next_slot = 0;
  for (const ShardBase& base : shards) {
    if (!cluster::IsShardNumber(base.shard) || base.shard == cluster::kRootShard ||
        cluster::SlotsOf(base.shard).first != next_slot)
      return false;
    next_slot += cluster::SlotsOf(base.shard).size();
  }
  return next_slot == cluster::kSlots;
}

std::uint64_t BaseRecord::bytes() const {
  std::uint64_t sum = 0;
  for (const BaseFile& file : files) sum += file.size;
  return sum;
}

const BaseFile* BaseRecord::Find(std::string_view name) const {
  const auto found = std::ranges::lower_bound(files, name, {}, &BaseFile::name);
  return found != files.end() && found->name == name ? &*found : nullptr;
}

std::string EncodeBaseRecord(const BaseRecord& record) {
  std::string text = BeginTextObject(kBaseRecordLabel, record.log);
  text += fmt::format("number {}\nposition {}\ntime {}\nsegment {}\n", record.number,
                      record.position, record.time_ms, record.segment);
  for (const BaseFile& file : record.files) {
    text += fmt::format("file {} {} {:016x} {:016x} {}\n", file.name, file.size, file.head_hash,
                        file.hash, PieceFolderText(file.folder));
  }
  if (const std::optional<ShardList>& list = record.sharded) {
    text += fmt::format("layout {}\nreplicas {}\n", list->layout.kinds, list->replicas);
    for (const ShardBase& base : list->shards) {
      text += fmt::format("shard {} {} {} {} {}\n", base.shard, base.number, base.files, base.bytes,
                          base.new_bytes);
    }
  }
  return EndTextObject(std::move(text));
}

Result<BaseRecord> DecodeBaseRecord(std::string_view text) {
  ASSIGN_OR_RETURN(TextObjectReader lines, TextObjectReader::Open(text, kBaseRecordLabel));
  BaseRecord record;
  record.log = lines.log();
  ASSIGN_OR_RETURN(record.number, lines.TakeNumber("number"));
  if (record.number == 0) return lines.Malformed("a number above 0");
  ASSIGN_OR_RETURN(record.position, lines.TakeNumber("position"));
  ASSIGN_OR_RETURN(record.time_ms, lines.TakeNumber("time"));
  ASSIGN_OR_RETURN(record.segment, lines.TakeNumber("segment"));
  if (record.segment > record.position) return lines.Malformed("at most the base's position");
  if (record.log.log == 0 && lines.is_at("layout")) {
    ASSIGN_OR_RETURN(record.sharded, TakeShardList(lines));
  }
  while (!lines.at_end()) {
    ASSIGN_OR_RETURN(BaseFile file, TakeBaseFile(lines));
    if (!record.files.empty() && file.name <= record.files.back().name)
      return lines.Malformed("a name after " + record.files.back().name);
    if (file.folder.number > record.number)
      return lines.Malformed("a folder of this base or of an earlier one");
    record.files.push_back(std::move(file));
  }
  return record;
}

struct FileHasher::State {
  XXH3_state_t whole = {};
  std::string head;
};

FileHasher::FileHasher() : state_(std::make_unique<State>()) { XXH3_64bits_reset(&state_->whole); }

FileHasher::~FileHasher() = default;

void FileHasher::Add(std::string_view bytes) {
  if (bytes.empty()) return;
  state_->head.append(bytes.substr(0, kFileHeadBytes - state_->head.size()));
  XXH3_64bits_update(&state_->whole, bytes.data(), bytes.size());
}

std::uint64_t FileHasher::head_hash() const { return Hash64(state_->head); }

std::uint64_t FileHasher::hash() const { return XXH3_64bits_digest(&state_->whole); }

}  // namespace beachdb::archive
