#include "sstable/index_cursor.h"

#include "base/try.h"

namespace beachdb {

Status IndexCursor::Enter(std::uint32_t part, const PartRead& read) {
  TableParts& parts = *blocks_->parts();
  const PartDirectory::BlockRun run = parts.directory().run(part);
  if (part_ && run.first == run_.first) return OkStatus();
  ASSIGN_OR_RETURN(part_, parts.LoadIndex(part, read));
  run_ = run;
  return OkStatus();
}

Result<BlockPlace> IndexCursor::Find(std::string_view key, std::uint64_t trailer,
                                     const PartRead& read) {
  const TableParts* parts = blocks_->parts();
  if (parts == nullptr) return place(blocks_->FindResident(key, trailer));
  RETURN_IF_ERROR(Enter(parts->directory().PartOfKey(key, trailer), read));
  return place(IndexPart(*part_.block(), run_).Find(key, trailer));
}

Result<BlockPlace> IndexCursor::AtNumber(std::uint32_t number, const PartRead& read) {
  const TableParts* parts = blocks_->parts();
  if (parts != nullptr && (!part_ || number < first() || number > last())) {
    RETURN_IF_ERROR(Enter(parts->directory().PartOfBlock(number), read));
  }
  return place(number);
}

Result<BlockPlace> IndexCursor::AtOffset(std::uint64_t offset, const PartRead& read) {
  if (const TableParts* parts = blocks_->parts()) {
    RETURN_IF_ERROR(Enter(parts->directory().PartOfOffset(offset), read));
  }
  std::uint32_t low = first();
  for (std::uint32_t high = last(); low < high;) {
    const std::uint32_t middle = low + (high - low) / 2;
    if (place(middle).handle.end() <= offset) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return place(low);
}

}  // namespace beachdb
