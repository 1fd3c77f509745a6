#include "service/limits/write_limit.h"

#include "base/strings.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/limits/work.h"
#include "types/body_keys.h"

namespace beachdb::service {

Error ExceedWriteLimit(const Call& call) {
  call.service.metrics.too_large.Add();
  return LimitExceeded("a transaction may write " +
                       FormatBytes(CommandWriteBytes(call.service.settings)) +
                       ", which is four times the size of a request (max-request-size): split it, "
                       "or raise that option");
}

Status CheckCost(Call& call, const MinimumCost& cost) {
  // Each key of a body has a number, a hash or a score after its prefix.
  constexpr std::uint64_t kKeyBytesMin = types::kPartPrefixSize + sizeof(std::uint64_t);
  // A WriteSet gets some memory without a charge. This is an upper bound of that amount.
  constexpr std::uint64_t kUnchargedBytesMax = 16u << 20;
  Service& service = call.service;
  const std::uint64_t bytes = cost.writes * kKeyBytesMin + cost.written_bytes;
  if (cost.writes * sizeof(Change) + bytes > CommandWriteBytes(service.settings))
    return ExceedWriteLimit(call);

  // The write set and the batch each hold a copy of the bytes.
  const std::uint64_t memory = cost.writes * kChangeBytes + 2 * bytes;
  if (memory > kUnchargedBytesMax) {
    if (memory - kUnchargedBytesMax > service.settings.client_memory) {
      service.metrics.too_large.Add();
      return LimitExceeded("the command needs at least " + FormatBytes(memory) +
                           " of memory (client-memory): split it, or raise that option");
    }
    if (memory - kUnchargedBytesMax > service.memory.left()) return service.memory.Refusal();
  }

  const std::uint64_t work =
      cost.reads * (kEntryWork + kKeyBytesMin) + cost.writes * kEntryWork + bytes + cost.other_work;
  // A failed Spend either runs the command again as long work, or refuses it.
  return call.work() + work > call.work_max() ? call.Spend(work) : OkStatus();
}

}  // namespace beachdb::service
