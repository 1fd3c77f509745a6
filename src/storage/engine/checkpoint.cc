#include "engine/checkpoint.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/failpoint.h"
#include "base/try.h"
#include "engine/pinned_tables.h"
#include "format/file_names.h"
#include "manifest/manifest.h"
#include "recovery/database_directory.h"

namespace beachdb {
namespace {

Status RefuseUsed(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const bool exists, fs.Exists(directory));
  if (!exists) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  if (names.empty()) return OkStatus();
  return Error(Code::kInvalidArgument, directory + " is not empty (" + names.front() +
                                           "): name a directory that does not exist yet");
}

class Checkpoint {
 public:
  // `outside` is the file system in which the path `directory` is resolved.
  Checkpoint(EngineContext& context, FileSystem& outside, std::string directory)
      : context_(context), outside_(outside), directory_(std::move(directory)) {}
  // Removes the links and directories that were created, unless Finish has been called.
  ~Checkpoint() {
    for (const std::string& name : linked_) {
      // FAILPOINT: checkpoint_discard
      static_cast<void>(Step("checkpoint_discard",
                             [&] { return target_->RemoveFile(JoinPath(directory_, name)); }));
    }
    RemoveMadeDirectories(outside_, made_);
  }
  Checkpoint(const Checkpoint&) = delete;
  Checkpoint& operator=(const Checkpoint&) = delete;

  Status Begin() {
    ASSIGN_OR_RETURN(made_,
                     MakeDirectory(outside_, context_.logger, directory_, context_.directory));
    ASSIGN_OR_RETURN(target_, outside_.Enter(directory_));
    return OkStatus();
  }
  Status Link(const std::string& name) {
    // FAILPOINT: checkpoint_link
    const Status linked = Step("checkpoint_link", [&] {
      return context_.fs.LinkInto(*target_, JoinPath(context_.directory, name),
                                  JoinPath(directory_, name));
    });
    if (linked.ok()) linked_.push_back(name);
    if (linked.ok() || linked.error().code() != Code::kNotSupported) return linked;
    return Error(Code::kIoError, linked.error().message() +
                                     ": a checkpoint shares the files of its database, so it must "
                                     "be on the same file system, which must support hard links: "
                                     "to copy the database elsewhere, make a backup instead");
  }
  // Writes the checkpoint's MANIFEST and CURRENT files. CURRENT may exist even if this function
  // fails, so the destructor must not remove any files after this call.
  Status Finish(const ManifestState& state, std::uint64_t next_file_number) {
    linked_.clear();
    made_.clear();
    return Manifest::CreateWith(*target_, context_.clock, directory_, context_.database, state,
                                next_file_number);
  }

 private:
  EngineContext& context_;
  FileSystem& outside_;
  const std::string directory_;
  std::vector<std::string> made_;  // the directories that Begin created
  std::shared_ptr<FileSystem> target_;
  std::vector<std::string> linked_;
};

}  // namespace

Status MakeCheckpoint(EngineContext& context, LsmTree& tree, FileSystem& outside,
                      const std::string& directory) {
  RETURN_IF_ERROR(RefuseUsed(outside, directory));
  const PinnedTables pinned(context, tree);
  Checkpoint checkpoint(context, outside, directory);
  RETURN_IF_ERROR(checkpoint.Begin());
  RETURN_IF_ERROR(checkpoint.Link(std::string(kIdentityName)));
  for (const FileRef& file : pinned.state().version->AllFiles()) {
    RETURN_IF_ERROR(checkpoint.Link(TableName(file->number)));
  }
  return checkpoint.Finish(pinned.state(), pinned.file_number());
}

}  // namespace beachdb
