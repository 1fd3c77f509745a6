#include "service/saving/saves.h"

#include <algorithm>
#include <utility>

#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::service {

std::uint64_t Saves::Request(Cause cause) {
  const MutexLock lock(mu_);
  requested_ = std::max(requested_.value_or(cause), cause);
  if (wake_) wake_();
  return begun_ + 1;
}

Status Saves::CheckNoneRuns() const {
  const MutexLock lock(mu_);
  if (is_closed_) return TryAgain("the server is stopping");
  if (!running_ || running_->cause == Cause::kPoint) return OkStatus();
  return InvalidArgument("Background save already in progress");
}

std::optional<Status> Saves::OutcomeOf(std::uint64_t number) const {
  const MutexLock lock(mu_);
  if (succeeded_ >= number) return OkStatus();
  if (failed_ >= number) return failure_;
  if (is_closed_) return Status(TryAgain("the server is stopping"));
  return std::nullopt;
}

Saves::Report Saves::report() const {
  const MutexLock lock(mu_);
  Report report = ended_;
  report.changes = metrics_.changes - saved_changes_;
  report.is_in_progress = running_ || requested_;
  if (report.is_in_progress)
    report.current_seconds = running_ ? (clock_.MonotonicNanos() - running_->began) / kSecond : 0;
  return report;
}

std::string Saves::directory() const {
  const MutexLock lock(mu_);
  return directory_;
}

void Saves::Wake() const {
  const MutexLock lock(mu_);
  if (wake_) wake_();
}

void Saves::ChooseAtStop(AtStop choice) {
  const MutexLock lock(mu_);
  // Another client may already wait for the file.
  if (at_stop_ != AtStop::kSave && !is_closed_) at_stop_ = choice;
}

bool Saves::SavesAtStop() const {
  const MutexLock lock(mu_);
  if (at_stop_ == AtStop::kSave) return true;
  // The other nodes go on writing, and a rolling restart must not wait for an export on each node.
  if (settings_.cluster != kClusterOff) return false;
  // Even with NOSAVE, Redis leaves all writes in its append-only files.
  if (rewrites_append_only_files()) return true;
  return at_stop_ == AtStop::kDefault && !settings_.save_points.empty();
}

bool Saves::is_asked_to_save_at_stop() const {
  const MutexLock lock(mu_);
  return at_stop_ == AtStop::kSave;
}

bool Saves::is_saving_at_stop() const {
  const MutexLock lock(mu_);
  return running_ && running_->cause == Cause::kStop;
}

void Saves::NoteFile(std::string directory, std::uint64_t saved_at) {
  const MutexLock lock(mu_);
  directory_ = std::move(directory);
  if (saved_at != 0) ended_.saved_at = saved_at;
}

void Saves::SetWaker(std::function<void()> wake) {
  const MutexLock lock(mu_);
  wake_ = std::move(wake);
}

std::optional<Saves::Cause> Saves::requested() const {
  const MutexLock lock(mu_);
  return requested_;
}

bool Saves::Begin(Cause cause) {
  const MutexLock lock(mu_);
  if (requested_ > cause) return false;
  running_ = {cause, clock_.MonotonicNanos(), metrics_.changes};
  requested_.reset();
  if (cause != Cause::kPoint) ++begun_;
  return true;
}

Status Saves::CheckWanted() const {
  const MutexLock lock(mu_);
  if (IsOvertaken()) return Error(Code::kShutDown, "a client has asked for a newer snapshot");
  const bool is_stop = running_ && running_->cause == Cause::kStop;
  return is_closed_ && !is_stop ? Error(Code::kShutDown, "the server is stopping") : OkStatus();
}

bool Saves::End(const Result<std::uint64_t>& saved_at) {
  const MutexLock lock(mu_);
  const bool is_overtaken = IsOvertaken();
  const Running ended = std::exchange(running_, std::nullopt).value_or(Running());
  if (is_overtaken || (is_closed_ && ended.cause != Cause::kStop && !saved_at.ok())) return false;
  ended_.last_seconds = (clock_.MonotonicNanos() - ended.began) / kSecond;
  if (saved_at.ok()) {
    succeeded_ = begun_;
    saved_changes_ = ended.changes;
    ended_.saved_at = *saved_at;
    ended_.consecutive_failures = 0;
    metrics_.info.Add(InfoCounters::Name::kSaves);
  } else {
    failed_ = begun_;
    failure_ = saved_at.error();
    ++ended_.consecutive_failures;
  }
  return true;
}

void Saves::Close() {
  const MutexLock lock(mu_);
  is_closed_ = true;
  if (wake_) wake_();
}

bool Saves::is_closed() const {
  const MutexLock lock(mu_);
  return is_closed_;
}

}  // namespace beachdb::service
