// Fuzzes the decoders of the cluster's state in a database, which a snapshot brings from another
// node. The input holds the values of its four records, each after its size. An empty value is left
// out. An accepted state must be stored and read again without a change.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/coding.h"
#include "beachdb/db.h"
#include "raft_store/applied_state.h"
#include "server_base/codec.h"

namespace beachdb::cluster {
namespace {

std::string EncodeForComparison(const AppliedState& state) {
  return Encode(state.cluster, state.position.term, state.time_ms, *EncodeMembers(state.members),
                state.shard, state.seal);
}

void TryRecords(std::string_view input) {
  Result<Db> db = Db::OpenInMemory();
  CHECK(db.ok());
  for (const char* name : {"progress", "members", "shard", "seal"}) {
    std::string_view value;
    if (!GetLengthPrefixed(input, value)) break;
    if (!value.empty()) CHECK(db->Put(std::string(kStatePrefix) + name, value).ok());
  }
  Result<AppliedState> state = ReadAppliedState(*db);
  if (!state.ok() || state->cluster == 0) return;
  CHECK(SlotsOf(state->shard_number()).size() > 0);
  ++state->position.index;
  CHECK(ResetAppliedState(*db, *state).ok());
  const Result<AppliedState> again = ReadAppliedState(*db);
  CHECK(again.ok() && EncodeForComparison(*again) == EncodeForComparison(*state));
}

}  // namespace
}  // namespace beachdb::cluster

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  beachdb::cluster::TryRecords({reinterpret_cast<const char*>(data), size});
  return 0;
}
