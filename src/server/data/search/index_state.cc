#include "search/index_state.h"

#include "base/coding.h"
#include "base/try.h"
#include "types/body_keys.h"

namespace beachdb::search {
namespace {

void AppendMember(std::string& out, std::uint64_t number) { PutVarint64(out, number); }
void AppendMember(std::string& out, const std::string& bytes) { PutLengthPrefixed(out, bytes); }

bool TakeMember(std::string_view& in, std::uint64_t& number) { return GetVarint64(in, number); }
bool TakeMember(std::string_view& in, std::string& bytes) {
  std::string_view taken;
  if (!GetLengthPrefixed(in, taken)) return false;
  bytes = taken;
  return true;
}

// Returns whether the record exists.
template <typename... Members>
Result<bool> ReadMembers(types::Records& records, const std::string& key, Members&... members) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool exists, records.Get(key, bytes));
  std::string_view rest = bytes;
  if (exists && !((TakeMember(rest, members) && ...) && rest.empty()))
    return DamagedIndex("the state");
  return exists;
}

template <typename... Members>
Status WriteMembers(types::Records& records, const std::string& key, const Members&... members) {
  std::string bytes;
  (AppendMember(bytes, members), ...);
  return records.Put({key, bytes});
}

}  // namespace

Result<Counters> Counters::Read(types::Records& records, const IndexKeys& keys) {
  Counters read;
  RETURN_IF_ERROR(ReadMembers(records, keys.Of(IndexKeys::Kind::kCounters), read.last_document,
                              read.documents, read.words, read.postings, read.due_from_ms,
                              read.due_from_document, read.first_document));
  return read;
}

Status Counters::Write(types::Records& records, const IndexKeys& keys) const {
  return WriteMembers(records, keys.Of(IndexKeys::Kind::kCounters), last_document, documents, words,
                      postings, due_from_ms, due_from_document, first_document);
}

Result<Failures> Failures::Read(types::Records& records, const IndexKeys& keys) {
  Failures read;
  RETURN_IF_ERROR(ReadMembers(records, keys.Of(IndexKeys::Kind::kFailures), read.count,
                              read.last_key, read.last_reason));
  return read;
}

Status Failures::Write(types::Records& records, const IndexKeys& keys) const {
  return WriteMembers(records, keys.Of(IndexKeys::Kind::kFailures), count, last_key, last_reason);
}

Result<std::optional<Backfill>> Backfill::Read(types::Records& records, const IndexKeys& keys) {
  Backfill read;
  ASSIGN_OR_RETURN(const bool exists, ReadMembers(records, keys.Of(IndexKeys::Kind::kBackfill),
                                                  read.keys_seen, read.next_key));
  return exists ? std::optional(std::move(read)) : std::nullopt;
}

Status Backfill::Write(types::Records& records, const IndexKeys& keys) const {
  return WriteMembers(records, keys.Of(IndexKeys::Kind::kBackfill), keys_seen, next_key);
}

bool IsRewrittenByDeletions(std::string_view key) {
  constexpr std::size_t kKindAt = types::kLastIndexKey.size() + 2 + sizeof(std::uint64_t);
  return key.size() > kKindAt && key.starts_with(types::kLastIndexKey) &&
         key[types::kLastIndexKey.size()] == 'i' &&
         (key[kKindAt] == static_cast<char>(IndexKeys::Kind::kCounters) ||
          key[kKindAt] == static_cast<char>(IndexKeys::Kind::kCells));
}

}  // namespace beachdb::search
