#include "tools/migrate/snapshot_copy.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/crc32c.h"
#include "base/strings.h"
#include "base/try.h"
#include "io/file_system.h"
#include "text/numbers.h"
#include "tools/beach/load_target.h"
#include "tools/cli/descriptor.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/progress.h"
#include "types/transfer/follow_state.h"

namespace beachdb::tools {
namespace {

constexpr const char* kSnapshotName = "the snapshot of Redis";

// Unlike /tmp, this directory is on a disk, and survives a reboot.
std::string SnapshotDirectory() {
  const char* const chosen = std::getenv("TMPDIR");
  return chosen != nullptr && *chosen != '\0' ? chosen : "/var/tmp";
}

// Returns the parts of the piece's bytes, each of which takes one command.
Result<std::vector<std::string_view>> PartsOfPiece(const RdbPiece& piece,
                                                   const SizeLimits& limits) {
  if (piece.is_chunk) return std::vector<std::string_view>{piece.bytes};
  auto parts = PiecesOfString(piece.bytes, limits);
  if (parts.ok()) return parts;
  return RefusedWrite(
      parts.error(),
      fmt::format("the key '{}' in database {}", EscapeBytes(piece.key), piece.database), "");
}

void AppendSnapshotPart(std::string& commands, const RdbPiece& piece, std::string_view part) {
  const std::string expiry = std::to_string(types::HoldExpiry(piece.expires_at_ms));
  Client::Words words = {"SET", piece.key, part};
  if (part.data() != piece.bytes.data()) {
    words[0] = "APPEND";
  } else if (piece.is_chunk) {
    words = {"BEACH.IMPORT", piece.key, expiry, part};
  } else if (piece.expires_at_ms != 0) {
    words.insert(words.end(), {"PXAT", expiry});
  }
  AppendFollowedCommand(commands, static_cast<std::uint64_t>(piece.database), words);
}

// Appends the commands that replace the server's libraries of functions, and the end of each.
void AppendLibraries(std::string& commands, std::vector<std::size_t>& bounds,
                     const RdbInput& input) {
  AppendFollowedCommand(commands, 0, Client::Words{"FUNCTION", "FLUSH"});
  bounds.push_back(commands.size());
  for (const auto& library : input.libraries()) {
    AppendFollowedCommand(commands, 0, Client::Words{"FUNCTION", "LOAD", library.second});
    bounds.push_back(commands.size());
  }
}

void AppendIndexes(std::string& commands, std::vector<std::size_t>& bounds, const RdbInput& input) {
  for (const rdb_keys::IndexDefinition& index : input.indexes()) {
    for (const Client::Words& words : index.Commands())
      AppendFollowedCommand(commands, static_cast<std::uint64_t>(index.database), words);
    bounds.push_back(commands.size());
  }
}

FollowPosition WithPhase(FollowPosition position, FollowPosition::Phase phase) {
  position.phase = phase;
  return position;
}

}  // namespace

SnapshotFile::SnapshotFile(const FollowPosition& position)
    : path_(fmt::format("{}/beach-snapshot-{:08x}-{}.rdb", SnapshotDirectory(),
                        crc32c::Value(position.id), position.offset)) {}

SnapshotFile::~SnapshotFile() {
  if (fd_ >= 0) ::close(fd_);
}

Error SnapshotFile::Failed(const char* doing) const {
  return {Code::kShutDown, fmt::format("{} {}: {}; the variable TMPDIR names the directory for "
                                       "the snapshot",
                                       doing, path_, std::strerror(errno))};
}

Status SnapshotFile::Create() {
  if (::unlink(path_.c_str()) != 0 && errno != ENOENT) return Failed("replacing");
  fd_ = ::open(path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  return fd_ < 0 ? Failed("creating") : OkStatus();
}

Result<bool> SnapshotFile::Open() {
  // Other users can create files in the directory.
  fd_ = ::open(path_.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  if (fd_ < 0 && (errno == ENOENT || errno == EACCES)) return false;
  struct stat about {};
  if (fd_ < 0 || ::fstat(fd_, &about) != 0) return Failed("opening");
  return about.st_uid == ::geteuid();
}

Status SnapshotFile::Append(std::string_view bytes) {
  return WriteAll(fd_, bytes) ? OkStatus() : Failed("writing");
}

Status SnapshotFile::Sync() {
  if (::fsync(fd_) != 0) return Failed("syncing");
  const Status synced = PosixFileSystem().SyncDirectory(SnapshotDirectory());
  return synced.ok() ? synced : Error(Code::kShutDown, synced.error().message());
}

Result<std::uint64_t> SnapshotFile::Rewind() {
  const off_t size = ::lseek(fd_, 0, SEEK_END);
  if (size < 0 || ::lseek(fd_, 0, SEEK_SET) != 0) return Failed("reading");
  return static_cast<std::uint64_t>(size);
}

Result<std::size_t> SnapshotFile::Read(std::span<char> out) {
  const ssize_t got = ReadSome(fd_, out);
  if (got < 0) return Failed("reading");
  return static_cast<std::size_t>(got);
}

void SnapshotFile::Remove() const {
  if (::unlink(path_.c_str()) != 0 && errno != ENOENT)
    Say("beach", fmt::format("note: cannot remove {}: {}", path_, std::strerror(errno)));
}

Status SnapshotCopy::Copy(const SnapshotSource& source, const FollowPosition& complete) {
  ASSIGN_OR_RETURN(const bool has_keys, target_.HasKeys());
  if (!has_keys) {
    const auto read = [&](std::span<char> out) {
      Result<std::size_t> got = source.read(out);
      if (got.ok()) received_ += *got;
      return got;
    };
    RdbInput input(kSnapshotName, read, if_unsupported_, kBeforeAllExpiriesMs);
    return Load(input, source.size, complete);
  }
  const bool was_copying = position_.phase == FollowPosition::Phase::kCopying;
  const SnapshotFile previous(position_);
  SnapshotFile file(complete);
  RETURN_IF_ERROR(file.Create());
  Status copied = Download(source, file);
  if (copied.ok()) copied = CheckAndLoad(source, file, complete);
  if (!has_written_) file.Remove();
  if (has_written_ && was_copying && previous.path() != file.path()) previous.Remove();
  return copied;
}

Status SnapshotCopy::Resume() {
  if (position_.phase != FollowPosition::Phase::kCopying) return OkStatus();
  SnapshotFile file(position_);
  ASSIGN_OR_RETURN(const bool exists, file.Open());
  if (!exists) return OkStatus();
  // The run that saved the file was allowed to skip these items.
  if (position_.skipped > 0) if_unsupported_ = IfUnsupported::kSkip;
  RETURN_IF_ERROR(report_.Event("copying", "loading the saved snapshot " + file.path()));
  Status loaded = CheckAndLoad({}, file, WithPhase(position_, FollowPosition::Phase::kFollowing));
  if (loaded.ok() || has_written_ || loaded.error().code() == Code::kBusy) return loaded;
  return Error(loaded.error().code(),
               fmt::format("{}; to continue without this snapshot, delete {}",
                           loaded.error().message(), file.path()));
}

Status SnapshotCopy::Download(const SnapshotSource& source, SnapshotFile& file) {
  RETURN_IF_ERROR(report_.Event(
      "saving", fmt::format("saving it in {}, so that beachd keeps its keys until it is complete",
                            file.path())));
  Progress progress(report_.console(), "saving ", Progress::kBytes);
  std::string buffer(1u << 20, '\0');
  for (std::uint64_t saved = 0;;) {
    ASSIGN_OR_RETURN(const std::size_t got, source.read(buffer));
    if (got == 0) return file.Sync();
    RETURN_IF_ERROR(file.Append(std::string_view(buffer).substr(0, got)));
    saved += got;
    progress.Show(saved, saved, source.size);
  }
}

Status SnapshotCopy::CheckAndLoad(const SnapshotSource& source, SnapshotFile& file,
                                  FollowPosition complete) {
  const auto read = [&](std::span<char> out) {
    source.keep_alive();
    Result<std::size_t> got = file.Read(out);
    if (got.ok()) received_ += *got;
    return got;
  };
  ASSIGN_OR_RETURN(const std::uint64_t size, file.Rewind());
  RdbInput input(kSnapshotName, read, if_unsupported_, kBeforeAllExpiriesMs);
  std::uint64_t pieces = 0;
  for (Progress progress(report_.console(), "checking", Progress::kBytes);; ++pieces) {
    ASSIGN_OR_RETURN(const bool more, input.Next());
    if (!more) break;
    progress.Show(received_, received_, size);
  }
  if (pieces == 0 && !source.may_be_empty) {
    return Error(Code::kInvalidArgument,
                 "the new snapshot of Redis is empty, and would delete all keys of the copy: keep "
                 "the copy with --detach, or allow the deletion with --replace");
  }
  complete.skipped = input.skipped();
  RETURN_IF_ERROR(file.Rewind());
  input.Restart();
  received_ = 0;
  Status loaded = Load(input, size, std::move(complete));
  if (loaded.ok()) file.Remove();
  if (loaded.ok() || !has_written_ || loaded.error().code() == Code::kBusy) return loaded;
  return Error(loaded.error().code(),
               fmt::format("{}; the snapshot stays in {}, and the next `beach follow` loads it "
                           "unless you delete it",
                           loaded.error().message(), file.path()));
}

Status SnapshotCopy::AddKeys(RdbInput& input, Batch& batch, const FollowPosition& position,
                             const std::function<void(std::string_view)>& on_key) {
  // A full chunk has hundreds of rows, so it counts as many pieces. This keeps refusals rare.
  constexpr std::size_t kPiecesMax = 2048;
  constexpr std::size_t kPiecesOfFullChunk = 64;
  const std::size_t bytes_max = std::min<std::uint64_t>(1u << 20, target_.bytes_max() / 8);
  for (std::size_t pieces = 0;;) {
    ASSIGN_OR_RETURN(const bool more, input.Next());
    if (!more) return OkStatus();
    ASSIGN_OR_RETURN(const auto parts, PartsOfPiece(input.piece(), target_.limits()));
    for (const std::string_view part : parts) {
      if (pieces >= kPiecesMax || batch.commands.size() + part.size() > bytes_max) {
        RETURN_IF_ERROR(StoreBatch(batch.commands, batch.bounds, position));
        batch = {};
        pieces = 0;
      }
      AppendSnapshotPart(batch.commands, input.piece(), part);
      batch.bounds.push_back(batch.commands.size());
    }
    pieces += input.piece().more ? kPiecesOfFullChunk : 1;
    if (!input.piece().more) on_key(input.piece().key);
  }
}

Status SnapshotCopy::Update(RdbInput& input, const std::function<void(std::string_view)>& on_key) {
  const FollowPosition position = position_;
  Batch batch;
  RETURN_IF_ERROR(AddKeys(input, batch, position, on_key));
  return batch.commands.empty() ? OkStatus() : StoreBatch(batch.commands, batch.bounds, position);
}

Status SnapshotCopy::Run(std::uint64_t database, std::span<const Client::Words> commands) {
  const FollowPosition position = position_;
  Batch batch;
  for (const Client::Words& words : commands) {
    AppendFollowedCommand(batch.commands, database, words);
    batch.bounds.push_back(batch.commands.size());
  }
  return batch.commands.empty() ? OkStatus() : StoreBatch(batch.commands, batch.bounds, position);
}

Status SnapshotCopy::Load(RdbInput& input, std::uint64_t size, FollowPosition complete) {
  std::uint64_t keys = 0;
  Batch batch;
  AppendFollowedCommand(batch.commands, 0, Client::Words{"FLUSHALL"});
  batch.bounds.push_back(batch.commands.size());
  {
    Progress progress(report_.console(), "copying", "keys");
    RETURN_IF_ERROR(AddKeys(input, batch, WithPhase(complete, FollowPosition::Phase::kCopying),
                            [&](std::string_view) { progress.Show(++keys, received_, size); }));
  }
  AppendLibraries(batch.commands, batch.bounds, input);
  AppendIndexes(batch.commands, batch.bounds, input);
  complete.database = input.stream_database();
  complete.skipped = input.skipped();
  RETURN_IF_ERROR(StoreBatch(batch.commands, batch.bounds, complete));
  for (const std::string& note : input.Notes()) Say("beach", note);
  return report_.Event("copied",
                       fmt::format("copied {} ({})", Counted(keys, "key"), FormatBytes(received_)));
}

Status SnapshotCopy::StoreBatch(std::string_view commands, std::span<const std::size_t> bounds,
                                const FollowPosition& position) {
  const Status stored =
      target_.Apply(commands.substr(bounds.front(), bounds.back() - bounds.front()), position);
  if (stored.ok()) {
    position_ = position;
    has_written_ = true;
  }
  if (stored.ok() || stored.error().code() == Code::kBusy) return stored;
  if (bounds.size() <= 2) return RefusedWrite(stored.error(), "a key of the snapshot", "");
  const std::size_t middle = bounds.size() / 2;
  RETURN_IF_ERROR(StoreBatch(commands, bounds.first(middle + 1),
                             WithPhase(position, FollowPosition::Phase::kCopying)));
  return StoreBatch(commands, bounds.subspan(middle), position);
}

Status StoreInShards(Remote& cluster, RdbInput& input, Consent& consent,
                     const std::function<void(std::string_view)>& on_key) {
  constexpr std::uint32_t kPiecesMax = 1000;
  constexpr std::size_t kBytesMax = 1u << 20;
  for (WriteBatch batch;;) {
    ASSIGN_OR_RETURN(const bool more, input.Next());
    if (!more) {
      RETURN_IF_ERROR(input.PutServerData(batch));
      return WriteToAllDatabases(cluster, batch, consent);
    }
    RETURN_IF_ERROR(input.PutPiece(batch));
    if (!input.piece().more) on_key(input.piece().key);
    if (batch.count() < kPiecesMax && batch.bytes().size() < kBytesMax) continue;
    RETURN_IF_ERROR(WriteToAllDatabases(cluster, batch, consent));
    batch.Clear();
  }
}

}  // namespace beachdb::tools
