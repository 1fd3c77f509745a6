#include "tools/import/rdb_input.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "protocol/words.h"
#include "rdb_keys/stored_libraries.h"
#include "service/keyspace.h"
#include "text/numbers.h"
#include "tools/cli/exit_code.h"

namespace beachdb::tools {
namespace {

constexpr std::string_view kAofBaseLacksWrites =
    "the file is only the base of an append-only file, and lacks the later writes in the .incr.aof "
    "files beside it";

}  // namespace

RdbInput::RdbInput(std::string name, Read read, IfUnsupported if_unsupported, std::uint64_t now_ms)
    : name_(std::move(name)),
      read_(std::move(read)),
      if_unsupported_(if_unsupported),
      now_ms_(now_ms),
      buffer_(64u << 10, '\0') {
  // A replica may use the snapshot of its primary as the base, and only the name then shows that.
  is_aof_base_ = name_.find(".base.rdb") != std::string::npos;
  Restart();
}

Status RdbInput::PutPiece(WriteBatch& batch) const {
  const std::string key = service::StoredKey(piece().database, piece().key);
  if (piece().is_chunk) return batch.PutMarked(key, piece().bytes, piece().expires_at_ms);
  return piece().expires_at_ms != 0 ? batch.PutExpiringMs(key, piece().bytes, piece().expires_at_ms)
                                    : batch.Put(key, piece().bytes);
}

Status RdbInput::PutServerData(WriteBatch& batch) const {
  for (const auto& [library, text] : libraries())
    RETURN_IF_ERROR(batch.Put(std::string(rdb_keys::kLibraryTextPrefix) + library, text));
  for (const rdb_keys::IndexDefinition& index : indexes())
    RETURN_IF_ERROR(batch.Put(index.RecordKey(), index.Encode()));
  return OkStatus();
}

void RdbInput::Restart() {
  skipped_ = scripts_ = 0;
  has_skipped_indexes_ = false;
  rdb::ReadOptions options;
  options.now_ms = now_ms_;
  options.on_unsupported = [this](const rdb::Unsupported& data) { return Skip(data); };
  options.on_aux_field = [this](std::string_view name, std::string_view value) {
    if (name == "lua") ++scripts_;
    if (name == "aof-base" && value == "1") is_aof_base_ = true;
    if (name != "repl-stream-db") return;
    stream_database_ = static_cast<std::uint64_t>(
        std::max<std::int64_t>(protocol::ParseInteger(value).value_or(0), 0));
  };
  const auto source = [this]() -> Result<std::string_view> {
    ASSIGN_OR_RETURN(const std::size_t got, read_(buffer_));
    return std::string_view(buffer_).substr(0, got);
  };
  reader_.emplace(source, std::move(options));
}

Status RdbInput::Skip(const rdb::Unsupported& data) {
  if (if_unsupported_ == IfUnsupported::kRefuse) {
    return Error(Code::kInvalidArgument,
                 fmt::format("at offset {}: {}; remove it from Redis, or use --skip-unsupported to "
                             "list and omit such data",
                             data.offset, data.ToString()));
  }
  if (++skipped_ <= printed_) return OkStatus();
  ++printed_;
  const bool keeps_key = data.kind == rdb::Unsupported::Kind::kDetail;
  Say("beach", "skipped: " + data.ToString() + (keeps_key ? "; the rest of the key is kept" : ""));
  return OkStatus();
}

Result<bool> RdbInput::Next() {
  Result<bool> more = ReadPiece();
  if (more.ok() || more.error().code() == Code::kIoError) return more;
  // The errors of a decompressor already name the file.
  const std::string& message = more.error().message();
  return Error(Code::kInvalidArgument,
               message.starts_with(name_) ? message : name_ + ": " + message);
}

Result<bool> RdbInput::ReadPiece() {
  ASSIGN_OR_RETURN(const bool more, reader_->Next());
  if (is_aof_base_ && if_unsupported_ == IfUnsupported::kRefuse) {
    return Error(Code::kInvalidArgument,
                 fmt::format("{}; fetch a snapshot from a running Redis with `redis-cli --rdb`, "
                             "or load the file as it is with --skip-unsupported",
                             kAofBaseLacksWrites));
  }
  if (!has_skipped_indexes_ && reader_->has_search_data()) {
    has_skipped_indexes_ = true;
    RETURN_IF_ERROR(Skip({.kind = rdb::Unsupported::Kind::kSearchData,
                          .what = "search indexes in the private format of Redis (FT.CREATE can "
                                  "build them again from the keys)",
                          .offset = reader_->offset()}));
  }
  if (!more) RETURN_IF_ERROR(CheckEnd());
  return more;
}

Status RdbInput::CheckEnd() {
  // If `redis-cli --rdb` writes to a pipe, it cannot remove the mark that ends a transfer.
  constexpr std::size_t kMarkSize = 40;
  std::string rest(reader_->unread());
  while (rest.size() <= kMarkSize) {
    ASSIGN_OR_RETURN(const std::size_t got, read_(buffer_));
    if (got == 0) break;
    rest.append(buffer_, 0, got);
  }
  const bool is_mark =
      rest.size() == kMarkSize && rest.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (rest.empty() || is_mark) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("at offset {}: '{}' follows the end of the RDB data{}; use a file that "
                           "SAVE or redis-cli --rdb wrote",
                           reader_->offset(), EscapeBytes(rest, 24),
                           rest[0] == '*' ? ", as in an append-only file" : ""));
}

std::vector<std::string> RdbInput::Notes() const {
  std::vector<std::string> notes;
  for (const std::string& warning : reader_->Warnings()) notes.push_back("warning: " + warning);
  if (skipped_ > 0)
    notes.push_back("note: skipped " + Counted(skipped_, "unsupported item") + ", listed above");
  if (is_aof_base_) notes.push_back(fmt::format("note: {}", kAofBaseLacksWrites));
  if (scripts_ > 0) {
    notes.push_back(fmt::format(
        "note: the script cache ({}) was not copied; clients send a script again after NOSCRIPT",
        Counted(scripts_, "script")));
  }
  return notes;
}

}  // namespace beachdb::tools
