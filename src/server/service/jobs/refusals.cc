#include "service/jobs/refusals.h"

#include <optional>
#include <string_view>
#include <utility>

#include "protocol/reply_size.h"
#include "service/errors.h"
#include "service/service.h"

namespace beachdb::service {
namespace {

// Notes the refusal of the pipeline's command `index`, which may be a transaction. Returns whether
// it writes to a job queue without popping.
bool NoteRefusedCommand(Service& service, const Pipeline& pipeline, std::size_t index) {
  const std::shared_ptr<const JobOptions> options = service.jobs.options.Get();
  bool pushes = false;
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const Command& command = pipeline.commands()[i];
    if (command.spec == nullptr || !command.spec->writes()) continue;
    service.jobs.refused_write.Note(service.clock.MonotonicNanos());
    if (command.spec->has(kPops)) continue;
    const Arguments args = pipeline.ArgsOf(command);
    const KeyIndexes keys = command.spec->KeysOf(args);
    for (std::size_t key = keys.Front(); key != 0 && !pushes; key = keys.After(key))
      pushes = options->queues.Matches(ClientKey(args[key]));
  }
  if (pushes) service.jobs.refused_pushes.Add();
  return pushes;
}

}  // namespace

Refusals TreatRefusals(Service& service, const Pipeline& pipeline, std::size_t from,
                       std::string& replies) {
  constexpr std::string_view kNotApplied = "TRYAGAIN ";
  Refusals refusals;
  if (replies.find(kNotApplied) == std::string::npos &&
      replies.find(kUnknownOutcome) == std::string::npos) [[likely]]
    return refusals;
  const protocol::Dialect dialect = pipeline.client.dialect;
  const bool rewrites = protocol::IsResp(dialect) && service.jobs.options.is_on();
  std::size_t at = 0;
  std::size_t end = 0;
  for (std::size_t i = from; i < pipeline.commands().size(); i = pipeline.After(i)) {
    const std::string_view rest = std::string_view(replies).substr(at);
    const std::optional<std::size_t> size = SizeOfFirstReply(rest, dialect);
    if (!size) break;
    const std::size_t begin = std::exchange(at, at + *size);
    const std::string_view error = ErrorIn(rest.substr(0, *size), dialect);
    const bool is_unknown = error.starts_with(kUnknownOutcome);
    if (!is_unknown && !error.starts_with(kNotApplied)) continue;
    const bool pushes = NoteRefusedCommand(service, pipeline, i);
    // A scheduler's refused script has taken nothing, and its connection may serve workers too.
    const bool passes_job_on = pushes && !pipeline.commands()[i].spec->has(kScripting);
    if (passes_job_on || !error.starts_with("TRYAGAIN no space")) refusals.may_drop_jobs = true;
    if (!rewrites || refusals.closes) continue;
    if (is_unknown) {
      refusals.closes = true;
      end = begin;
    } else {
      constexpr std::string_view kPrefix = "LOADING ";
      replies.insert(begin + 1, kPrefix);
      at += kPrefix.size();
    }
  }
  if (refusals.closes) replies.resize(end);
  return refusals;
}

}  // namespace beachdb::service
