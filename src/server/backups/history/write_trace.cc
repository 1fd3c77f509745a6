#include "history/write_trace.h"

#include <cstddef>

#include "base/coding.h"

namespace beachdb::history {
namespace {

using TraceEvent = WriteTrace::Event;

constexpr std::size_t kTraceEventBytes = 17;

// Returns whether a client has made the event, and advances `record` past it.
bool AdvanceTrace(const TraceEvent& event, TracedRecord& record) {
  using enum TraceEvent::Kind;
  if (event.kind == kReplacement) {
    record = {event.ends_ms, static_cast<std::int64_t>(event.time_ms)};
    return false;
  }
  // The lead is exact only to a second.
  constexpr std::uint64_t kLeadErrorMs = 1000;
  const std::uint64_t now_ms = event.time_ms + static_cast<std::uint64_t>(record.lead_ms);
  const std::uint64_t ends_ms = std::exchange(record.ends_ms, event.ends_ms);
  if (event.kind == kUpkeep) return ends_ms <= now_ms - kLeadErrorMs;
  if (event.kind == kCleanup) return ends_ms > now_ms + kLeadErrorMs;
  return event.kind == kWrite;
}

}  // namespace

std::vector<TraceEvent> WriteTrace::Events() const {
  std::vector<Event> events;
  for (std::size_t at = 0; at + kTraceEventBytes <= bytes_.size(); at += kTraceEventBytes) {
    events.push_back({static_cast<Event::Kind>(bytes_[at]), LoadFixed64(&bytes_[at + 1]),
                      LoadFixed64(&bytes_[at + 9])});
  }
  return events;
}

bool WriteTrace::Add(const Event& event) {
  using enum Event::Kind;
  // Only a client moves the expiry time of a key this often, and the trace must stay short.
  constexpr std::size_t kUncertainEventsMax = 64;
  const bool is_client = (event.kind == kUpkeep || event.kind == kCleanup) &&
                         bytes_.size() >= kUncertainEventsMax * kTraceEventBytes;
  if (const std::vector<Event> events = Events(); !events.empty()) {
    const Event& last = events.back();
    if (last.kind == kWrite && event.kind != kRecovery) return false;
    if (last.kind == kUpkeep && event.kind == kUpkeep && last.ends_ms == event.ends_ms)
      return false;
  }
  bytes_ += static_cast<char>(is_client ? kWrite : event.kind);
  PutFixed64(bytes_, event.time_ms);
  PutFixed64(bytes_, event.ends_ms);
  return true;
}

bool WriteTrace::AddReplacement(TracedRecord start) {
  for (const Event& event : Events()) {
    if (event.kind == Event::Kind::kReplacement) return false;
    AdvanceTrace(event, start);
  }
  bytes_.clear();
  return Add({Event::Kind::kReplacement, static_cast<std::uint64_t>(start.lead_ms), start.ends_ms});
}

WriteTrace::Verdict WriteTrace::Judge(TracedRecord start) const {
  using enum Event::Kind;
  Verdict verdict;
  for (const Event& event : Events()) {
    if (AdvanceTrace(event, start)) return {.written_ms = event.time_ms};
    if (event.kind == kRecovery || event.kind == kUpkeep)
      verdict.was_recovered = event.kind == kRecovery;
  }
  return verdict;
}

std::optional<WriteTrace::Race> WriteTrace::FindRace() const {
  using enum Event::Kind;
  const std::vector<Event> events = Events();
  if (events.empty() || events.front().kind != kReplacement) return std::nullopt;
  TracedRecord record;
  bool is_written = false;
  std::optional<Race> race;
  for (const Event& event : events) {
    is_written = AdvanceTrace(event, record) || is_written;
    if (race && event.kind != kCleanup) race->is_written_again = true;
    if (is_written && event.kind == kRecovery) race = Race{.has_removed = event.ends_ms == 0};
  }
  return race;
}

}  // namespace beachdb::history
