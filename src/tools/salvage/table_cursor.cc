#include "tools/salvage/table_cursor.h"

#include <memory>

#include "base/try.h"

namespace beachdb::tools {

Result<bool> TableCursor::Next() {
  constexpr std::size_t kKeptBytesMax = 16u << 10;
  if (next_entry_ == size_) {
    if (next_block_ == blocks_->blocks.size()) {
      std::string().swap(buffer_);
      return false;
    }
    RETURN_IF_ERROR(Load(blocks_->blocks[next_block_++]));
    size_ = block_.size();
    next_entry_ = 0;
  }
  block_.CopyKey(next_entry_, &key_);
  entry_ = block_.At(next_entry_++);
  if (blocks_->holds_values && size_ == 1 && buffer_.capacity() > kKeptBytesMax) {
    std::string().swap(buffer_);
  }
  return true;
}

Result<std::string_view> TableCursor::ReadValue() {
  if (buffer_.empty()) {
    RETURN_IF_ERROR(Load(blocks_->blocks[next_block_ - 1]));
    entry_ = block_.At(0);
  }
  return entry_.value;
}

Status TableCursor::Load(const BlockHandle& handle) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs_->Open(blocks_->path, OpenMode::kRead));
  const auto raw = ReadDataBlock(*file, blocks_->seed, handle, buffer_);
  if (!raw.ok()) return raw.error().WithContext(blocks_->path + ": ");
  block_ = DataBlock(raw->data());
  return OkStatus();
}

}  // namespace beachdb::tools
