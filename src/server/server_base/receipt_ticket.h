// A ticket names a receipt (types/receipt.h), and says how it may be confirmed. It travels with the
// reply from the sequencer to the client's connection, which may be on another node. It carries the
// leader's options, so that a node with other options still confirms in time.
#pragma once

#include <cstdint>
#include <string>

namespace beachdb {

struct ReceiptTicket {
  // The last two values need cluster::kElementsVersion.
  enum class Taker : std::uint8_t {
    kPop,
    kScript,
    kScheduler,  // A script has taken members of a sorted set. Its client pushes them next.
    kRecorder,   // A pop has taken a job that its library records, which ends the receipt.
    kMessage,    // A pop or a script has taken messages, which need only leave the node.
  };

  std::string queue;  // the engine key
  std::uint64_t number = 0;
  Taker taker = Taker::kPop;
  std::uint32_t hold_seconds = 0;
  bool trusts_close = false;

  bool is_valid() const { return number != 0 && taker <= Taker::kMessage && hold_seconds != 0; }
  bool is_of_job() const { return taker != Taker::kMessage; }
  bool is_of_script() const { return taker == Taker::kScript || taker == Taker::kScheduler; }

  static void Fields(auto& self, auto& visit) {
    visit(self.queue, self.number, self.taker, self.hold_seconds, self.trusts_close);
  }
};

}  // namespace beachdb
