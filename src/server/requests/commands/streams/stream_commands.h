// The handlers of the stream commands, which table.cc lists.
#pragma once

#include "service/call.h"

namespace beachdb::service {

// entries.cc
Status XAdd(Call& call);
Status XDel(Call& call);
Status XLen(Call& call);
Status XRange(Call& call);
Status XRevRange(Call& call);
Status XSetId(Call& call);
Status XTrim(Call& call);
// deletions.cc
Status XAckDel(Call& call);
Status XDelEx(Call& call);
// producers.cc
Status XCfgSet(Call& call);
Status XIdmpRecord(Call& call);
// reads.cc
Status XRead(Call& call);
Status XReadGroup(Call& call);
// pending.cc
Status XAck(Call& call);
Status XPending(Call& call);
// claims.cc
Status XAutoClaim(Call& call);
Status XClaim(Call& call);
// releases.cc
Status XNack(Call& call);
// groups.cc
Status XGroup(Call& call);
// stream_info.cc
Status XInfo(Call& call);

}  // namespace beachdb::service
