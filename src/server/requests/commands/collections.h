// Steps that the commands of all collection types share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "service/call.h"
#include "service/scan_arguments.h"
#include "types/collection.h"

namespace beachdb::service {

// Publishes the event of a change to a collection that the caller has saved. If the change has
// emptied and so removed the collection, it also publishes "del".
Status NotifyChange(Call& call, EventClass event_class, std::string_view event,
                    const types::Collection& collection);

// Says which arguments of a command name members of the collection in argument 1.
struct MemberArguments {
  std::size_t first = 2;
  std::size_t step = 1;
  std::size_t end = SIZE_MAX;
};
// A handler calls this before it looks up the member in argument i. It prefetches that member
// together with the next ones, which may belong to later commands of the same form and key.
void PrefetchFromArgument(Call& call, const types::Collection& collection, std::size_t i,
                          MemberArguments members = {});

// Parses argument i as an integer of at least `min`. Any other argument gives the error `message`.
Result<std::uint64_t> IntegerAtLeast(const Call& call, std::size_t i, std::int64_t min,
                                     const char* message);
// Parses argument i as an integer that can be negated, such as the count of LREM or SRANDMEMBER.
Result<std::int64_t> ParseSignedCount(const Call& call, std::size_t i);

struct MultiPop {
  bool from_front = false;
  std::uint64_t count = 1;
};
// Parses LMPOP, ZMPOP or their blocking forms. `front` and `back` are the keywords of the two ends.
Result<MultiPop> ParseMultiPop(const Call& call, std::string_view front, std::string_view back);

// A blocking pop passes this memo to Call::Block, so that it later knows that it has waited.
inline constexpr const char* kHasWaited = "waited";
// Works like Call::Open for the source of a pop. Once the command has waited, a key of another type
// counts as absent, because a waiter may run again at any time.
Result<types::Collection> OpenAwaited(Call& call, std::size_t i, types::Type type);

// The options of HSCAN, SSCAN and ZSCAN.
struct MemberScanOptions {
  std::optional<std::string_view> pattern;
  std::uint64_t count = 10;
  bool names_only = false;
};
// Parses the arguments after the cursor. `names_only_flag` is the option that omits the values,
// such as "novalues", or empty if the command has none.
Result<MemberScanOptions> ParseMemberScanOptions(const Call& call,
                                                 std::string_view names_only_flag);

// Returns whether `name` matches the glob pattern, and counts the cost against the work limit.
Result<bool> MatchesPattern(Call& call, std::string_view pattern, std::string_view name);

// Turns the `count` values that were written since `mark` into the reply of a scan.
Status FinishScanReply(Call& call, std::size_t mark, std::size_t count, std::uint64_t cursor);

}  // namespace beachdb::service
