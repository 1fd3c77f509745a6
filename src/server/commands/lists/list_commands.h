// The handlers of the list commands, which table.cc registers, and the steps that they share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "service/call.h"
#include "types/list/list.h"

namespace beachdb::service::lists {

// Returns the list under the key in argument i. It is empty if the key does not exist.
Result<types::List> OpenList(Call& call, std::size_t i);
// Saves a list that the command has changed, and publishes the keyspace event.
Status SaveList(Call& call, types::List& list, std::string_view event);
// Appends the elements of `range` to the reply, starting at its end `from`.
Status WriteElements(Call& call, const types::List& list, types::ListRange range,
                     types::ListEnd from);

// ends.cc
Status LPush(Call& call);
Status RPush(Call& call);
Status LPushX(Call& call);
Status RPushX(Call& call);
Status LPop(Call& call);
Status RPop(Call& call);
Status BLPop(Call& call);
Status BRPop(Call& call);
Status LMPop(Call& call);      // also BLMPOP
Status LMove(Call& call);      // also BLMOVE
Status RPopLPush(Call& call);  // also BRPOPLPUSH

// indexes.cc
Status LLen(Call& call);
Status LIndex(Call& call);
Status LSet(Call& call);
Status LRange(Call& call);
Status LTrim(Call& call);

// searches.cc
Status LRem(Call& call);
Status LInsert(Call& call);
Status LPos(Call& call);

// sort.cc
Status Sort(Call& call);  // also SORT_RO

}  // namespace beachdb::service::lists
