// Provides an in-memory directory that is created from an image and can be captured as an image
// again. It lets a test open thousands of corrupted copies of a database per second.
//
// File contents are shared with the image until they are written. Preallocated space takes no
// memory. Every write is durable at once, so power cuts are not simulated. There is a single flat
// directory, and everything before the last slash of a path is ignored. Links are not supported.
//
// The class is not thread-safe, so use it with OneThreadWorld (world.h). It must outlive its open
// files.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "io/file_system.h"

namespace beachdb {

// Holds the contents of a file. The bytes between the end of `stored` and `size` are zeros, so the
// unused space of a WAL file takes no memory.
struct FileImage {
  std::shared_ptr<const std::string> stored;
  std::uint64_t size = 0;
};

// Maps the file names of a directory to their contents.
using Image = std::map<std::string, FileImage>;

class ImageFileSystem final : public FileSystem {
 public:
  explicit ImageFileSystem(const Image& image = {});

  // Returns an image of the current directory contents.
  Image Capture() const;

  // Returns true if the directory is unchanged from `image`, ignoring the file `except`.
  bool Holds(const Image& image, std::string_view except) const;

  // Sets a callback that runs before a file is created, renamed or removed. It receives a
  // description such as "create 000007.sst". Tests use it to capture the directory in the middle of
  // an operation.
  void OnNameChange(std::function<void(std::string_view what)> call) { watch_ = std::move(call); }

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode, IoMode io) override;
  Result<std::vector<std::string>> List(const std::string& directory) override;
  Result<bool> Exists(const std::string& path) override;
  Result<std::uint64_t> FileSize(const std::string& path) override;
  Status CreateDirectory(const std::string& /*path*/) override { return OkStatus(); }
  Status SyncDirectory(const std::string& /*path*/) override { return OkStatus(); }
  Status Rename(const std::string& from, const std::string& to) override;
  Status RemoveFile(const std::string& path) override;
  Status Link(const std::string& from, const std::string& to) override;
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  Result<std::uint64_t> FreeSpace(const std::string& /*path*/) override { return 1ull << 40; }

 private:
  friend class ImageFile;

  // The bytes between the end of the stored data and `size` read as zeros.
  struct Inode {
    std::shared_ptr<const std::string> shared;  // data shared with the image; null after a write
    std::string own;
    std::uint64_t size = 0;
    bool mapped = false;  // if true, `own` must not be reallocated

    std::string_view stored() const { return shared != nullptr ? *shared : own; }
    // Makes the first `bytes` bytes writable, copying the shared data if necessary.
    void Own(std::uint64_t bytes);
  };

  void Tell(std::string_view what, std::string_view name) const;

  std::map<std::string, std::shared_ptr<Inode>> names_;
  std::function<void(std::string_view what)> watch_;
};

}  // namespace beachdb
