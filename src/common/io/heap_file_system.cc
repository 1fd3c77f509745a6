#include "io/heap_file_system.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "base/try.h"

namespace beachdb {
namespace {

// Holds the contents of one file in pages. A missing page, and every byte after the end of the
// file, is zero. The class is thread-safe.
class HeapBytes {
 public:
  std::uint64_t size() const {
    MutexLock lock(mu_);
    return size_;
  }

  std::size_t Read(std::uint64_t offset, std::span<char> out) const {
    MutexLock lock(mu_);
    if (offset >= size_) return 0;
    const std::size_t total = std::min<std::uint64_t>(out.size(), size_ - offset);
    for (std::size_t done = 0; done < total;) {
      const std::uint64_t at = offset + done;
      const std::size_t piece = std::min<std::uint64_t>(total - done, kPage - at % kPage);
      if (const auto page = pages_.find(at / kPage); page != pages_.end()) {
        std::memcpy(&out[done], &page->second[at % kPage], piece);
      } else {
        std::memset(&out[done], 0, piece);
      }
      done += piece;
    }
    return total;
  }

  void Write(std::uint64_t offset, std::string_view data) {
    MutexLock lock(mu_);
    while (!data.empty()) {
      auto page = pages_.find(offset / kPage);
      if (page == pages_.end()) {
        page = pages_.emplace(offset / kPage, std::make_unique<char[]>(kPage)).first;
      }
      const std::size_t piece = data.copy(&page->second[offset % kPage], kPage - offset % kPage);
      data.remove_prefix(piece);
      offset += piece;
      size_ = std::max(size_, offset);
    }
  }

  // Sets the bytes [begin, end) to zero, and extends the file to at least `end` bytes.
  void Zero(std::uint64_t begin, std::uint64_t end) {
    MutexLock lock(mu_);
    ZeroLocked(begin, end);
    size_ = std::max(size_, end);
  }

  void Resize(std::uint64_t size) {
    MutexLock lock(mu_);
    ZeroLocked(size, UINT64_MAX);
    size_ = size;
  }

 private:
  static constexpr std::uint64_t kPage = 16u << 10;  // bytes

  void ZeroLocked(std::uint64_t begin, std::uint64_t end) REQUIRES(mu_) {
    auto page = pages_.lower_bound(begin / kPage);
    while (page != pages_.end() && page->first * kPage < end) {
      const std::uint64_t start = page->first * kPage;
      const std::uint64_t from = std::max(begin, start) - start;
      const std::uint64_t to = std::min(end - start, kPage);
      if (to - from == kPage) {
        page = pages_.erase(page);
      } else {
        std::memset(&page->second[from], 0, to - from);
        ++page;
      }
    }
  }

  mutable Mutex mu_;
  std::map<std::uint64_t, std::unique_ptr<char[]>> pages_ GUARDED_BY(mu_);  // by page number
  std::uint64_t size_ GUARDED_BY(mu_) = 0;
};

class HeapFile final : public File {
 public:
  HeapFile(std::string path, std::shared_ptr<HeapBytes> bytes)
      : File(std::move(path)), bytes_(std::move(bytes)) {}

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    return bytes_->Read(offset, out);
  }
  bool ReadCached(std::uint64_t offset, std::span<char> out) override {
    return bytes_->Read(offset, out) == out.size();
  }
  Status WriteAt(std::uint64_t offset, std::string_view data) override {
    bytes_->Write(offset, data);
    return OkStatus();
  }
  Status WriteZeros(std::uint64_t offset, std::uint64_t size) override {
    bytes_->Zero(offset, offset + size);
    return OkStatus();
  }
  Status Allocate(std::uint64_t size) override { return WriteZeros(size, 0); }
  Status Truncate(std::uint64_t size) override {
    bytes_->Resize(size);
    return OkStatus();
  }
  Status Sync() override { return OkStatus(); }
  Result<std::uint64_t> Size() override { return bytes_->size(); }
  Result<std::span<char>> Map(std::uint64_t /*size*/) override {
    return Error(Code::kNotSupported, path() + ": a file in memory cannot be mapped");
  }
  void Prefetch(std::uint64_t /*offset*/, std::uint64_t /*size*/) override {}
  bool IsMostlyCached() override { return true; }
  std::size_t alignment() const override { return 1; }

 private:
  const std::shared_ptr<HeapBytes> bytes_;
};

class HeapFileSystem final : public FileSystem {
 public:
  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                     IoMode /*io*/) override {
    MutexLock lock(mu_);
    auto file = files_.find(path);
    if (file == files_.end()) {
      if (mode == OpenMode::kRead || mode == OpenMode::kReadWrite) return Missing("open", path);
      file = files_.emplace(path, std::make_shared<HeapBytes>()).first;
    } else if (mode == OpenMode::kCreate) {
      return Error(Code::kIoError, "create " + path + ": the file exists");
    } else if (mode == OpenMode::kReplace) {
      file->second->Resize(0);
    }
    return std::unique_ptr<File>(std::make_unique<HeapFile>(path, file->second));
  }

  Result<std::vector<std::string>> List(const std::string& directory) override {
    const std::string prefix = directory + '/';
    std::vector<std::string> names;
    MutexLock lock(mu_);
    for (const auto& [path, bytes] : files_) {
      if (path.starts_with(prefix)) names.push_back(path.substr(prefix.size()));
    }
    return names;
  }

  Result<bool> Exists(const std::string& path) override {
    MutexLock lock(mu_);
    return files_.contains(path);
  }

  Result<std::uint64_t> FileSize(const std::string& path) override {
    ASSIGN_OR_RETURN(const auto file, Open(path, OpenMode::kRead, IoMode::kBuffered));
    return file->Size();
  }

  Status Rename(const std::string& from, const std::string& to) override {
    MutexLock lock(mu_);
    const auto file = files_.find(from);
    if (file == files_.end()) return Missing("rename", from);
    files_[to] = file->second;
    if (from != to) files_.erase(file);
    return OkStatus();
  }

  Status RemoveFile(const std::string& path) override {
    MutexLock lock(mu_);
    return files_.erase(path) > 0 ? OkStatus() : Missing("remove", path);
  }

  Status Link(const std::string& from, const std::string& /*to*/) override {
    return Error(Code::kNotSupported, from + ": a file in memory cannot be linked");
  }

  Status LinkInto(FileSystem& there, const std::string& from, const std::string& to) override {
    ASSIGN_OR_RETURN(const auto source, Open(from, OpenMode::kRead, IoMode::kBuffered));
    ASSIGN_OR_RETURN(const auto copy, there.Open(to, OpenMode::kCreate));
    Status copied = CopyAndSync(*source, *copy);
    // If the incomplete copy cannot be removed either, the first error is the more useful one.
    if (!copied.ok()) static_cast<void>(there.RemoveFile(to));
    return copied;
  }

  Status CreateDirectory(const std::string& /*path*/) override { return OkStatus(); }
  Status SyncDirectory(const std::string& /*path*/) override { return OkStatus(); }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& /*path*/) override {
    return std::make_unique<FileLock>();
  }
  Result<std::uint64_t> FreeSpace(const std::string& /*path*/) override { return UINT64_MAX; }

 private:
  static Error Missing(const std::string& operation, const std::string& path) {
    return {Code::kIoError, operation + " " + path + ": no such file"};
  }

  static Status CopyAndSync(File& from, File& to) {
    std::string piece(256u << 10, '\0');
    for (std::uint64_t offset = 0;; offset += piece.size()) {
      ASSIGN_OR_RETURN(const std::size_t size, from.ReadAt(offset, piece));
      if (size == 0) return to.Sync();
      RETURN_IF_ERROR(to.WriteAt(offset, {piece.data(), size}));
    }
  }

  Mutex mu_;
  std::map<std::string, std::shared_ptr<HeapBytes>> files_ GUARDED_BY(mu_);  // by path
};

}  // namespace

std::shared_ptr<FileSystem> MakeHeapFileSystem() { return std::make_shared<HeapFileSystem>(); }

}  // namespace beachdb
