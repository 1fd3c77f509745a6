// The handlers of the commands of sets, and the steps that they share.
#pragma once

#include <cstddef>

#include "commands/member_pool.h"
#include "service/call.h"
#include "types/set/set.h"

namespace beachdb::service::sets {

// members.cc
Result<types::Set> OpenSet(Call& call, std::size_t i);
// Replies with a set. Like Redis, it returns up to 512 integers in numeric order.
Status ReplyMembers(Call& call, const MemberPool& members);
Status SAdd(Call& call);
Status SRem(Call& call);
Status SCard(Call& call);
Status SIsMember(Call& call);
Status SMIsMember(Call& call);
Status SMembers(Call& call);
Status SPop(Call& call);
Status SRandMember(Call& call);
Status SMove(Call& call);
Status SScan(Call& call);

// algebra.cc
Status SInter(Call& call);
Status SInterCard(Call& call);
Status SInterStore(Call& call);
Status SUnion(Call& call);
Status SUnionStore(Call& call);
Status SDiff(Call& call);
Status SDiffStore(Call& call);

}  // namespace beachdb::service::sets
