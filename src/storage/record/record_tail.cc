#include "record/record_tail.h"

#include <algorithm>
#include <limits>
#include <span>
#include <string_view>

#include "base/try.h"
#include "record/record_format.h"
#include "record/record_reader.h"

namespace beachdb {

Result<std::uint64_t> AppendValidRecords(File& file, const FileIdentity& identity,
                                         std::uint64_t position, std::uint64_t offset,
                                         std::string& out) {
  constexpr std::uint64_t kFirstRead = 1024;  // bytes
  constexpr std::uint64_t kNone = 0;
  for (std::uint64_t window = kFirstRead;;) {
    const std::size_t start = out.size();
    out.resize(start + window);
    const Result<std::size_t> got = file.ReadAt(position, std::span<char>(out).subspan(start));
    const std::string_view bytes = std::string_view(out).substr(start, got.ok() ? *got : 0);
    const std::size_t valid = ValidRecordBytes(identity, offset, bytes);
    const std::size_t rest = bytes.size() - valid;
    const bool has_header = rest >= kRecordHeaderSize;
    const RecordHeader next = has_header ? LoadRecordHeader(&bytes[valid]) : RecordHeader();
    out.resize(start + valid);
    if (!got.ok()) return got.error();
    position += valid;
    offset += valid;

    const std::uint64_t next_size = RecordSize(next.length);
    if (has_header && CheckRecordHeader(next, static_cast<std::uint32_t>(identity.number),
                                        std::numeric_limits<std::uint64_t>::max())) {
      return kNone;
    }
    if (next_size <= rest) return next_size;
    if (*got < window) return kNone;
    window = std::min<std::uint64_t>(4 * window, RecordReader::kChunkSize);
    if (next_size > window) {
      // The length has not been verified, so it must not cause an allocation beyond the file size.
      ASSIGN_OR_RETURN(const std::uint64_t file_size, file.Size());
      if (position + next_size > file_size) return kNone;
      window = next_size + kRecordHeaderSize;
    }
  }
}

Result<bool> ReadRecordTail(File& file, const FileIdentity& identity, std::uint64_t offset,
                            std::string& out) {
  // A valid record proves that the append of the record before it is complete by now. That record
  // counts as damaged only if it is still invalid when it is read again.
  for (bool followed = false;;) {
    const std::size_t before = out.size();
    ASSIGN_OR_RETURN(const std::uint64_t invalid,
                     AppendValidRecords(file, identity, offset, offset, out));
    if (followed && out.size() == before) return false;
    if (invalid == 0) return true;
    offset += out.size() - before;
    std::string following;
    RETURN_IF_ERROR(
        AppendValidRecords(file, identity, offset + invalid, offset + invalid, following));
    followed = !following.empty();
    if (!followed) return true;
  }
}

}  // namespace beachdb
