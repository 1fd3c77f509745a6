// The handlers of the JSON commands. table.cc has their syntax.
#pragma once

#include "service/call.h"

namespace beachdb::service {

// reads.cc
Status JsonGet(Call& call);
Status JsonMGet(Call& call);
Status JsonType(Call& call);
Status JsonObjKeys(Call& call);
Status JsonObjLen(Call& call);
Status JsonResp(Call& call);
Status JsonDebug(Call& call);

// writes.cc
Status JsonSet(Call& call);
Status JsonMSet(Call& call);
Status JsonMerge(Call& call);
Status JsonDel(Call& call);
Status JsonClear(Call& call);

// scalars.cc
Status JsonNumIncrBy(Call& call);
Status JsonNumMultBy(Call& call);
Status JsonNumPowBy(Call& call);
Status JsonToggle(Call& call);
Status JsonStrLen(Call& call);
Status JsonStrAppend(Call& call);

// arrays.cc
Status JsonArrLen(Call& call);
Status JsonArrIndex(Call& call);
Status JsonArrAppend(Call& call);
Status JsonArrInsert(Call& call);
Status JsonArrPop(Call& call);
Status JsonArrTrim(Call& call);

}  // namespace beachdb::service
