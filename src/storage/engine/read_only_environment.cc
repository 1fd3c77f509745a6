#include "engine/read_only_environment.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>
#include <vector>

#include "base/try.h"
#include "format/file_header.h"
#include "io/read_only_file.h"
#include "wal/log_format.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kPieceBytes = 1u << 20;

Result<std::string> ReadFront(File& file, std::size_t size) {
  std::string bytes(size, '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file.ReadAt(0, bytes));
  bytes.resize(got);
  return bytes;
}

// Returns the offset just after the last nonzero byte of `file`. The rest of the file holds
// preallocated zeros, which do not need to be copied.
Result<std::uint64_t> WrittenEnd(File& file, std::uint64_t size) {
  std::string piece(kPieceBytes, '\0');
  std::uint64_t end = 0;
  for (std::uint64_t at = 0; at < size;) {
    ASSIGN_OR_RETURN(const std::size_t got, file.ReadAt(at, piece));
    if (got == 0) break;
    const auto last = std::find_if(piece.rend() - static_cast<std::ptrdiff_t>(got), piece.rend(),
                                   [](char c) { return c != 0; });
    if (last != piece.rend()) end = at + static_cast<std::uint64_t>(piece.rend() - last);
    at += got;
    if (last == piece.rend() && at < size) at = file.SkipUnwritten(at);
  }
  return end;
}

}  // namespace

class ReadOnlyFileSystem::HeldFile final : public ReadOnlyFile {
 public:
  HeldFile(std::string path, std::shared_ptr<const Held> held)
      : ReadOnlyFile(std::move(path)), held_(std::move(held)) {}

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    if (offset >= held_->size) return std::size_t{0};
    const std::size_t got = std::min<std::uint64_t>(out.size(), held_->size - offset);
    const std::uint64_t copied = std::min<std::uint64_t>(offset, held_->bytes.size());
    const std::size_t stored = std::min<std::uint64_t>(got, held_->bytes.size() - copied);
    std::memcpy(out.data(), held_->bytes.data() + copied, stored);
    std::fill(out.begin() + static_cast<std::ptrdiff_t>(stored),
              out.begin() + static_cast<std::ptrdiff_t>(got), '\0');
    return got;
  }
  Result<std::uint64_t> Size() override { return held_->size; }
  std::uint64_t SkipUnwritten(std::uint64_t offset) override {
    return offset >= held_->bytes.size() ? held_->size : offset;
  }
  void Prefetch(std::uint64_t /*offset*/, std::uint64_t /*size*/) override {}
  std::size_t alignment() const override { return 1; }

 private:
  const std::shared_ptr<const Held> held_;
};

// A handle to a table file that HoldTable opened. Many handles can share the same open file.
class ReadOnlyFileSystem::HeldTable final : public ReadOnlyFile {
 public:
  explicit HeldTable(std::shared_ptr<const OpenTable> table)
      : ReadOnlyFile(table->file->path()), table_(std::move(table)) {}

  File& file() const { return *table_->file; }

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    return file().ReadAt(offset, out);
  }
  Result<std::uint64_t> Size() override { return file().Size(); }
  std::uint64_t SkipUnwritten(std::uint64_t offset) override {
    return file().SkipUnwritten(offset);
  }
  bool ReadWithoutWaiting(std::uint64_t offset, std::span<char> out) override {
    return file().ReadWithoutWaiting(offset, out);
  }
  bool ReadCached(std::uint64_t offset, std::span<char> out) override {
    return file().ReadCached(offset, out);
  }
  bool ReadCachedWithCrc(std::uint64_t offset, std::span<char> out, std::uint32_t* crc) override {
    return file().ReadCachedWithCrc(offset, out, crc);
  }
  void Prefetch(std::uint64_t offset, std::uint64_t size) override {
    file().Prefetch(offset, size);
  }
  void Fetch(std::uint64_t offset, std::uint64_t size) override { file().Fetch(offset, size); }
  bool IsMostlyCached() override { return file().IsMostlyCached(); }
  std::size_t alignment() const override { return file().alignment(); }

 private:
  const std::shared_ptr<const OpenTable> table_;
};

Status ReadOnlyFileSystem::Refuse(const std::string& path) {
  return Error(Code::kInvalidArgument, path + ": the database was opened read-only");
}

Result<ReadOnlyFileSystem::LogState> ReadOnlyFileSystem::HoldLog(const std::string& path,
                                                                 std::uint64_t number) {
  const auto opened = base_->Open(path, OpenMode::kRead);
  if (!opened.ok()) {
    ASSIGN_OR_RETURN(const bool exists, base_->Exists(path));
    if (exists) return opened.error();
    return LogState::kObsolete;
  }
  File& file = **opened;
  auto held = std::make_shared<Held>();
  // Copy the beginning of the WAL file first, because records must be copied from newest to oldest.
  // The beginning holds the header and the staging area, a small buffer in which the newest records
  // are collected (wal/log_stage.h).
  ASSIGN_OR_RETURN(held->bytes, ReadFront(file, kLogDataStart));
  ASSIGN_OR_RETURN(held->size, file.Size());
  ASSIGN_OR_RETURN(const std::uint64_t end, WrittenEnd(file, held->size));
  const std::uint64_t front = held->bytes.size();
  held->bytes.resize(std::max(front, end));
  for (std::uint64_t rest = held->bytes.size(); rest > front;) {
    const std::uint64_t size = std::min(rest - front, kPieceBytes);
    rest -= size;
    ASSIGN_OR_RETURN(const std::size_t got,
                     file.ReadAt(rest, std::span<char>(held->bytes).subspan(rest, size)));
    // A short read means that the file has shrunk. The writing process never truncates a WAL file
    // that it still needs, so this file must be obsolete.
    if (got < size) return LogState::kObsolete;
  }
  ASSIGN_OR_RETURN(const std::string after, ReadFront(file, kFileHeaderSize));
  const std::string_view before = std::string_view(held->bytes).substr(0, kFileHeaderSize);
  if (before != after) {
    const auto header = DecodeFileHeader(before, kWalMagic);
    const bool was_used = header.ok() && header->identity.number == number;
    return was_used ? LogState::kObsolete : LogState::kUnused;
  }
  MutexLock lock(mu_);
  held_.insert_or_assign(path, std::move(held));
  return LogState::kHeld;
}

Status ReadOnlyFileSystem::HoldTable(const std::string& path, IoMode io) {
  auto table = std::make_shared<OpenTable>();
  const std::size_t files_max = base_->OpenFilesMax();
  if (files_max != std::numeric_limits<std::size_t>::max()) {
    table->place = OpenTables::OfProcess().TakeForGood(files_max);
    if (table->place == nullptr) io = IoMode::kMapped;
  }
  ASSIGN_OR_RETURN(table->file, base_->Open(path, OpenMode::kRead, io));
  MutexLock lock(mu_);
  tables_.insert_or_assign(path, std::move(table));
  return OkStatus();
}

bool ReadOnlyFileSystem::HoldsTable(const std::string& path) const {
  MutexLock lock(mu_);
  return tables_.contains(path);
}

void ReadOnlyFileSystem::ReleaseTable(const std::string& path) {
  std::shared_ptr<const OpenTable> released;  // closed after mu_ is released
  MutexLock lock(mu_);
  const auto table = tables_.find(path);
  if (table == tables_.end()) return;
  released = std::move(table->second);
  tables_.erase(table);
}

void ReadOnlyFileSystem::DropLogs() {
  MutexLock lock(mu_);
  held_.clear();
}

void ReadOnlyFileSystem::ReadMany(std::span<ReadRequest> requests) {
  const auto below = [](ReadRequest& request) -> File* {
    auto* const held = dynamic_cast<HeldTable*>(request.file);
    return held == nullptr ? request.file : &held->file();
  };
  for (ReadRequest& request : requests) request.file = below(request);
  base_->ReadMany(requests);
}

std::uint64_t ReadOnlyFileSystem::held_bytes() const {
  MutexLock lock(mu_);
  std::uint64_t sum = 0;
  for (const auto& [path, held] : held_) sum += held->bytes.size();
  return sum;
}

Result<std::unique_ptr<File>> ReadOnlyFileSystem::Open(const std::string& path, OpenMode mode,
                                                       IoMode io) {
  if (mode != OpenMode::kRead) return Refuse(path).error();
  {
    MutexLock lock(mu_);
    if (const auto table = tables_.find(path); table != tables_.end()) {
      return std::unique_ptr<File>(std::make_unique<HeldTable>(table->second));
    }
    if (const auto held = held_.find(path); held != held_.end()) {
      return std::unique_ptr<File>(std::make_unique<HeldFile>(path, held->second));
    }
  }
  return base_->Open(path, mode, io);
}

}  // namespace beachdb
