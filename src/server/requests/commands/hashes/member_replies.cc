#include "commands/hashes/member_replies.h"

#include <string_view>
#include <utility>
#include <vector>

#include "base/try.h"
#include "commands/collections.h"
#include "commands/hashes/hash_steps.h"
#include "types/member_cursor.h"

namespace beachdb::service {
namespace {

// In these templates, the table is a Hash or a MemberTable.
template <typename Table>
Status ReplyPageOf(Call& call, const Table& table, std::uint64_t cursor) {
  const std::size_t mark = call.reply.mark();
  // As in Redis, the options are not checked if the key does not exist.
  if (!table.collection().is_stored()) return FinishScanReply(call, mark, 0, 0);
  const bool is_hash = table.collection().metadata.type == types::Type::kHash;
  ASSIGN_OR_RETURN(const MemberScanOptions options,
                   ParseMemberScanOptions(call, is_hash ? "novalues" : ""));
  const bool with_values = is_hash && !options.names_only;
  std::size_t replied = 0;
  const types::MemberVisitor reply = [&](std::string_view name,
                                         std::string_view value) -> Result<bool> {
    if (options.pattern) {
      ASSIGN_OR_RETURN(const bool matches, MatchesPattern(call, *options.pattern, name));
      if (!matches) return true;
    }
    call.reply.Bytes(name);
    if (with_values) call.reply.Bytes(value);
    replied += with_values ? 2 : 1;
    return true;
  };
  ASSIGN_OR_RETURN(const types::MemberCursor from,
                   types::MemberCursor::Parse(table.collection().metadata, cursor));
  ASSIGN_OR_RETURN(const std::uint64_t next, table.Scan(from.position(), options.count, reply));
  return FinishScanReply(call, mark, replied, from.NumberFor(next));
}

template <typename Table>
Status ReplyRandomNameOf(Call& call, Table& table) {
  ASSIGN_OR_RETURN(const std::vector<types::Member> sample, table.Sample(1));
  return Call::Replied(sample.empty() ? call.reply.Null() : call.reply.Bytes(sample.front().name));
}

template <typename Table>
Status ReplySampleOf(Call& call, Table& table, std::int64_t count, MemberReply contents) {
  if (!table.collection().is_stored()) return Call::Replied(call.reply.Array(0));
  const bool with_values = contents == MemberReply::kNamesAndValues;
  const bool as_pairs = with_values && call.reply.dialect() == protocol::Dialect::kResp3;
  const std::size_t values_per_member = with_values && !as_pairs ? 2 : 1;
  const auto reply = [&](std::string_view name, std::string_view value) {
    if (as_pairs) call.reply.Array(2);
    call.reply.Bytes(name);
    if (with_values) call.reply.Bytes(value);
    return !call.reply.overflowed();
  };
  if (count < 0) {
    const auto repeats = static_cast<std::uint64_t>(-count);
    call.reply.Array(repeats * values_per_member);
    return table.SampleWithRepeats(repeats, reply);
  }
  ASSIGN_OR_RETURN(const std::vector<types::Member> sample,
                   table.Sample(static_cast<std::uint64_t>(count)));
  call.reply.Array(sample.size() * values_per_member);
  for (const types::Member& member : sample) reply(member.name, member.value);
  return OkStatus();
}

}  // namespace

Status ScanMemberTable(Call& call, types::Type type) {
  ASSIGN_OR_RETURN(const std::uint64_t cursor, ParseCursor(call.args[2]));
  if (type == types::Type::kHash) {
    ASSIGN_OR_RETURN(const types::Hash hash, OpenHash(call));
    return ReplyPageOf(call, hash, cursor);
  }
  ASSIGN_OR_RETURN(types::Collection collection, call.Open(1, type));
  return ReplyPageOf(call, types::MemberTable(std::move(collection)), cursor);
}

Status ReplyRandomName(Call& call, const types::MemberTable& table) {
  return ReplyRandomNameOf(call, table);
}

Status ReplyRandomName(Call& call, types::Hash& hash) { return ReplyRandomNameOf(call, hash); }

Status ReplySample(Call& call, const types::MemberTable& table, std::int64_t count,
                   MemberReply contents) {
  return ReplySampleOf(call, table, count, contents);
}

Status ReplySample(Call& call, types::Hash& hash, std::int64_t count, MemberReply contents) {
  return ReplySampleOf(call, hash, count, contents);
}

}  // namespace beachdb::service
