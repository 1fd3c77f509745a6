#include "tools/migrate/sharded_copy.h"

#include <cstddef>
#include <string>

#include "base/try.h"
#include "io/clock.h"
#include "text/numbers.h"
#include "tools/beach/load_target.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

// Returns the number of keys.
Result<std::uint64_t> StoreInShards(Remote& cluster, RdbInput& input, Consent& consent,
                                    const Console& console) {
  constexpr std::uint32_t kPiecesMax = 1000;
  constexpr std::size_t kBytesMax = 1u << 20;
  Progress progress(console, "copying", "keys");
  WriteBatch batch;
  for (std::uint64_t keys = 0;;) {
    ASSIGN_OR_RETURN(const bool more, input.Next());
    if (!more) {
      RETURN_IF_ERROR(input.PutServerData(batch));
      RETURN_IF_ERROR(WriteToAllDatabases(cluster, batch, consent));
      return keys;
    }
    RETURN_IF_ERROR(input.PutPiece(batch));
    keys += input.piece().more ? 0 : 1;
    if (batch.count() < kPiecesMax && batch.bytes().size() < kBytesMax) continue;
    RETURN_IF_ERROR(WriteToAllDatabases(cluster, batch, consent));
    batch.Clear();
    progress.Show(keys, 0, 0);
  }
}

}  // namespace

Result<std::uint64_t> CopyIntoShards(Remote& cluster, const RdbInput::Read& read,
                                     IfUnsupported if_unsupported, FollowReport& report) {
  RETURN_IF_ERROR(cluster.AllowSlotOrder());
  RdbInput input("the snapshot of Redis", read, if_unsupported, SystemClock().WallMicros() / 1000);
  Consent consent(if_unsupported == IfUnsupported::kSkip, "--skip-unsupported");
  const Result<std::uint64_t> keys = StoreInShards(cluster, input, consent, report.console());
  if (!keys.ok()) {
    Say("beach", "note: the cluster may have only some keys of Redis; copy again with --replace");
    return keys.error();
  }
  for (const std::string& note : input.Notes()) Say("beach", note);
  RETURN_IF_ERROR(report.Event("copied", "copied " + Counted(*keys, "key")));
  return input.skipped() + consent.accepted();
}

}  // namespace beachdb::tools
