// The handlers of the commands that interpret a string as a bitmap, as a sequence or as a
// HyperLogLog. table.cc lists them.
#pragma once

#include "service/call.h"

namespace beachdb::service::bits {

// bitmaps.cc
Status GetBit(Call& call);
Status SetBit(Call& call);
Status BitCount(Call& call);
Status BitPos(Call& call);
Status BitOp(Call& call);

// bit_fields.cc
Status BitField(Call& call);

// common_subsequence.cc
Status Lcs(Call& call);

// cardinality.cc
Status PfAdd(Call& call);
Status PfCount(Call& call);
Status PfMerge(Call& call);

}  // namespace beachdb::service::bits
