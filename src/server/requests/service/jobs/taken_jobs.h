// Collects the jobs or messages that one pop or script removes from a queue, and writes their
// receipt in the same batch. See docs/internals/receipts.md. If a command takes elements of several
// kinds, the lowest ElementKind holds for all, so that no element returns more often than it may.
//
// A script gets a receipt only if all its writes remove elements from one end of one queue, and
// if its reply has all those elements. Other scripts move, acknowledge or discard their jobs.
//
// Thread safety: none. Lifetime: an object serves one run of one command, on the sequencer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "server_base/receipt_ticket.h"
#include "service/jobs/libraries.h"
#include "service/limits/budget.h"
#include "service/write/write_set.h"
#include "types/collection.h"
#include "types/list/elements.h"

namespace beachdb::service {

class Call;

class TakenJobs {
 public:
  // One command must be able to put all elements of a receipt back.
  static constexpr std::size_t kElementsMax = 100'000;

  // REQUIRES: `call` is a pop or a script, and is not part of a transaction or another script.
  explicit TakenJobs(Call& call);

  // Announces that a handler is about to remove elements from `queue`. Returns whether it must pass
  // them to Add. Handlers use Call::TakeJobs.
  bool Begin(const types::Collection& queue, types::ListEnd end);
  // Adds an element, starting with the outermost. Returns false once there will be no receipt.
  bool Add(std::string_view element, double score = 0);
  // Notes a writing command of the script, which has made the changes since `before`.
  void NoteScriptWrite(WriteSet::Mark before);
  // Writes the receipt of a command that has succeeded with the encoded `reply`, if it needs one,
  // and adds its ticket to the pipeline. A receipt that exceeds a limit is omitted and counted.
  // Returns an error only for a scheduler's script, if the disk has no space for its next push.
  Status Finish(std::string_view reply);

 private:
  bool is_script() const;
  // Examines an element, and returns whether the elements so far need a receipt.
  bool Admit(std::string_view element);
  ReceiptTicket TicketFor(std::uint64_t number) const;
  ReceiptTicket::Taker taker() const;
  bool IsHandedOver(std::string_view reply) const;
  Status WriteReceipt();

  Call& call_;
  bool qualifies_ = true;
  bool has_added_ = false;    // true if the script's present command has called Add
  bool is_selected_ = false;  // true if job-queues selects the queue
  ElementTraits traits_;      // Several elements have only a kind.
  std::string queue_;
  std::uint64_t expires_at_ms_ = 0;
  types::Type type_ = types::Type::kList;
  types::ListEnd end_ = types::ListEnd::kLeft;
  std::string receipt_;  // in its encoded form
  std::size_t elements_ = 0;
  std::size_t element_bytes_ = 0;
  Charge charge_;
  Status omission_;  // the reason why the receipt cannot be written
};

// Returns whether the call, which moves an element between lists, takes a job for a worker of RQ.
bool MovesJobOfRq(Call& call);

}  // namespace beachdb::service
