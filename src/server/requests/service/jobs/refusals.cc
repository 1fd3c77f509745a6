#include "service/jobs/refusals.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/reply_size.h"
#include "service/errors.h"
#include "service/jobs/libraries.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kNotApplied = "TRYAGAIN ";

bool HasRefusalText(std::string_view replies) {
  return replies.find(kNotApplied) != std::string_view::npos ||
         replies.find(kUnknownOutcome) != std::string_view::npos;
}

// Returns whether a RESP reply says that a pop has found no element.
bool IsEmptyPop(std::string_view reply) {
  constexpr std::array<std::string_view, 5> kReplies = {"$-1\r\n", "*-1\r\n", "_\r\n", "*0\r\n",
                                                        "~0\r\n"};
  return std::ranges::find(kReplies, reply) != kReplies.end();
}

bool IsPlainPop(const CommandSpec* spec) {
  return spec != nullptr && spec->has(kPops) && !spec->name.ends_with("lmove") &&
         !spec->name.ends_with("poplpush");
}

// Returns whether the database of the pipeline's command `index` has job queues. It also notes a
// library's key, with which a worker shows itself before its first job and on any node.
bool GetsSignals(NodeJobs& jobs, const Pipeline& pipeline, std::size_t index) {
  const int database = pipeline.commands()[index].database;
  if (!jobs.HasHadJobs(database) && NamesJobLibrary(pipeline, index)) jobs.NoteJobIn(database);
  return jobs.options.is_on() && (jobs.HasHadJobs(database) || jobs.options.selects_keys());
}

// Examines the replies of some commands in order, and then decides whether they become signals.
class RefusalScan {
 public:
  RefusalScan(Service& service, const AnsweredCommands& answered, RecentWrites& recent)
      : service_(service),
        answered_(answered),
        pipeline_(answered.pipeline),
        recent_(recent),
        unused_job_tickets_(std::ranges::count_if(answered.tickets, &ReceiptTicket::is_of_job)) {}

  Refusals Treat(std::string& replies) {
    const bool may_have_refusals = HasRefusalText(replies);
    std::size_t at = 0;
    for (std::size_t i = answered_.from; i < answered_.end; i = pipeline_.After(i)) {
      // A client that has turned its replies off has none here.
      std::string_view reply = std::string_view(replies).substr(at);
      reply = reply.substr(0, SizeOfFirstReply(reply, dialect()).value_or(0));
      const std::string_view error = reply.empty() ? "" : ErrorIn(reply, dialect());
      if (error.starts_with(kNotApplied) || error.starts_with(kUnknownOutcome)) {
        NoteRefusal(i, error, at);
      } else if (!IsSafeAfterReply(i, reply)) {
        recent_.NoteUnsafeWrite();
        if (!may_have_refusals) break;
      }
      at += reply.size();
    }
    refusals_.closes = may_be_worker_ && protocol::IsResp(dialect()) &&
                       recent_.are_safe_to_repeat() && AreLaterCommandsSafe();
    if (refusals_.closes) TurnIntoSignals(replies);
    return refusals_;
  }

 private:
  protocol::Dialect dialect() const { return pipeline_.client.dialect; }

  bool HasKey(const Command& command, const auto& holds) const {
    const Arguments args = pipeline_.ArgsOf(command);
    const KeyIndexes keys = command.spec->KeysOf(args);
    for (std::size_t key = keys.Front(); key != 0; key = keys.After(key)) {
      if (holds(args[key])) return true;
    }
    return false;
  }

  // A pop is safe to repeat if it has taken nothing, or if a receipt will return its jobs.
  bool IsSafeAfterReply(std::size_t index, std::string_view reply) {
    const Command& command = pipeline_.commands()[index];
    if (command.spec != nullptr && command.spec->has(kPops) && IsEmptyPop(reply)) return true;
    if (!IsPlainPop(command.spec)) return IsSafeToRepeat(pipeline_, index);
    return unused_job_tickets_-- > 0 && HasKey(command, [this](std::string_view key) {
             return std::ranges::any_of(answered_.tickets, [key](const ReceiptTicket& ticket) {
               return ticket.is_of_job() && ticket.queue == key;
             });
           });
  }

  // The element of a pop without a reply is not known, so its keys must be known as job queues.
  bool IsSafeWithoutReply(std::size_t index) {
    const Command& command = pipeline_.commands()[index];
    if (!IsPlainPop(command.spec)) return IsSafeToRepeat(pipeline_, index);
    return NamesPriorityLists(pipeline_, index) ||
           !HasKey(command, [this](std::string_view key) { return !service_.jobs.IsQueue(key); });
  }

  // Other shards may already have run the pipeline's later commands.
  bool AreLaterCommandsSafe() {
    for (std::size_t i = answered_.end; i < pipeline_.commands().size(); i = pipeline_.After(i)) {
      if (!IsSafeWithoutReply(i)) return false;
    }
    return true;
  }

  // Returns whether a write that does not pop names a job queue, or adds a job to any key.
  bool PushesJobs(const Command& command) {
    return HasKey(command, [this](std::string_view key) { return service_.jobs.IsQueue(key); }) ||
           PushesJob(service_.jobs.options.Get()->queues, *command.spec, pipeline_.ArgsOf(command));
  }

  // Notes the refusal of a command or transaction, and returns whether it pushes jobs.
  bool NoteRefusedWrites(std::size_t index) {
    bool pushes = false;
    for (std::size_t i = index; i < pipeline_.After(index); ++i) {
      const Command& command = pipeline_.commands()[i];
      if (command.spec == nullptr || !command.spec->writes()) continue;
      pushes = pushes || (!command.spec->has(kPops) && PushesJobs(command));
    }
    if (pushes) service_.jobs.refused_pushes.Add();
    return pushes;
  }

  // Returns whether a command or transaction has the record without which a worker runs no job.
  bool RecordsJob(std::size_t index) const {
    for (std::size_t i = index; i < pipeline_.After(index); ++i) {
      const Command& command = pipeline_.commands()[i];
      if (command.spec != nullptr && IsJobRecord(*command.spec, pipeline_.ArgsOf(command)))
        return true;
    }
    return false;
  }

  void NoteRefusal(std::size_t index, std::string_view error, std::size_t offset) {
    const bool is_safe = IsSafeWithoutReply(index);
    if (error.starts_with(kNotApplied)) {
      refused_.push_back(offset);
    } else {
      if (!is_safe) recent_.NoteUnsafeWrite();
      first_unknown_ = std::min(first_unknown_, offset);
    }
    const bool pushes = NoteRefusedWrites(index);
    // A request that the session itself has refused has no spec.
    const Command& command = pipeline_.commands()[index];
    if (command.spec != nullptr && (is_safe || pushes || command.spec->has(kPops)))
      may_be_worker_ = may_be_worker_ || GetsSignals(service_.jobs, pipeline_, index);
    // A scheduler's refused script has taken nothing, and its connection may serve workers too.
    const bool passes_job_on = pushes && !command.spec->has(kScripting);
    if (passes_job_on || RecordsJob(index) || !error.starts_with("TRYAGAIN no space"))
      refusals_.may_drop_jobs = true;
  }

  // Cuts the replies off at the first UNKNOWN, and gives each TRYAGAIN the prefix LOADING.
  void TurnIntoSignals(std::string& replies) const {
    const std::size_t end = std::min(first_unknown_, replies.size());
    std::string signals;
    std::size_t copied = 0;
    for (const std::size_t begin : refused_) {
      if (begin > end) break;
      signals.append(replies, copied, begin + 1 - copied).append("LOADING ");
      copied = begin + 1;
    }
    replies = std::move(signals.append(replies, copied, end - copied));
  }

  Service& service_;
  const AnsweredCommands& answered_;
  const Pipeline& pipeline_;
  RecentWrites& recent_;
  std::ptrdiff_t unused_job_tickets_;
  std::vector<std::size_t> refused_;  // the offsets of the replies TRYAGAIN
  std::size_t first_unknown_ = std::string::npos;
  bool may_be_worker_ = false;
  Refusals refusals_;
};

}  // namespace

Refusals TreatRefusals(Service& service, const AnsweredCommands& answered, RecentWrites& recent,
                       std::string& replies) {
  const Pipeline& pipeline = answered.pipeline;
  const bool may_write = pipeline.route == Route::kWrite || pipeline.route == Route::kMaintenance;
  if (!may_write && replies.empty()) [[likely]]
    return {};
  std::size_t first = answered.from;
  while (first < answered.end && pipeline.commands()[first].spec == nullptr) ++first;
  const bool concerns_workers =
      (first < answered.end && GetsSignals(service.jobs, pipeline, first)) ||
      answered.has_had_receipts;
  if (!may_write && !(concerns_workers && HasRefusalText(replies))) return {};
  return RefusalScan(service, answered, recent).Treat(replies);
}

}  // namespace beachdb::service
