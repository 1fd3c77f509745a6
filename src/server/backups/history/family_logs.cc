#include "history/family_logs.h"

#include <algorithm>

#include <fmt/format.h>

#include "archive/restore/segment_chain.h"
#include "archive/shard_logs.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "kv/batch_format.h"
#include "server_base/clock_records.h"

namespace beachdb::history {
namespace {

bool StateIncludes(const archive::RestorePlan& plan, const archive::BatchView& batch) {
  return batch.position <= plan.base.position || plan.Includes(batch.position, batch.time_ms);
}

class SpanReader {
 public:
  SpanReader(Reading& reading, const Family& family, const LogSpan& span, IntervalEnds& ends,
             const BatchVisitor& visit)
      : reading_(reading),
        family_(family),
        span_(span),
        ends_(ends),
        visit_(visit),
        log_(span.survey->description.id) {}

  Status Run() {
    const std::uint64_t last =
        span_.to != nullptr ? span_.to->until_position.value_or(UINT64_MAX) : UINT64_MAX;
    if (span_.from != nullptr && !family_.from_ms && span_.from->until_position > last)
      return ReversedInterval();
    // The chain reads ahead up to the last segment of its survey.
    archive::LogSurvey survey = *span_.survey;
    survey.last_segment = std::min(survey.last_segment.value_or(0), last);
    archive::SegmentChain chain({reading_.store(), log_}, *reading_.source().network, survey,
                                span_.start, reading_.source().read_ahead_bytes);
    for (std::uint64_t position = span_.start.position; position < last;) {
      RETURN_IF_ERROR(reading_.Report());
      ASSIGN_OR_RETURN(std::optional<archive::ChainLink> link, chain.Next());
      if (!link) break;
      if (link->problem) return Damaged(link->problem->message);
      if (link->gap) return StopAtGap(*link->gap);
      ASSIGN_OR_RETURN(const bool continues, ReadSegment(*link->segment, link->after));
      if (!continues) break;
      position = link->last;
    }
    return OkStatus();
  }

 private:
  // Returns false if the interval ends within the segment.
  Result<bool> ReadSegment(archive::SegmentDecoder& segment, std::uint64_t after) {
    for (archive::BatchView batch; segment.Next(batch);) {
      if (batch.position <= after) continue;
      const bool is_before = span_.from != nullptr
                                 ? !ends_.from && StateIncludes(*span_.from, batch)
                                 : span_.precedes_interval;
      if (span_.to != nullptr && !StateIncludes(*span_.to, batch))
        return is_before ? Result<bool>(ReversedInterval()) : false;
      if (const Status valid = ValidateBatch(batch.bytes); !valid.ok()) {
        return Damaged(fmt::format("{}: the batch at position {}: {}",
                                   archive::SegmentName(log_, segment.header().after.position),
                                   batch.position, valid.error().message()));
      }
      const std::int64_t earlier_lead_ms = ends_.to.lead_ms;
      RETURN_IF_ERROR(AdvanceClock(batch));
      if (!is_before && !ends_.from)
        ends_.from = family_.from_ms ? Instant{*family_.from_ms, earlier_lead_ms} : ends_.to;
      RETURN_IF_ERROR(
          visit_({archive::ShardOfLog(log_), batch.position, ends_.to, !is_before}, batch.bytes));
    }
    return true;
  }

  Status AdvanceClock(const archive::BatchView& batch) {
    ends_.to.time_ms = batch.time_ms;
    BatchReader reader(batch.bytes);
    for (BatchOp op{}; reader.Next(op);) {
      if (op.key != kClockLeadKey) continue;
      ASSIGN_OR_RETURN(
          ends_.to.lead_ms,
          DecodeClockLead(op.kind == Kind::kPut ? std::optional(op.value) : std::nullopt));
    }
    return OkStatus();
  }

  // The plan does not know a gap whose event is missing.
  Status StopAtGap(const archive::SegmentHeader& gap) {
    const std::uint64_t begin_ms = std::max(gap.previous_time_ms, ends_.to.time_ms);
    const archive::RestorePlan* const to = span_.to;
    if (to == nullptr || to->base.position > gap.after.position ||
        (family_.to_ms ? *family_.to_ms > begin_ms : to->until_position.has_value())) {
      return GapInInterval(begin_ms);
    }
    if (family_.to_ms) return OkStatus();
    return reading_.NoteIncomplete(fmt::format(
        "the writes after {} are unknown, because the archive has a gap", TimeText(begin_ms)));
  }

  Error Damaged(std::string_view message) const {
    return {Code::kCorruption,
            fmt::format("{}; choose an interval that ends before {} or starts after the next "
                        "base, and run beach backup verify to find all damage",
                        message, TimeText(ends_.to.time_ms))};
  }

  Reading& reading_;
  const Family& family_;
  const LogSpan& span_;
  IntervalEnds& ends_;  // `to` is the instant of the latest batch
  const BatchVisitor& visit_;
  const archive::LogId log_;
};

}  // namespace

Result<EndsByShard> ReadFamilyLogs(Reading& reading, const Family& family, const RemoteBase& base,
                                   const BatchVisitor& visit) {
  reading.progress.stage = Progress::Stage::kReadSegments;
  ASSIGN_OR_RETURN(const std::int64_t lead_ms, ReadClockLead(base.db()));
  EndsByShard all;
  for (const auto& [shard, span] : family.logs) {
    IntervalEnds ends = all.empty() ? IntervalEnds{std::nullopt, {span.start.time_ms, lead_ms}}
                                    : all.at(cluster::ParentOf(shard));
    RETURN_IF_ERROR(SpanReader(reading, family, span, ends, visit).Run());
    if (span.to != nullptr) {
      ends.to.time_ms = family.to_ms.value_or(ends.to.time_ms);
      const std::uint64_t from_ms = family.from_ms.value_or(ends.from.value_or(ends.to).time_ms);
      reading.Cover(from_ms, std::max(from_ms, ends.to.time_ms));
    }
    all[shard] = ends;
  }
  return all;
}

}  // namespace beachdb::history
