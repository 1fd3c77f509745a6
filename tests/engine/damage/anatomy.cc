#include "tests/engine/damage/anatomy.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include "base/check.h"
#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "manifest/manifest_reader.h"
#include "record/record_reader.h"
#include "wal/log_format.h"
#include "wal/log_stage.h"

namespace beachdb {
namespace {

bool Hits(const std::vector<Range>& damage, const std::string& file, std::uint64_t from,
          std::uint64_t to) {
  return std::any_of(damage.begin(), damage.end(), [&](const Range& range) {
    return range.file == file && range.from < to && from < range.to;
  });
}

}  // namespace

std::string BytesInPlace(const std::string& file, const FileImage& contents) {
  std::string bytes = *contents.stored;
  bytes.resize(contents.size);
  const auto header = DecodeFileHeader(bytes, kWalMagic);
  if (!header.ok()) return bytes;
  ImageFileSystem fs({{file, contents}});
  auto opened = fs.Open(file, OpenMode::kRead, IoMode::kBuffered);
  CHECK(opened.ok());
  const auto log = UnstagedLog::Open(*std::move(opened), header->identity);
  CHECK(log.ok() && (*log)->ReadAt(0, bytes).ok());
  const auto stage = bytes.begin() + kLogStageStart;
  if (bytes.size() >= kLogDataStart) std::fill(stage, bytes.begin() + kLogDataStart, '\0');
  return bytes;
}

Anatomy::Anatomy(const Sample& sample) : sample_(sample) {
  ImageFileSystem fs(sample.image);
  const auto database = DecodeIdentity(sample.Bytes("IDENTITY"));
  const auto manifest = DecodeCurrent(sample.Bytes("CURRENT"));
  CHECK(database.ok() && manifest.ok());
  const auto loaded = LoadManifest(fs, "db", *manifest, *database);
  CHECK(loaded.ok());
  std::set<std::uint64_t> tables;
  for (const FileRef& file : loaded->state.version->AllFiles()) tables.insert(file->number);
  for (const auto& [name, bytes] : sample.image) {
    FilePlan& plan = files_[name];
    const auto parsed = ParseFileName(name);
    CHECK(parsed.has_value());
    const std::uint64_t number = parsed->number;
    std::uint64_t start = 0;
    if (parsed->type == FileType::kCurrent) plan.role = Role::kCurrent;
    if (parsed->type == FileType::kIdentity) plan.role = Role::kIdentity;
    if (parsed->type == FileType::kLock) plan.role = Role::kLock;
    if (parsed->type == FileType::kEvents) plan.role = Role::kEvents;
    if (parsed->type == FileType::kTable && tables.contains(number)) plan.role = Role::kTable;
    if (parsed->type == FileType::kManifest && number == *manifest) {
      plan.role = Role::kManifest;
      start = kFileHeaderSize;
    }
    if (parsed->type == FileType::kLog && number >= loaded->state.log_number) {
      plan.role = Role::kLog;
      start = kLogDataStart;
    }
    if (start == 0) continue;
    const FileIdentity identity{*database, number};
    auto opened = fs.Open(name, OpenMode::kRead, IoMode::kBuffered);
    CHECK(opened.ok());
    std::unique_ptr<File> file = *std::move(opened);
    std::uint64_t first_staged = UINT64_MAX;
    if (plan.role == Role::kLog) {
      auto log = UnstagedLog::Open(std::move(file), identity);
      CHECK(log.ok());
      if (!(*log)->staged().empty()) first_staged = (*log)->place();
      file = *std::move(log);
    }
    auto reader = RecordReader::Open(*file, identity, start);
    CHECK(reader.ok());
    Record record;
    for (;;) {
      const auto more = reader->Next(record);
      CHECK(more.ok());
      if (!*more) break;
      Piece piece{.offset = record.offset, .end = reader->offset()};
      if (plan.role == Role::kLog) {
        const auto entry = ParseLogRecord(record.offset, record.payload);
        CHECK(entry.ok());
        piece.first_seqno = entry->first_seqno;
        piece.durable_seqno = entry->durable_seqno;
      }
      if (piece.offset >= first_staged) {
        constexpr std::uint64_t kRecords = kLogDataStart - LogStage::kFieldSize;
        piece.staged_end = kRecords + piece.end - first_staged;
        piece.staged_offset =
            piece.offset == first_staged ? kLogStageStart : kRecords + piece.offset - first_staged;
      }
      plan.pieces.push_back(piece);
    }
  }
}

const Model* Anatomy::OlderFor(const std::vector<Range>& damage) const {
  // WAL files sort by their numbers, so this loop visits the records in commit order.
  const Piece* first = nullptr;
  for (const auto& [file, plan] : files_) {
    if (plan.role != Role::kLog) continue;
    for (const Piece& piece : plan.pieces) {
      // Truncating a WAL file also removes the final positions of its staged records.
      if (Hits(damage, file, piece.offset, piece.end) ||
          Hits(damage, file, piece.staged_offset, piece.staged_end)) {
        if (first == nullptr) first = &piece;
      } else if (first != nullptr && piece.durable_seqno >= first->first_seqno) {
        return nullptr;
      }
    }
  }
  if (first == nullptr || first->first_seqno <= sample_.rested_seqno) return nullptr;
  return &sample_.states.at(first->first_seqno - 1);
}

const char* Anatomy::WhyHarmless(const std::vector<Range>& damage) const {
  const char* why = nullptr;
  for (const Range& range : damage) {
    const std::uint64_t end = std::min(range.to, sample_.SizeOf(range.file) + 1);
    // The result can change only at the boundaries of records, so check only those offsets.
    std::vector<std::uint64_t> turns = {range.from, kLogStageStart};
    for (const Piece& piece : files_.at(range.file).pieces) {
      turns.insert(turns.end(), {piece.offset, piece.end, piece.staged_offset, piece.staged_end});
    }
    for (const std::uint64_t at : turns) {
      if (at < range.from || at >= end) continue;
      why = WhyHarmless(range.file, at);
      if (why == nullptr) return nullptr;
    }
  }
  return why;
}

const char* Anatomy::WhyHarmless(const std::string& file, std::uint64_t offset) const {
  const FilePlan& plan = files_.at(file);
  switch (plan.role) {
    case Role::kEvents:
      return "EVENTS.log: lines for people";
    case Role::kLock:
      return "LOCK: a line for people";
    case Role::kLeftover:
      return "a leftover that nothing names";
    case Role::kLog:
      if (plan.pieces.empty()) return "a log without a record";
      if (offset < kLogStageStart) return nullptr;
      return std::none_of(plan.pieces.begin(), plan.pieces.end(),
                          [&](const Piece& piece) { return piece.Holds(offset); })
                 ? "the unused space of a log"
                 : nullptr;
    case Role::kManifest:
      if (offset >= plan.pieces.back().end) return "behind the last edit of a MANIFEST";
      // Truncation can remove any edit after the first. A bit flip in an edit that is not the last
      // makes the open fail, so this answer is never used for it.
      if (offset >= plan.pieces.front().end) {
        return "an edit of a MANIFEST whose inputs are still there, and say the same";
      }
      return nullptr;
    case Role::kCurrent:
    case Role::kIdentity:
    case Role::kTable:
      return nullptr;
  }
  return nullptr;
}

}  // namespace beachdb
