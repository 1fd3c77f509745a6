// Collects the elements that one pop or script removes from a job queue, and writes their receipt
// in the same batch. See docs/internals/receipts.md.
//
// A script gets a receipt only if all its writes remove elements from one end of one job queue, and
// if its reply has all those elements. Other scripts move, acknowledge or discard their jobs.
//
// Thread safety: none. Lifetime: an object serves one run of one command, on the sequencer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server_base/receipt_ticket.h"
#include "service/jobs/job_options.h"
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
  // Adds an element, starting with the outermost. Returns false once the receipt must be omitted.
  bool Add(std::string_view element, double score = 0);
  // Notes a writing command of the script, which has made the changes since `before`.
  void NoteScriptWrite(WriteSet::Mark before);
  // Writes the receipt of a command that has succeeded with the encoded `reply`, if it needs one,
  // and adds its ticket to the pipeline. A receipt that exceeds a limit is omitted and counted.
  // Returns an error only for a scheduler's script, if the disk has no space for its next push.
  Status Finish(std::string_view reply);

 private:
  ReceiptTicket::Taker taker() const;
  bool IsHandedOver(std::string_view reply) const;
  Status WriteReceipt();

  Call& call_;
  const std::shared_ptr<const JobOptions> options_;
  bool qualifies_ = true;
  bool has_added_ = false;  // true if the script's present command has called Add
  std::string queue_;
  types::Type type_ = types::Type::kList;
  types::ListEnd end_ = types::ListEnd::kLeft;
  std::string receipt_;  // in its encoded form
  std::size_t elements_ = 0;
  std::size_t element_bytes_ = 0;
  Charge charge_;
  Status omission_;  // the reason why the receipt cannot be written
};

}  // namespace beachdb::service
