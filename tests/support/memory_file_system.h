// Provides an in-memory file system that can simulate a power cut. It is header-only, so that the
// tests of any layer can use it. Wrap it in a FaultFileSystem to make calls fail, or to simulate a
// crash at any call:
//
//   MemoryFileSystem disk;
//   FaultFileSystem fs(disk);
//   fs.FreezeAfter(5);                                      // the sixth change does not happen
//   ...
//   disk.CutPower(MemoryFileSystem::Unsynced::kLost, random);
//   fs.Heal();                                              // then inspect the files
//
// The class keeps two states: the one visible to readers ("shown") and the durable one on the
// device ("held"). File::Sync makes the contents of a file durable, and SyncDirectory makes
// directory changes durable.
//
// CutPower keeps the durable state, and its argument decides whether unsynced changes are lost,
// kept or torn. If they are torn, each 512-byte sector survives at random. So does each directory
// operation that does not depend on a lost one, because POSIX guarantees no order between directory
// operations. Journaling file systems give stronger guarantees.
//
// Reads of a file opened for direct I/O must be aligned as for O_DIRECT, and this is checked. A
// mapped file may grow to kMappedMax bytes. Permissions, Link and Lock are not supported. The class
// is not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "io/file_system.h"

namespace beachdb {

class MemoryFileSystem final : public FileSystem {
 public:
  enum class Unsynced : std::uint8_t { kLost, kKept, kTorn };

  // Simulates a power cut. No file may be open.
  void CutPower(Unsynced fate, Random& random);

  // Returns a reference to the visible contents of a file, so that a test can corrupt them.
  std::string& Bytes(const std::string& path) { return names_.at(path)->shown; }
  bool Has(const std::string& path) const { return names_.contains(path); }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override;
  Result<std::vector<std::string>> List(const std::string& directory) override;
  Result<bool> Exists(const std::string& path) override { return Has(path); }
  Result<std::uint64_t> FileSize(const std::string& path) override;
  Status CreateDirectory(const std::string&) override { return OkStatus(); }
  Status SyncDirectory(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status Link(const std::string&, const std::string&) override { return Missing("links"); }
  Result<std::unique_ptr<FileLock>> Lock(const std::string&) override { return Missing("locks"); }
  Result<std::uint64_t> FreeSpace(const std::string&) override { return std::uint64_t{1} << 40; }

 private:
  static constexpr std::size_t kSector = 512;          // bytes
  static constexpr std::size_t kMappedMax = 8u << 20;  // bytes

  struct Inode {
    std::string shown;
    std::string held;  // the durable contents
    bool mapped = false;
  };
  using Names = std::map<std::string, std::shared_ptr<Inode>>;

  struct NameChange {
    std::vector<std::string> paths;  // the paths that the change reads or writes
    std::function<void(Names&)> apply;
  };

  class OpenFile final : public File {
   public:
    OpenFile(std::string path, std::shared_ptr<Inode> inode, IoMode io)
        : File(std::move(path)),
          inode_(std::move(inode)),
          alignment_(io == IoMode::kDirect ? 4096 : 1) {}
    Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
      const auto address = reinterpret_cast<std::uintptr_t>(out.data());
      CHECK((offset | address | out.size()) % alignment_ == 0);
      const std::string& bytes = inode_->shown;
      if (offset >= bytes.size()) return std::size_t{0};
      const std::size_t size = std::min<std::size_t>(out.size(), bytes.size() - offset);
      std::memcpy(out.data(), bytes.data() + offset, size);
      return size;
    }
    Status WriteAt(std::uint64_t offset, std::string_view data) override {
      std::string& bytes = inode_->shown;
      if (bytes.size() < offset + data.size()) bytes.resize(offset + data.size());
      std::ranges::copy(data, bytes.data() + offset);
      return OkStatus();
    }
    Status Sync() override {
      inode_->held = inode_->shown;
      return OkStatus();
    }
    Status Allocate(std::uint64_t size) override {
      CHECK(!inode_->mapped || size <= kMappedMax);
      if (inode_->shown.size() < size) inode_->shown.resize(size);
      return OkStatus();
    }
    Status Truncate(std::uint64_t size) override {
      inode_->shown.resize(size);
      return OkStatus();
    }
    Result<std::uint64_t> Size() override { return std::uint64_t{inode_->shown.size()}; }
    // Returns the offset of the next nonzero byte. Real file systems are only precise to a block.
    std::uint64_t SkipUnwritten(std::uint64_t offset) override {
      const std::string& bytes = inode_->shown;
      return std::min(bytes.find_first_not_of('\0', offset), bytes.size());
    }
    Result<std::span<char>> Map(std::uint64_t size) override {
      CHECK(size <= inode_->shown.size());
      inode_->shown.reserve(kMappedMax);
      inode_->mapped = true;
      return std::span(inode_->shown).first(size);
    }
    void Prefetch(std::uint64_t, std::uint64_t) override {}
    std::size_t alignment() const override { return alignment_; }

   private:
    const std::shared_ptr<Inode> inode_;
    const std::size_t alignment_;
  };

  static Error Missing(const std::string& what) {
    return Error(Code::kNotSupported, "the disk in memory has no " + what);
  }
  static Error NoSuchFile(const std::string& operation, const std::string& path) {
    return {Code::kIoError, operation + " " + path + ": no such file"};
  }
  // Applies a directory change. It is visible at once, and durable after SyncDirectory.
  void ChangeNames(std::vector<std::string> paths, std::function<void(Names&)> change) {
    change(names_);
    pending_.push_back({std::move(paths), std::move(change)});
  }
  static std::string Torn(const Inode& inode, Random& random);

  Names names_;       // the visible directory entries
  Names held_names_;  // the durable directory entries
  std::vector<NameChange> pending_;
};

inline Result<std::unique_ptr<File>> MemoryFileSystem::Open(const std::string& path, OpenMode mode,
                                                            IoMode io) {
  const auto found = names_.find(path);
  std::shared_ptr<Inode> inode = found == names_.end() ? nullptr : found->second;
  if (inode == nullptr && (mode == OpenMode::kRead || mode == OpenMode::kReadWrite)) {
    return NoSuchFile("open", path);
  }
  if (inode != nullptr && mode == OpenMode::kCreate) {
    return Error(Code::kIoError, "create " + path + ": it exists");
  }
  if (inode == nullptr) {
    inode = std::make_shared<Inode>();
    ChangeNames({path}, [path, inode](Names& names) { names[path] = inode; });
  }
  if (mode == OpenMode::kReplace) inode->shown.clear();
  return std::unique_ptr<File>(std::make_unique<OpenFile>(path, inode, io));
}

inline Result<std::vector<std::string>> MemoryFileSystem::List(const std::string& directory) {
  std::vector<std::string> out;
  for (const auto& [path, inode] : names_) {
    const std::size_t slash = path.rfind('/');
    if (path.substr(0, slash) == directory) out.push_back(path.substr(slash + 1));
  }
  return out;
}

inline Result<std::uint64_t> MemoryFileSystem::FileSize(const std::string& path) {
  if (!Has(path)) return NoSuchFile("size of", path);
  return std::uint64_t{names_.at(path)->shown.size()};
}

// Syncs all directories. This makes no difference to a test that uses one directory at a time.
inline Status MemoryFileSystem::SyncDirectory(const std::string&) {
  for (const NameChange& change : pending_) change.apply(held_names_);
  pending_.clear();
  return OkStatus();
}

inline Status MemoryFileSystem::Rename(const std::string& from, const std::string& to) {
  if (!Has(from)) return NoSuchFile("rename", from);
  ChangeNames({from, to}, [from, to](Names& names) {
    auto moved = names.extract(from);
    names.erase(to);
    moved.key() = to;
    names.insert(std::move(moved));
  });
  return OkStatus();
}

inline Status MemoryFileSystem::RemoveFile(const std::string& path) {
  if (!Has(path)) return NoSuchFile("remove", path);
  ChangeNames({path}, [path](Names& names) { names.erase(path); });
  return OkStatus();
}

inline std::string MemoryFileSystem::Torn(const Inode& inode, Random& random) {
  const std::size_t shown = inode.shown.size();
  const std::size_t held = inode.held.size();
  std::string out = inode.held;
  out.resize(random.OneIn(2) ? shown : std::min(shown, held));
  for (std::size_t at = 0; at < out.size(); at += kSector) {
    if (random.OneIn(2)) continue;
    const std::size_t size = std::min(kSector, out.size() - at);
    if (at < shown) inode.shown.copy(out.data() + at, std::min(size, shown - at), at);
  }
  return out;
}

inline void MemoryFileSystem::CutPower(Unsynced fate, Random& random) {
  // If a change to a path is lost, all later changes to that path are lost too.
  std::set<std::string> lost;
  for (const NameChange& change : pending_) {
    bool keep = fate == Unsynced::kKept || (fate == Unsynced::kTorn && !random.OneIn(3));
    for (const std::string& path : change.paths) keep = keep && !lost.contains(path);
    if (keep) {
      change.apply(held_names_);
    } else {
      lost.insert(change.paths.begin(), change.paths.end());
    }
  }
  std::set<Inode*> seen;  // a file may have several names
  const auto settle = [&](Inode& inode) {
    if (!seen.insert(&inode).second) return;
    if (fate == Unsynced::kLost) inode.shown = inode.held;
    if (fate == Unsynced::kTorn) inode.shown = Torn(inode, random);
    inode.held = inode.shown;
  };
  for (const auto& [path, inode] : held_names_) settle(*inode);
  names_ = held_names_;
  pending_.clear();
}

}  // namespace beachdb
