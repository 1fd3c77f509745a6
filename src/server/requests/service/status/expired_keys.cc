#include "service/status/expired_keys.h"

#include <cstddef>

#include "base/hash.h"
#include "service/keyspace.h"

namespace beachdb::service {

void ExpiredKeys::Note(std::string_view stored_key, std::uint64_t expired_at_ms) {
  constexpr std::size_t kBuckets = 1u << 15, kCellsPerBucket = 4;
  if (!IsClientKey(stored_key)) return;
  std::call_once(allocated_, [this] { seen_ = decltype(seen_)(kBuckets * kCellsPerBucket); });
  const std::uint64_t key_hash = Hash64(stored_key);
  const std::uint64_t hash = key_hash + expired_at_ms;
  std::atomic<std::uint64_t>* const bucket = &seen_[key_hash % kBuckets * kCellsPerBucket];
  for (std::size_t i = 0; i < kCellsPerBucket; ++i) {
    std::uint64_t held = 0;
    if (bucket[i].compare_exchange_strong(held, hash, std::memory_order_relaxed)) break;
    if (held == hash) return;
    if (i + 1 == kCellsPerBucket)
      bucket[count_ % kCellsPerBucket].store(hash, std::memory_order_relaxed);
  }
  count_.Add();
}

}  // namespace beachdb::service
