// Parses the requests of BEACH.RECEIPTS. Its handler and its routing share these functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "protocol/words.h"
#include "service/command_spec.h"

namespace beachdb::service {

// Returns whether the request is BEACH.RECEIPTS DROP, which runs on the sequencer as a write. The
// command itself has Route::kScan, because LIST may pass over millions of deleted receipts.
inline bool DropsReceipt(const CommandSpec& spec, Arguments args) {
  return spec.name == "beach.receipts" && args.size() > 1 && protocol::Is(args[1], "drop");
}

// A position in the order of LIST. Receipts of different shards can have the same position. The
// children of a split keep the numbers, so a cursor stays valid on every node and across splits.
struct ReceiptPosition {
  static constexpr int kNumberBits = 56;

  static ReceiptPosition OfCursor(std::uint64_t cursor) {
    return {static_cast<int>(cursor >> kNumberBits),
            cursor & ((std::uint64_t{1} << kNumberBits) - 1)};
  }
  std::uint64_t cursor() const {
    return (static_cast<std::uint64_t>(database) << kNumberBits) | number;
  }

  int database = 0;
  std::uint64_t number = 0;
};

struct ReceiptQuery {
  // A page ends once its queues' names have this many bytes.
  static constexpr std::size_t kNameBytesMax = 128u << 10;

  ReceiptPosition from;
  std::size_t count = 100;
  std::optional<int> database;
  std::optional<std::string_view> queue;  // as the client knows it
};
// Parses a request of BEACH.RECEIPTS LIST. The result points into `args`.
Result<ReceiptQuery> ParseReceiptQuery(Arguments args);

}  // namespace beachdb::service
