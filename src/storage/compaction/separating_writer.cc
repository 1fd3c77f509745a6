#include "compaction/separating_writer.h"

#include "base/try.h"
#include "kv/expiry.h"

namespace beachdb {
namespace {

// A separated value repeats its key in the value table and in that table's index. A value is
// therefore separated only if it is this many times as long as its key. The copies then fit into
// the disk space that is reserved for a flush (FlushBytes in tree/sizes.h).
constexpr std::size_t kValuePerKeyMin = 16;

std::string_view UserValueOf(Kind kind, std::string_view stored) {
  return IsExpiring(kind) ? ValueBehindExpiry(stored) : stored;
}

}  // namespace

bool IsSeparable(const Separation& separation, std::string_view user_key, std::uint64_t trailer,
                 std::string_view stored) {
  const Kind kind = TrailerKind(trailer);
  if (!ReferenceKindOf(kind).has_value()) return false;
  const std::size_t size = UserValueOf(kind, stored).size();
  return size >= separation.value_bytes_min && size >= kValuePerKeyMin * user_key.size();
}

Status SeparatingWriter::AddLarge(std::string_view user_key, std::uint64_t trailer,
                                  std::string_view stored, bool warm) {
  const Kind kind = TrailerKind(trailer);
  if (IsReference(kind)) references_kept_.Add(kind, stored);
  const bool separable = IsSeparable(separation_, user_key, trailer, stored);
  if (separable) large_bytes_ += stored.size();
  if (!separable || large_bytes_ <= separation_.inline_bytes) {
    return keys_.Add(user_key, trailer, stored, warm);
  }
  const Seqno seqno = TrailerSeqno(trailer);
  const std::string_view value = UserValueOf(kind, stored);
  ASSIGN_OR_RETURN(const Reference reference, values_.Add(user_key, seqno, value, warm));
  encoded_.assign(stored.substr(0, stored.size() - value.size()));  // the expiry time, if any
  AppendReference(encoded_, reference);
  return keys_.Add(user_key, PackTrailer(seqno, ReferenceKindOf(kind).value_or(kind)), encoded_,
                   warm);
}

// The value tables are closed first, so that the directory sync of keys_.Finish covers them too.
Status SeparatingWriter::Finish(JobResult& result) {
  RETURN_IF_ERROR(values_.Close(result));
  ASSIGN_OR_RETURN(result.outputs, keys_.Finish());
  values_.Keep();
  result.warm = keys_.TakeWarmBlocks();
  for (const FileMetadata& file : result.outputs) result.bytes_written += file.size;
  return OkStatus();
}

}  // namespace beachdb
