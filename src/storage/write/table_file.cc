// Implements the public TableFileBuilder, which wraps a TableBuilder and owns its output file.
#include "beachdb/table_file.h"

#include <memory>
#include <utility>

#include "base/failpoint.h"
#include "base/home_process.h"
#include "base/try.h"
#include "format/identity.h"
#include "io/environment.h"
#include "sstable/table_builder.h"

namespace beachdb {
namespace {

// The file number in the header of every table file that is built here. It can be constant, because
// each file gets its own random database ID.
constexpr std::uint64_t kNumber = 1;

// Returns the directory part of `path`, or "" for a file in the working directory.
std::string DirectoryOf(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  if (slash == std::string::npos) return "";
  return slash == 0 ? "/" : path.substr(0, slash);
}

Status CheckOptions(const TableFileOptions& options) {
  if (options.block_size < 256 || options.block_size > (16u << 20)) {
    return Error(Code::kInvalidArgument,
                 "TableFileOptions::block_size must be 256 bytes to 16 MiB");
  }
  if (options.filter_bits_per_key < 0 || options.filter_bits_per_key > 64) {
    return Error(Code::kInvalidArgument, "TableFileOptions::filter_bits_per_key must be 0 to 64");
  }
  return OkStatus();
}

}  // namespace

class TableFile {
 public:
  // `entered` is the file system, bound to the directory of the file.
  TableFile(Environment& env, std::shared_ptr<FileSystem> entered, std::string path,
            std::unique_ptr<File> file, const TableFileOptions& options)
      : fs_(std::move(entered)),
        path_(std::move(path)),
        builder_(std::move(file), {MakeDatabaseId(env.Seed(), env.Seed()), kNumber},
                 {.block_size = options.block_size,
                  .filter_bits_per_key = options.filter_bits_per_key,
                  .compression = options.compression},
                 {.origin = TableOrigin::kIngest, .id = 0, .output_level = 0, .inputs = {}},
                 env.clock().WallMicros()) {}
  ~TableFile() {
    if (kept_) return;
    // Remove the unfinished file. A failure is ignored, because an incomplete file cannot be opened
    // as a table.
    // FAILPOINT: table_file_discard
    static_cast<void>(Step("table_file_discard", [&] { return fs_->RemoveFile(path_); }));
  }
  TableFile(const TableFile&) = delete;
  TableFile& operator=(const TableFile&) = delete;

  // Returns false in a forked child, where Add, Finish and the destructor must not be called.
  bool IsHere() const { return home_.IsHere(); }
  Error Refusal() const { return home_.Refusal("the builder of " + path_); }

  Status Add(std::string_view key, std::string_view value) {
    RETURN_IF_ERROR(builder_.Add(key, PackTrailer(0, Kind::kPut), value).WithContext(path_ + ": "));
    bytes_ = builder_.EstimatedSize();
    ++entries_;
    return OkStatus();
  }
  Status Finish() {
    if (entries_ == 0) {
      return Error(Code::kInvalidArgument,
                   path_ + ": nothing was added: a table file needs at least one entry");
    }
    ASSIGN_OR_RETURN(const TableSummary summary, builder_.Finish());
    bytes_ = summary.file_size;
    // FAILPOINT: table_file_directory_sync
    RETURN_IF_ERROR(SyncStep("table_file_directory_sync",
                             [&] { return fs_->SyncDirectory(DirectoryOf(path_)); }));
    kept_ = true;
    return OkStatus();
  }
  std::uint64_t entries() const { return entries_; }
  std::uint64_t bytes() const { return bytes_; }

 private:
  const HomeProcess home_;
  const std::shared_ptr<FileSystem> fs_;
  const std::string path_;
  TableBuilder builder_;
  std::uint64_t entries_ = 0;
  std::uint64_t bytes_ = 0;
  bool kept_ = false;
};

Result<TableFileBuilder> TableFileBuilder::Create(const std::string& path,
                                                  const TableFileOptions& options) {
  RETURN_IF_ERROR(CheckOptions(options));
  Environment& env = options.environment != nullptr ? *options.environment : SystemEnvironment();
  ASSIGN_OR_RETURN(auto entered, env.file_system().Enter(DirectoryOf(path)));
  ASSIGN_OR_RETURN(const bool exists, entered->Exists(path));
  if (exists) {
    return Error(Code::kInvalidArgument, path + ": it is there already: remove it first");
  }
  ASSIGN_OR_RETURN(auto file,
                   entered->Open(path, OpenMode::kCreate,
                                 options.direct_writes ? IoMode::kDirect : IoMode::kBuffered));
  return TableFileBuilder(
      std::make_unique<TableFile>(env, std::move(entered), path, std::move(file), options));
}

TableFileBuilder::TableFileBuilder(std::unique_ptr<TableFile> file) : file_(std::move(file)) {}
TableFileBuilder::TableFileBuilder(TableFileBuilder&&) noexcept = default;
TableFileBuilder& TableFileBuilder::operator=(TableFileBuilder&& other) noexcept {
  DestroyAtHome(std::exchange(file_, std::move(other.file_)));
  return *this;
}
TableFileBuilder::~TableFileBuilder() { DestroyAtHome(std::move(file_)); }

Status TableFileBuilder::Add(std::string_view key, std::string_view value) {
  return file_->IsHere() ? file_->Add(key, value) : file_->Refusal();
}
Status TableFileBuilder::Finish() { return file_->IsHere() ? file_->Finish() : file_->Refusal(); }
std::uint64_t TableFileBuilder::entries() const { return file_->entries(); }
std::uint64_t TableFileBuilder::bytes() const { return file_->bytes(); }

}  // namespace beachdb
