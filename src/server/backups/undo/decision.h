// Decides what a recovery does with one key. The decision depends only on the key's two past states
// and on its live digest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "beachdb/result.h"
#include "history/write_trace.h"
#include "types/transfer/contents.h"

namespace beachdb::undo {

enum class TtlChoice : std::uint8_t {
  kKeep,       // Keys and fields get their old expiry times.
  kRemaining,  // They get the time that they had left before the accident.
  kNone,
};

// Asks to give a key the contents `before`, provided that it still has the contents `after`.
struct KeyChange {
  int database = 0;
  std::string key;
  types::Contents before = {};
  types::Contents after = {};
  std::uint64_t before_ms = 0;  // the moment of `before`, by the clock of the expiry times
  history::TracedRecord after_record = {};
  std::size_t receipts = 0;  // the number of receipts whose jobs are a part of `before`
};

enum class KeyOutcome : std::uint8_t {
  kRestored,
  kRemoved,
  kAlreadyRecovered,
  kExpired,  // The key is absent, and its old TTL has ended.
  kConflict,
  kFailed,
};
inline constexpr std::size_t kKeyOutcomes = 6;

struct KeyResult {
  bool is_write() const {
    return outcome == KeyOutcome::kRestored || outcome == KeyOutcome::kRemoved;
  }

  KeyOutcome outcome = KeyOutcome::kFailed;
  std::string detail = {};
  std::optional<KeyOutcome> retracted = {};  // the outcome that was first reported for the key
  bool is_deferred = false;                  // A later pass decides about the key.
};

struct Decision {
  KeyResult result;
  types::Contents value = {};  // the contents to write, which read from those of the KeyChange
};

// `live` is the digest of the key at `now_ms`, which is a time of the server's expiry clock.
Result<Decision> Decide(const KeyChange& change, TtlChoice ttl, const types::Digest& live,
                        std::uint64_t now_ms);

}  // namespace beachdb::undo
