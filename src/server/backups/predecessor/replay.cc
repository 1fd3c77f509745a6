#include "predecessor/replay.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <numeric>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "predecessor/aof_reader.h"
#include "predecessor/private_server.h"
#include "predecessor/snapshot_writer.h"
#include "predecessor/torn_end.h"
#include "protocol/words.h"
#include "rdb_keys/command_rewriter.h"
#include "rdb_keys/piece_reader.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/time_units.h"
#include "text/numbers.h"

namespace beachdb::predecessor {
namespace {

using service::InvalidArgument;

// Holds, for each database of Redis, the database that receives its writes. BeachDB has no SWAPDB,
// so a key is written at once to the database in which the later swaps would leave it.
using DatabaseMap = std::array<std::size_t, service::kDatabases>;

// Returns the index of the word that names another database, or 0 if the command has none.
std::size_t IndexOfOtherDatabase(protocol::Arguments words) {
  if (protocol::Is(words[0], "move")) return words.size() > 2 ? 2 : 0;
  if (!protocol::Is(words[0], "copy")) return 0;
  for (std::size_t i = words.size() - 1; i > 3; --i) {
    if (protocol::Is(words[i - 1], "db")) return i;
  }
  return 0;
}

Result<std::size_t> DatabaseNamedBy(std::string_view word) {
  const std::int64_t number = protocol::ParseInteger(word).value_or(-1);
  if (number >= 0 && number < service::kDatabases) return static_cast<std::size_t>(number);
  return InvalidArgument(fmt::format(
      "it uses database {}, but BeachDB has only the databases 0 to 15", EscapeBytes(word)));
}

// Returns whether the command stores nothing in the selected database.
bool NeedsNoDatabase(std::string_view name) {
  return protocol::Is(name, "flushall") || protocol::Is(name, "function") ||
         protocol::Is(name, "publish") || protocol::Is(name, "spublish");
}

class Replay {
 public:
  Replay(service::Service& node, const RedisFiles& files, const std::string& directory,
         const std::function<bool()>& should_stop)
      : node_(node), files_(files), should_stop_(should_stop), server_(node, directory) {}

  Status Run() {
    for (const std::string& path : files_.paths) {
      Input& input = inputs_.emplace_back();
      ASSIGN_OR_RETURN(input.file, node_.environment.file_system().Open(path, OpenMode::kRead));
      ASSIGN_OR_RETURN(input.end, input.file->Size());
      total_bytes_ += input.end;
      node_.logger.Info(fmt::format("loading Redis's file {} ({})", path, FormatBytes(input.end)));
    }
    node_.load.total_bytes = total_bytes_;
    if (total_bytes_ >= kShortLoadBytes) RETURN_IF_ERROR(node_.load.Begin(began_micros_));
    std::iota(targets_.begin(), targets_.end(), std::size_t{0});
    RETURN_IF_ERROR(ReadAll());

    const DatabaseMap origins = targets_;
    for (std::size_t i = 0; i < origins.size(); ++i) targets_[origins[i]] = i;
    is_checking_ = false;
    // A command may still extend a TTL that has passed.
    hold_ = commands_ > 0 ? types::TtlHold::kHold : types::TtlHold::kRelease;
    RETURN_IF_ERROR(server_.Open());
    RETURN_IF_ERROR(ReadAll());
    if (hold_ == types::TtlHold::kHold)
      RETURN_IF_ERROR(server_.ReleaseTtls([this] { return NoteProgress("starting the TTLs"); }));
    RETURN_IF_ERROR(server_.Finish());
    node_.logger.Info(fmt::format("read a snapshot of {}, and {} after it", Counted(keys_, "key"),
                                  Counted(commands_, "command")));
    node_.metrics.info.keys_loaded = keys_ - expired_keys_;
    node_.metrics.info.keys_expired_at_load = expired_keys_;
    return OkStatus();
  }

 private:
  // As with Redis, clients wait for a short load, so a script that never met LOADING keeps working.
  // Smaller files count as a short load until the first report.
  static constexpr std::uint64_t kShortLoadBytes = 2u << 20;
  static constexpr std::uint64_t kReportInterval = 2 * service::kSecond;

  struct Input {
    std::unique_ptr<File> file;
    std::uint64_t end = 0;  // The first pass lowers it if the file is torn.
  };

  Status NoteProgress(const std::string& state) {
    if (should_stop_ && should_stop_()) return Error(Code::kShutDown, "the server was stopped");
    if (const std::uint64_t now = node_.clock.MonotonicNanos(); now >= report_at_) {
      node_.logger.Info("loading Redis's files: " + state);
      report_at_ = now + kReportInterval;
      return node_.load.Begin(began_micros_);
    }
    return OkStatus();
  }

  // All sources share one buffer.
  rdb::ByteSource SourceOf(const Input& input, std::uint64_t from) {
    return [this, &input, at = from]() mutable -> Result<std::string_view> {
      constexpr std::uint64_t kReadBytes = 64u << 10;
      RETURN_IF_ERROR(
          NoteProgress(fmt::format("{} {} of {}", is_checking_ ? "checked" : "stored",
                                   FormatBytes(earlier_bytes_ + at), FormatBytes(total_bytes_))));
      buffer_.resize(std::min(kReadBytes, input.end - at));
      ASSIGN_OR_RETURN(const std::size_t got, input.file->ReadAt(at, buffer_));
      if (got < buffer_.size()) return Error(Code::kIoError, "the file has become shorter");
      at += got;
      if (!is_checking_) node_.load.loaded_bytes = earlier_bytes_ + at;
      return std::string_view(buffer_);
    };
  }

  Status ReadAll() {
    earlier_bytes_ = keys_ = expired_keys_ = commands_ = 0;
    for (Input& input : inputs_) {
      RETURN_IF_ERROR(ReadOne(input).WithContext(input.file->path() + ": "));
      earlier_bytes_ += input.end;
    }
    return OkStatus();
  }

  Status ReadOne(Input& input) {
    constexpr std::uint64_t kTransferMarkBytes = 40;  // `redis-cli --rdb` leaves it in a pipe.
    ASSIGN_OR_RETURN(const std::string_view front, SourceOf(input, 0)());
    const bool is_base = input.file->path().ends_with(".base.rdb");
    // A file of commands may be empty, but even the snapshot of no keys has a header.
    if (front.empty() && is_base)
      return InvalidArgument("the file has lost its snapshot; restore it from a backup");
    const bool has_snapshot = !files_.is_append_only || rdb::VersionOfHeader(front);
    const bool has_commands = files_.is_append_only && !(is_base && has_snapshot);
    if (is_checking_ && !has_commands) return OkStatus();
    std::uint64_t offset = 0;
    if (has_snapshot) {
      ASSIGN_OR_RETURN(offset, ReadSnapshot(input));
    }
    if (has_commands) {
      RETURN_IF_ERROR(ReadCommands(input, offset));
    } else {
      ASSIGN_OR_RETURN(const std::string_view rest, SourceOf(input, offset)());
      if (!rest.empty() && (rest.size() != kTransferMarkBytes || rest[0] == '*')) {
        return InvalidArgument(
            fmt::format("at offset {}: '{}' follows the end of the snapshot; an append-only file "
                        "must have the name in appendfilename",
                        offset, EscapeBytes(rest, 16)));
      }
    }
    return server_.Flush();
  }

  Status Write(std::size_t database, protocol::Arguments words, std::uint64_t offset) {
    return is_checking_ ? OkStatus() : server_.Add(targets_[database], words, offset);
  }

  // Returns the offset after the snapshot.
  Result<std::uint64_t> ReadSnapshot(const Input& input) {
    const auto refuse = [&](const rdb::Unsupported& data) -> Status {
      const std::string remedy =
          files_.is_append_only
              ? "and run BGREWRITEAOF"
              : fmt::format("or omit such data with: beach --db {} load {} --skip-unsupported",
                            node_.settings.dir, input.file->path());
      return InvalidArgument(fmt::format("at offset {}: {}; remove it in Redis, {}", data.offset,
                                         data.ToString(), remedy));
    };
    rdb_keys::PieceReader reader(SourceOf(input, 0), {.on_unsupported = refuse});
    std::optional<SnapshotWriter> writer;
    if (!is_checking_) writer.emplace(server_.shard(), hold_);
    for (;;) {
      ASSIGN_OR_RETURN(const bool more, reader.Next());
      if (reader.has_search_data()) RETURN_IF_ERROR(CheckIndexesMayBeOmitted());
      if (!more) break;
      if (writer) RETURN_IF_ERROR(WritePiece(reader.piece(), *writer));
    }
    if (writer) RETURN_IF_ERROR(writer->Flush());
    for (const auto& library : reader.libraries()) {
      const std::string_view words[] = {"FUNCTION", "LOAD", library.second};
      RETURN_IF_ERROR(Write(0, words, reader.offset()));
    }
    for (const rdb_keys::IndexDefinition& index : reader.indexes()) {
      for (const Client::Words& words : index.Commands())
        RETURN_IF_ERROR(Write(static_cast<std::size_t>(index.database), words, reader.offset()));
    }
    if (!is_checking_) {
      for (const std::string& warning : reader.Warnings()) node_.logger.Warning(warning);
    }
    return reader.offset();
  }

  // A later save replaces the file, which may hold the only definitions of those indexes.
  Status CheckIndexesMayBeOmitted() {
    if (is_requested_) return OkStatus();
    ASSIGN_OR_RETURN(is_requested_,
                     node_.environment.file_system().Exists(LoadRequestPath(node_.settings)));
    if (is_requested_) return OkStatus();
    return InvalidArgument(fmt::format(
        "it has search indexes in the private format of Redis, so you must create them again with "
        "FT.CREATE; make sure that you have their definitions, which FT.INFO shows in Redis, and "
        "run `{}`",
        LoadCommand(node_.settings)));
  }

  Status WritePiece(const rdb_keys::RdbPiece& piece, SnapshotWriter& writer) {
    keys_ += piece.more ? 0 : 1;
    if (piece.expires_at_ms != 0 && piece.expires_at_ms <= now_ms_ &&
        hold_ != types::TtlHold::kHold) {
      if (!piece.more && !files_.is_append_only) ++expired_keys_;
      return OkStatus();
    }
    const auto database = static_cast<int>(targets_[static_cast<std::size_t>(piece.database)]);
    Status added = writer.Add(piece, database);
    if (added.ok()) return added;
    return added.error().WithContext(
        fmt::format("at offset {}: the key '{}' in database {}: ", piece.offset,
                    EscapeBytes(piece.key), piece.database));
  }

  Status ReadCommands(Input& input, std::uint64_t from) {
    AofReader reader(SourceOf(input, from), from, server_.settings().max_request_size);
    DatabaseMap complete_targets = targets_;  // without the swaps of an open transaction
    std::uint64_t previous = from;            // the offset of the previous command
    selected_ = "0";
    Status damage;
    for (;;) {
      const Result<protocol::Arguments> next = reader.Next();
      if (!next.ok() && !reader.has_met_damage()) return next.error();
      if (!next.ok()) damage = next.error();
      if (reader.complete() > previous) complete_targets = targets_;
      if (!next.ok() || next->empty()) break;
      const protocol::Arguments command = *next;
      previous = reader.offset();
      const Result<std::optional<std::size_t>> database = Translate(command);
      if (!database.ok()) {
        return InvalidArgument(fmt::format(
            "at offset {}: {} '{}': {}; start Redis, remove any data that BeachDB cannot store, "
            "and "
            "run BGREWRITEAOF, which replaces the commands with their results",
            reader.offset(), EscapeBytes(command[0]),
            command.size() > 1 ? EscapeBytes(command[1]) : "", database.error().message()));
      }
      if (*database) RETURN_IF_ERROR(Write(**database, words_, reader.offset()));
    }
    targets_ = complete_targets;
    if (reader.complete() == input.end) return OkStatus();
    const auto is_command = [&](std::string_view name) {
      return node_.commands.Find(name) != nullptr;
    };
    if (damage.ok() && EndsWithCompleteCommands(reader.incomplete(), is_command)) {
      damage = InvalidArgument(
          fmt::format("at offset {}: a command is incomplete, although complete commands follow it",
                      reader.offset()));
    }
    return damage.ok() ? DropTornEnd(input, reader.complete())
                       : DropDamagedEnd(input, reader, damage.error().message());
  }

  // As in Redis, the limit counts from the damaged command, although its transaction is dropped
  // too.
  Status DropDamagedEnd(Input& input, const AofReader& reader, const std::string& damage) {
    const std::uint64_t bytes = input.end - reader.offset();
    const bool is_last = &input == &inputs_.back();
    if (!is_last || bytes >= node_.settings.aof_load_corrupt_tail_max_size) {
      return InvalidArgument(fmt::format(
          "{}; the file is damaged, so restore it from a backup, or {}", damage,
          is_last ? fmt::format("give up its last {} with --aof-load-corrupt-tail-max-size {}",
                                Counted(bytes, "byte"), bytes + 1)
                  : "repair it at that offset"));
    }
    node_.logger.Warning(
        fmt::format("{}: {}; the load drops the last {}, as aof-load-corrupt-tail-max-size allows",
                    input.file->path(), damage, Counted(input.end - reader.complete(), "byte")));
    input.end = reader.complete();
    return OkStatus();
  }

  Status DropTornEnd(Input& input, std::uint64_t end) {
    const std::string torn =
        fmt::format("at offset {}: the file ends with {} of an incomplete command or transaction",
                    end, Counted(input.end - end, "byte"));
    if (&input != &inputs_.back())
      return InvalidArgument(torn + ", although another file follows; restore it from a backup");
    if (node_.settings.aof_load_truncated == 0)
      return InvalidArgument(torn + "; drop them with --aof-load-truncated yes");
    node_.logger.Warning(fmt::format("{}: {}, which the load drops", input.file->path(), torn));
    input.end = end;
    return OkStatus();
  }

  // Puts the write that reproduces `command` into words_, and returns Redis's database for it.
  // Returns nullopt if there is nothing to write.
  Result<std::optional<std::size_t>> Translate(protocol::Arguments command) {
    constexpr std::optional<std::size_t> kNoWrite;
    if (protocol::Is(command[0], "select") && command.size() == 2) {
      selected_ = command[1];
      return kNoWrite;
    }
    ++commands_;
    if (protocol::Is(command[0], "swapdb") && command.size() == 3) {
      ASSIGN_OR_RETURN(const std::size_t first, DatabaseNamedBy(command[1]));
      ASSIGN_OR_RETURN(const std::size_t second, DatabaseNamedBy(command[2]));
      std::swap(targets_[first], targets_[second]);
      return kNoWrite;
    }
    ASSIGN_OR_RETURN(const protocol::Arguments words, rewriter_.Rewrite(command, now_ms_));
    if (words.empty()) return kNoWrite;
    if (node_.commands.Find(words[0]) == nullptr)
      return InvalidArgument("beachd does not have this command");
    words_.assign(words.begin(), words.end());
    if (const std::size_t index = IndexOfOtherDatabase(words); index != 0) {
      ASSIGN_OR_RETURN(const std::size_t other, DatabaseNamedBy(words[index]));
      words_[index] = other_database_ = std::to_string(targets_[other]);
    }
    if (NeedsNoDatabase(words[0])) return std::optional<std::size_t>(0);
    ASSIGN_OR_RETURN(const std::size_t database, DatabaseNamedBy(selected_));
    return std::optional(database);
  }

  service::Service& node_;
  const RedisFiles& files_;
  const std::function<bool()>& should_stop_;
  PrivateServer server_;
  std::vector<Input> inputs_;
  std::string buffer_;
  bool is_checking_ = true;
  bool is_requested_ = false;  // whether the user's request for the load has been found
  types::TtlHold hold_ = types::TtlHold::kHold;

  const std::uint64_t began_micros_ = node_.clock.WallMicros();
  // Redis 6 records the TTL of RESTORE as a duration, which each replay starts again.
  const std::uint64_t now_ms_ = began_micros_ / 1000;
  rdb_keys::CommandRewriter rewriter_;
  DatabaseMap targets_{};
  std::string selected_;
  std::string other_database_;
  std::vector<std::string_view> words_;

  std::uint64_t report_at_ = node_.clock.MonotonicNanos() + kReportInterval;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t earlier_bytes_ = 0;  // in the files before the current one
  std::uint64_t keys_ = 0;
  std::uint64_t expired_keys_ = 0;
  std::uint64_t commands_ = 0;
};

}  // namespace

Status BuildDatabase(service::Service& node, const RedisFiles& files, const std::string& directory,
                     const std::function<bool()>& should_stop) {
  // The object holds a whole service, which is too large for the stack.
  return std::make_unique<Replay>(node, files, directory, should_stop)->Run();
}

}  // namespace beachdb::predecessor
