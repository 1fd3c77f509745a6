#include "history/remote_base.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "archive/catalog.h"
#include "base/try.h"
#include "io/environment_over.h"
#include "io/read_only_file.h"

namespace beachdb::history {
namespace {

Error DamagedBase(std::string_view object, std::string_view problem) {
  return {Code::kCorruption,
          fmt::format("{}: {}; run beach backup verify to find all damage", object, problem)};
}

struct StoredBase {
  // Fills `out` from the pieces of a file. REQUIRES: the range is within the file.
  Status Download(const archive::BaseFile& file, std::uint64_t offset, std::span<char> out) const {
    while (!out.empty()) {
      const std::uint64_t within = offset % archive::kPieceBytes;
      const std::size_t size = std::min<std::uint64_t>(out.size(), archive::kPieceBytes - within);
      const std::string name =
          archive::PieceName(record.log, file.folder, file.name, offset / archive::kPieceBytes);
      ASSIGN_OR_RETURN(const auto bytes, store->ReadRange(name, within, size));
      if (!bytes) return DamagedBase(name, "it is missing, or has just been pruned");
      if (bytes->size() != size) return DamagedBase(name, "it is cut short");
      std::ranges::copy(*bytes, out.begin());
      offset += size;
      out = out.subspan(size);
    }
    return OkStatus();
  }

  // Downloads the files other than tables, which the engine reads several times.
  Status LoadSmallFiles() {
    for (const archive::BaseFile& file : record.files) {
      if (file.name.ends_with(".sst")) continue;
      std::string& bytes = loaded[file.name];
      // The size is not trusted until the pieces have arrived.
      for (std::uint64_t piece = 0; piece < file.pieces(); ++piece) {
        const std::size_t offset = bytes.size();
        bytes.resize(offset + file.PieceSize(piece));
        RETURN_IF_ERROR(Download(file, offset, std::span(bytes).subspan(offset)));
      }
      archive::FileHasher hasher;
      hasher.Add(bytes);
      if (hasher.hash() != file.hash)
        return DamagedBase(directory, fmt::format("its file {} has a wrong hash", file.name));
    }
    return OkStatus();
  }

  objects::ObjectStore* store = nullptr;
  std::string directory;  // the name of the record, which thus appears in the engine's errors
  archive::BaseRecord record;
  std::map<std::string, std::string> loaded = {};
};

class RemoteFile final : public ReadOnlyFile {
 public:
  RemoteFile(const std::string& path, const StoredBase& base, const archive::BaseFile& file)
      : ReadOnlyFile(path), base_(base), file_(file) {}

  Result<std::size_t> ReadAt(std::uint64_t offset, std::span<char> out) override {
    if (offset >= file_.size) return std::size_t{0};
    const std::size_t size = std::min<std::uint64_t>(out.size(), file_.size - offset);
    if (const auto loaded = base_.loaded.find(file_.name); loaded != base_.loaded.end())
      return loaded->second.copy(out.data(), size, offset);
    RETURN_IF_ERROR(base_.Download(file_, offset, out.first(size)));
    return size;
  }
  Result<std::uint64_t> Size() override { return file_.size; }
  void Prefetch(std::uint64_t /*offset*/, std::uint64_t /*size*/) override {}
  std::size_t alignment() const override { return 1; }

 private:
  const StoredBase& base_;
  const archive::BaseFile& file_;
};

// Shows the files of a base as the only directory.
class RemoteFiles final : public FileSystem {
 public:
  explicit RemoteFiles(StoredBase base) : base_(std::move(base)) {}

  Result<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                     IoMode /*io*/) override {
    if (mode != OpenMode::kRead) return Refuse(path);
    RETURN_IF_ERROR(FileSize(path));
    return std::unique_ptr<File>(std::make_unique<RemoteFile>(path, base_, *Find(path)));
  }
  Result<std::vector<std::string>> List(const std::string& directory) override {
    std::vector<std::string> names;
    if (directory != base_.directory) return names;
    for (const archive::BaseFile& file : base_.record.files) names.push_back(file.name);
    return names;
  }
  Result<NameKind> KindOf(const std::string& path) override {
    if (path == base_.directory) return NameKind::kDirectory;
    return Find(path) != nullptr ? NameKind::kFile : NameKind::kNothing;
  }
  Result<bool> Exists(const std::string& path) override {
    return path == base_.directory || Find(path) != nullptr;
  }
  Result<std::uint64_t> FileSize(const std::string& path) override {
    if (const archive::BaseFile* const file = Find(path)) return file->size;
    return DamagedBase(path, "the base lists no such file");
  }
  Result<std::uint64_t> FreeSpace(const std::string& /*path*/) override { return UINT64_MAX; }

  Status CreateDirectory(const std::string& path) override { return Refuse(path); }
  Status SyncDirectory(const std::string& path) override { return Refuse(path); }
  Status Rename(const std::string& from, const std::string& /*to*/) override {
    return Refuse(from);
  }
  Status RemoveFile(const std::string& path) override { return Refuse(path); }
  Status Link(const std::string& /*from*/, const std::string& to) override { return Refuse(to); }
  Result<std::unique_ptr<FileLock>> Lock(const std::string& path) override { return Refuse(path); }

 private:
  static Error Refuse(const std::string& path) {
    return {Code::kNotSupported, path + ": a base cannot be changed"};
  }
  const archive::BaseFile* Find(std::string_view path) const {
    if (!path.starts_with(base_.directory + '/')) return nullptr;
    return base_.record.Find(path.substr(base_.directory.size() + 1));
  }

  const StoredBase base_;
};

}  // namespace

Result<RemoteBase> RemoteBase::Open(const Reading& reading, const Family& family,
                                    const KeyMatcher& matcher) {
  const archive::LogCatalog catalog(reading.store(), family.root().survey->description.id);
  const std::uint64_t number = family.root().start.number;
  const std::string name = archive::BaseName(catalog.log(), number);
  ASSIGN_OR_RETURN(std::optional<archive::BaseRecord> record, catalog.ReadBase(number));
  if (!record) return DamagedBase(name, "it is missing, or has just been pruned");
  StoredBase base{&reading.store(), name, *std::move(record)};
  RETURN_IF_ERROR(base.LoadSmallFiles());

  auto environment = std::make_unique<EnvironmentOver<RemoteFiles>>(*reading.source().environment,
                                                                    std::move(base));
  // With little memory, the engine reads only the needed parts of large indexes and filters.
  const std::size_t memory = matcher.is_literal() ? 4u << 20 : 64u << 20;
  ASSIGN_OR_RETURN(
      Db db, Db::OpenReadOnly(name, {.memory_budget = memory, .environment = environment.get()}));
  RETURN_IF_ERROR(db.SetClockMs([] { return std::uint64_t{0}; }));
  return RemoteBase(std::move(environment), std::move(db));
}

}  // namespace beachdb::history
