#include "service/jobs/refusals.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/reply_size.h"
#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

constexpr std::string_view kNotApplied = "TRYAGAIN ";

// Notes the refusal of the pipeline's command `index`, which may be a transaction. Returns whether
// it writes to a job queue without popping.
bool NoteRefusedCommand(Service& service, const JobQueues& queues, const Pipeline& pipeline,
                        std::size_t index) {
  bool pushes = false;
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const Command& command = pipeline.commands()[i];
    if (command.spec == nullptr || !command.spec->writes()) continue;
    service.jobs.refused_write.Note(service.clock.MonotonicNanos());
    if (command.spec->has(kPops)) continue;
    const Arguments args = pipeline.ArgsOf(command);
    const KeyIndexes keys = command.spec->KeysOf(args);
    for (std::size_t key = keys.Front(); key != 0 && !pushes; key = keys.After(key))
      pushes = queues.Matches(ClientKey(args[key]));
  }
  if (pushes) service.jobs.refused_pushes.Add();
  return pushes;
}

bool AreSafeToRepeat(const Pipeline& pipeline, std::size_t from, std::size_t end,
                     const JobQueues& queues) {
  for (std::size_t i = from; i < end; i = pipeline.After(i)) {
    if (!IsSafeToRepeat(pipeline, i, queues)) return false;
  }
  return true;
}

// Cuts the replies off at `first_unknown`, and gives the prefix LOADING to the errors that begin at
// the offsets `refused`.
void TurnIntoSignals(const std::vector<std::size_t>& refused, std::size_t first_unknown,
                     std::string& replies) {
  std::string signals;
  std::size_t copied = 0;
  for (const std::size_t begin : refused) {
    if (begin > first_unknown) break;
    signals.append(replies, copied, begin + 1 - copied).append("LOADING ");
    copied = begin + 1;
  }
  replies = std::move(signals.append(replies, copied, first_unknown - copied));
}

}  // namespace

Refusals TreatRefusals(Service& service, const Pipeline& pipeline, std::size_t from,
                       std::size_t end, RecentWrites& recent, std::string& replies) {
  const bool may_write = pipeline.route == Route::kWrite || pipeline.route == Route::kMaintenance;
  const bool may_have_refusals = replies.find(kNotApplied) != std::string::npos ||
                                 replies.find(kUnknownOutcome) != std::string::npos;
  if (!may_write && !may_have_refusals) [[likely]]
    return {};
  const std::shared_ptr<const JobOptions> options = service.jobs.options.Get();
  const JobQueues& queues = options->queues;
  const protocol::Dialect dialect = pipeline.client.dialect;
  Refusals refusals;
  std::vector<std::size_t> refused;
  std::size_t first_unknown = replies.size();
  bool may_be_worker = false;
  std::size_t at = 0;
  std::size_t i = from;
  for (; may_have_refusals && i < end; i = pipeline.After(i)) {
    const std::string_view rest = std::string_view(replies).substr(at);
    const std::optional<std::size_t> size = SizeOfFirstReply(rest, dialect);
    if (!size) break;
    const std::size_t begin = std::exchange(at, at + *size);
    const std::string_view error = ErrorIn(rest.substr(0, *size), dialect);
    const CommandSpec* const spec = pipeline.commands()[i].spec;
    const bool is_safe = IsSafeToRepeat(pipeline, i, queues);
    if (error.starts_with(kNotApplied)) {
      refused.push_back(begin);
    } else {
      if (!is_safe) recent.NoteUnsafeWrite();
      if (!error.starts_with(kUnknownOutcome)) continue;
      first_unknown = std::min(first_unknown, begin);
    }
    const bool pushes = NoteRefusedCommand(service, queues, pipeline, i);
    // A request that the session itself has refused has no spec.
    may_be_worker = may_be_worker || (spec != nullptr && (is_safe || pushes || spec->has(kPops)));
    // A scheduler's refused script has taken nothing, and its connection may serve workers too.
    const bool passes_job_on = pushes && !spec->has(kScripting);
    if (passes_job_on || !error.starts_with("TRYAGAIN no space")) refusals.may_drop_jobs = true;
  }
  if (!AreSafeToRepeat(pipeline, i, end, queues)) recent.NoteUnsafeWrite();
  // Other shards may already have run the pipeline's later commands.
  refusals.closes = may_be_worker && protocol::IsResp(dialect) && !queues.patterns().empty() &&
                    recent.are_safe_to_repeat() &&
                    AreSafeToRepeat(pipeline, end, pipeline.commands().size(), queues);
  if (refusals.closes) TurnIntoSignals(refused, first_unknown, replies);
  return refusals;
}

}  // namespace beachdb::service
