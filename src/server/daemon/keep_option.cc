#include "daemon/keep_option.h"

#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

std::uint64_t DefaultKeepNanos() { return service::Settings().archive_keep; }

std::string KeepText(std::uint64_t nanos) {
  service::Settings settings;
  settings.archive_keep = nanos;
  return service::FindSetting("archive-keep").value()->Get(settings);
}

}  // namespace

std::optional<std::uint64_t> KeepFlagOf(const service::Settings& settings) {
  const std::uint64_t nanos = settings.archive_keep;
  const bool is_given = settings.given.contains("archive-keep") || nanos != DefaultKeepNanos();
  return is_given ? std::optional(nanos) : std::nullopt;
}

KeepOption::KeepOption(service::Shard& root, net::Network& network, archive::ClusterReader cluster)
    : service_(root.service),
      stored_(service_.environment, service_.logger,
              {root.directory, DefaultKeepNanos(), KeepFlagOf(service_.settings),
               std::move(cluster), [this] { return service_.is_sharded(); }}),
      pool_(network, service_.logger, {.name = "archive-keep", .long_step_nanos = UINT64_MAX / 2}),
      task_(pool_, [this] { return Step(); }) {}

Status KeepOption::Start(objects::ObjectStore& store, archive::ArchiveBinding& binding) {
  store_ = &store;
  binding_ = &binding;
  RETURN_IF_ERROR(stored_.Open());
  Publish();
  RETURN_IF_ERROR(pool_.Start());
  task_.Wake();
  return OkStatus();
}

void KeepOption::Set(std::uint64_t nanos) {
  stored_.Set(nanos);
  Publish();
  task_.Wake();
}

void KeepOption::SetFlag(std::optional<std::uint64_t> nanos) {
  stored_.SetFlag(nanos);
  Publish();
  task_.Wake();
}

std::uint64_t KeepOption::Step() {
  binding_->Save();  // This is the only step that the archive runs once for each node.
  const std::uint64_t timeline = binding_->WritableTimeline();
  const Status stepped = stored_.Step(*store_, timeline);
  Publish();
  // The archiver reports the problems of the store, so only a delayed change is worth a warning.
  const bool fails =
      !stepped.ok() && stepped.error().code() != Code::kShutDown && stored_.status().is_unstored;
  if (!std::exchange(has_failed_, fails) && fails) {
    service_.logger.Warning("storing archive-keep in the archive has failed, and is retried: " +
                            stepped.error().message());
  }
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (!stepped.ok()) return now + 5 * service::kSecond;
  if (timeline == 0 && !binding_->is_stopped()) return now + 100 * service::kMillisecond;
  // The archivers of the node wake up at the same time.
  return (now / service::kSecond + 1) * service::kSecond;
}

std::string KeepOption::Notice() const {
  const archive::KeepStatus status = stored_.status();
  if (status.awaits_flags) {
    return "nothing expires from the archive until all voters run this release and have reported "
           "their archive-keep, or CONFIG SET stores it";
  }
  if (status.in_force == status.configured) return "";
  return fmt::format("archive-keep is {} as stored, although this node's configuration gives {}{}",
                     KeepText(status.in_force), KeepText(status.configured),
                     status.awaits_voters ? ", which applies once all voters have it"
                                          : "; CONFIG SET changes the stored value");
}

void KeepOption::Publish() {
  MutexLock lock(mu_);
  service_.settings.archive_keep = stored_.status().in_force;
  const std::string notice = Notice();
  if (std::exchange(logged_, notice) != notice && !notice.empty()) service_.logger.Info(notice);
}

}  // namespace beachdb::server
