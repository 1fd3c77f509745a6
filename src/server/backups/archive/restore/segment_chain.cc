#include "archive/restore/segment_chain.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "archive/log_source.h"
#include "base/try.h"

namespace beachdb::archive {
namespace {

Result<SegmentHeader> DecodeHeaderInPlace(std::string_view bytes, LogId log, std::uint64_t after) {
  ASSIGN_OR_RETURN(const SegmentHeader header, DecodeSegmentHeader(bytes));
  RETURN_IF_ERROR(CheckSegmentPlace(header, log, after));
  return header;
}

ObjectProblem SegmentProblem(LogId log, std::uint64_t after, std::string_view message) {
  const std::string name = SegmentName(log, after);
  return {name, fmt::format("{}: {}", name, message)};
}

}  // namespace

Result<WriteBatch> DecodeArchivedBatch(const SegmentHeader& header, const BatchView& batch) {
  Result<WriteBatch> writes = WriteBatch::FromBytes(std::string(batch.bytes));
  if (writes.ok()) return writes;
  return Error(Code::kCorruption, fmt::format("{}: the batch at position {}: {}",
                                              SegmentName(header.log, header.after.position),
                                              batch.position, writes.error().message()));
}

SegmentChain::SegmentChain(const LogCatalog& catalog, net::Network& network,
                           const LogSurvey& survey, const BaseSummary& base,
                           std::uint64_t read_ahead_bytes)
    : catalog_(catalog),
      is_cluster_(survey.description.source == SourceKind::kCluster),
      last_segment_(survey.last_segment.value_or(0)),
      end_(std::max(survey.bases.back().position, survey.head ? survey.head->last.position : 0)),
      lister_(catalog.Segments(base.segment)),
      window_(network, read_ahead_bytes),
      position_(base.position),
      reached_(base.segment) {}

Status SegmentChain::RequestMore() {
  while (!has_listed_all_) {
    if (!listed_) {
      ASSIGN_OR_RETURN(listed_, lister_.Next());
    }
    const std::optional<std::uint64_t> after =
        listed_ ? ParseSegmentName(catalog_.log(), listed_->name) : std::nullopt;
    has_listed_all_ = !listed_ || (after && *after > last_segment_);
    if (after && !has_listed_all_) {
      if (!window_.Accepts(listed_->size)) break;
      const auto read = [store = &catalog_.store(), name = listed_->name] {
        return store->Read(name, kSegmentHeaderBytes + kSegmentBodyBytesMax);
      };
      RETURN_IF_ERROR(window_.Add(listed_->size, read));
      requested_.push_back(*after);
    }
    listed_.reset();
  }
  return OkStatus();
}

Result<std::optional<ChainLink>> SegmentChain::Next() {
  for (;;) {
    RETURN_IF_ERROR(RequestMore());
    if (requested_.empty() && !gap_ && !damage_ && reached_ >= end_)
      return std::optional<ChainLink>();
    if (requested_.empty()) return std::optional(Obstacle(UINT64_MAX));
    const std::uint64_t after = requested_.front();
    if (after > position_) return std::optional(Obstacle(after));
    requested_.pop_front();
    RequestWindow::Reply reply = window_.Take();
    std::optional<ObjectProblem> unreadable;
    if (!reply.ok() && reply.error().code() == Code::kCorruption) {
      // An encrypted store checks the body. The header alone may show that the body is not needed.
      unreadable = {SegmentName(catalog_.log(), after), reply.error().message()};
      reply = catalog_.store().Read(unreadable->object, kSegmentHeaderBytes);
    }
    if (!reply.ok() && reply.error().code() == Code::kCorruption) {
      damage_ = unreadable;
      continue;
    }
    ASSIGN_OR_RETURN(std::optional<std::string> bytes, std::move(reply));
    if (!bytes) continue;  // It was deleted after the listing, and counts as missing.
    bytes_ += bytes->size();
    ASSIGN_OR_RETURN(std::optional<ChainLink> link, Examine(after, *std::move(bytes)));
    if (link && unreadable && link->problem) link->problem = unreadable;
    if (link) return link;
  }
}

Result<std::optional<ChainLink>> SegmentChain::Examine(std::uint64_t after, std::string bytes) {
  const LogId id = catalog_.log();
  const Result<SegmentHeader> header = DecodeHeaderInPlace(bytes, id, after);
  if (!header.ok()) {
    if (header.error().code() != Code::kCorruption)
      return header.error().WithContext(SegmentName(id, after) + ": ");
    damage_ = SegmentProblem(id, after, header.error().message());
    return std::optional<ChainLink>();
  }
  damage_.reset();
  if (header->last.position <= position_) {
    reached_ = std::max(reached_, header->last.position);
    if (header->last.position == position_) {
      history_ = header->last.history;
      time_ms_ = header->last_time_ms;
    }
    return std::optional<ChainLink>();
  }
  const bool continues =
      after != position_ || !history_ || SameHistory(is_cluster_, *history_, header->after.history);
  if (continues && header->is_gap()) {
    gap_ = *header;
    return std::optional<ChainLink>();
  }
  ChainLink link = Pass(*header);
  if (!continues) {
    link.problem =
        SegmentProblem(id, after, "it belongs to another history than the segment before it");
    history_.reset();
  } else if (Result<SegmentDecoder> opened = SegmentDecoder::Open(std::move(bytes)); opened.ok()) {
    link.segment = *std::move(opened);
  } else {
    link.problem = SegmentProblem(id, after, opened.error().message());
  }
  return std::optional(std::move(link));
}

ChainLink SegmentChain::Obstacle(std::uint64_t next_after) {
  if (gap_) {
    const SegmentHeader gap = *gap_;
    ChainLink link = Pass(gap);
    link.gap = gap;
    return link;
  }
  ChainLink link{.after = position_, .last = next_after, .previous_time_ms = time_ms_};
  link.problem = damage_ ? *damage_ : SegmentProblem(catalog_.log(), reached_, "it is missing");
  damage_.reset();
  history_.reset();
  position_ = next_after;
  reached_ = next_after;
  return link;
}

ChainLink SegmentChain::Pass(const SegmentHeader& header) {
  ChainLink link{.after = position_, .last = header.last.position, .previous_time_ms = time_ms_};
  position_ = header.last.position;
  reached_ = position_;
  history_ = header.last.history;
  time_ms_ = header.last_time_ms;
  gap_.reset();
  damage_.reset();
  return link;
}

}  // namespace beachdb::archive
