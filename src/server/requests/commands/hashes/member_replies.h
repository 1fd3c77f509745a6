// The scans and random choices that the commands of hashes and sets share.
#pragma once

#include <cstdint>

#include "service/call.h"
#include "types/hash/hash.h"
#include "types/hash/member_table.h"

namespace beachdb::service {

enum class MemberReply : std::uint8_t { kNames, kNamesAndValues };

// Runs HSCAN or SSCAN, depending on `type`.
Status ScanMemberTable(Call& call, types::Type type);

// Replies with the name of one random member, or with a null if the table is empty.
Status ReplyRandomName(Call& call, const types::MemberTable& table);
Status ReplyRandomName(Call& call, types::Hash& hash);
// Replies with up to `count` distinct members, or with exactly -count independently chosen members.
Status ReplySample(Call& call, const types::MemberTable& table, std::int64_t count,
                   MemberReply contents);
Status ReplySample(Call& call, types::Hash& hash, std::int64_t count, MemberReply contents);

}  // namespace beachdb::service
