#include "tools/beach/pinned_checkpoint.h"

#include <utility>

#include "format/current.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "manifest/manifest.h"

namespace beachdb::tools {

PinnedCheckpoint::PinnedCheckpoint(PinnedTables pinned)
    : pinned_(std::move(pinned)), tables_(pinned_.fs(), pinned_.directory()) {
  const std::uint64_t number = pinned_.file_number();
  small_files_.emplace(kIdentityName, EncodeIdentity(pinned_.database()));
  small_files_.emplace(kCurrentName, EncodeCurrent(number));
  small_files_.emplace(
      ManifestName(number),
      Manifest::Encode(pinned_.clock(), {pinned_.database(), number}, pinned_.state(), number + 1));
}

Result<std::vector<archive::CheckpointFile>> PinnedCheckpoint::List() {
  std::vector<archive::CheckpointFile> files;
  files.reserve(small_files_.size());
  for (const auto& [name, contents] : small_files_) files.push_back({name, contents.size()});
  for (const FileRef& table : pinned_.state().version->AllFiles())
    files.push_back({TableName(table->number), table->size});
  return files;
}

Status PinnedCheckpoint::Read(const std::string& name, std::uint64_t offset, std::span<char> out) {
  const auto small = small_files_.find(name);
  if (small == small_files_.end()) return tables_.Read(name, offset, out);
  small->second.copy(out.data(), out.size(), offset);
  return OkStatus();
}

}  // namespace beachdb::tools
