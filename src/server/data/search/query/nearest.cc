#include "search/query/nearest.h"

#include <algorithm>
#include <cstdint>
#include <functional>

#include "base/try.h"

namespace beachdb::search {
namespace {

// Prefetches the record after this value, which usually has the next code. The engine prefetches
// only the first two cache lines of a record. An address beyond the block does no harm.
void PrefetchNextCode(std::string_view value) {
  constexpr std::size_t kLineBytes = 64, kBytesMax = 2048;
  const std::uintptr_t next = reinterpret_cast<std::uintptr_t>(value.data()) + value.size();
  for (std::size_t at = 0; at < std::min(value.size() + kLineBytes, kBytesMax); at += kLineBytes)
    __builtin_prefetch(reinterpret_cast<const char*>(next + at));
}

class VectorRangeMatcher final : public Matcher {
 public:
  VectorRangeMatcher(const clause::VectorRange& range, std::unique_ptr<VectorComparer> comparer)
      : range_(range), comparer_(std::move(comparer)) {}

  Result<DocumentId> Advance(DocumentId target) override {
    ASSIGN_OR_RETURN(const DocumentId next, comparer_->codes().Advance(target));
    if (next != target) return next;
    ASSIGN_OR_RETURN(const DistanceBounds bounds, comparer_->BoundsOf(comparer_->codes().value()));
    distance_.reset();
    if (bounds.lower > range_.radius) return target + 1;
    if (bounds.upper <= range_.radius) return target;
    ASSIGN_OR_RETURN(distance_, comparer_->DistanceOf(target));
    return *distance_ <= range_.radius ? target : target + 1;
  }

  Status AddTo(Match& match) override {
    if (!range_.to.yields) return OkStatus();
    if (!distance_) {
      ASSIGN_OR_RETURN(distance_, comparer_->DistanceOf(match.id));
    }
    match.distances[*range_.to.yields] = distance_;
    return OkStatus();
  }

 private:
  const clause::VectorRange range_;
  const std::unique_ptr<VectorComparer> comparer_;
  std::optional<double> distance_;
};

}  // namespace

Result<MatcherPtr> MatchClause(QueryContext& context, const clause::VectorRange& range,
                               Demand /*demand*/) {
  ASSIGN_OR_RETURN(
      auto comparer,
      VectorComparer::New(context, range.to,
                          range.to.yields ? "reads codes, and loads the documents in the range"
                                          : "reads codes, and loads the documents at the edge"));
  return MatcherPtr(std::make_unique<VectorRangeMatcher>(range, std::move(comparer)));
}

Result<std::unique_ptr<VectorComparer>> VectorComparer::New(QueryContext& context,
                                                            const Similarity& to,
                                                            std::string_view method) {
  const VectorFormat& format = context.schema().fields[to.field].vector;
  // The query is stored as doubles, and once more in the probe.
  const std::size_t bytes = 2 * sizeof(double) * format.dimensions;
  RETURN_IF_ERROR(context.Hold(bytes));
  RETURN_IF_ERROR(context.Spend(bytes));
  ASSIGN_OR_RETURN(
      Vector query,
      DecodeVector(format, to.blob).WithContext("Error parsing vector similarity query: "));
  Account& account = OpenAccount(context, "VECTOR", {&to.field, 1}, {}, method);
  ASSIGN_OR_RETURN(ListCursor codes,
                   ListCursor::OfTerm(context, account, to.field, PlainTerm(TermKind::kVector),
                                      ListCursor::Values::kCodes));
  return std::make_unique<VectorComparer>(context, account, std::move(codes), std::move(query));
}

VectorComparer::VectorComparer(QueryContext& context, Account& account, ListCursor codes,
                               Vector query)
    : context_(context),
      account_(account),
      codes_(std::move(codes)),
      query_(std::move(query)),
      probe_(context.schema().fields[codes_.field()].vector.metric, query_) {}

Result<DistanceBounds> VectorComparer::BoundsOf(std::string_view codes) const {
  if (const std::optional<DistanceBounds> bounds = probe_.BoundsOf(codes)) return *bounds;
  return DamagedIndex("a vector code");
}

Result<double> VectorComparer::DistanceOf(DocumentId id) const {
  return context_.Read(id, account_).DistanceTo(codes_.field(), query_);
}

NearestSearch::NearestSearch(QueryContext& context, const Query& query,
                             std::unique_ptr<VectorComparer> comparer)
    : context_(context),
      query_(query),
      comparer_(std::move(comparer)),
      upper_bounds_(context, query.nearest->count),
      nearest_(context, query.nearest->count) {}

Result<bool> NearestSearch::ConsiderAll() {
  if (next_id_ == kNoDocument || query_.nearest->count == 0) return true;
  const IndexKeys& keys = context_.index().keys;
  const FieldNumber field = query_.nearest->to.field;
  const auto consider = [&](const types::Record& record) -> Result<bool> {
    PrefetchNextCode(record.value);
    ++comparer_->account().codes;
    ASSIGN_OR_RETURN(const DocumentId id, keys.DocumentOf(record.key));
    if (!context_.HasExpired(id, field) && !context_.HasExpired(id, Due::kWholeDocument))
      RETURN_IF_ERROR(ConsiderCodes(id, record.value, nullptr));
    if (!context_.ShouldYield()) return true;
    next_id_ = id + 1;
    return false;
  };
  ++comparer_->account().seeks;
  const std::string term = PlainTerm(TermKind::kVector);
  const std::string from = keys.Posting(field, term, std::exchange(next_id_, kNoDocument));
  RETURN_IF_ERROR(context_.records().Scan(from, keys.Posting(field, term, kNoDocument),
                                          ScanOrder::kForward, consider));
  return next_id_ == kNoDocument;
}

Status NearestSearch::Consider(DocumentId id, Matcher& filter) {
  if (query_.nearest->count == 0) return OkStatus();
  ASSIGN_OR_RETURN(const DocumentId next, comparer_->codes().Advance(id));
  return next == id ? ConsiderCodes(id, comparer_->codes().value(), &filter) : OkStatus();
}

Status NearestSearch::ConsiderCodes(DocumentId id, std::string_view codes, Matcher* filter) {
  ASSIGN_OR_RETURN(const DistanceBounds bounds, comparer_->BoundsOf(codes));
  if (upper_bounds_.is_full() && bounds.lower > upper_bounds_.worst().distance) return OkStatus();
  RETURN_IF_ERROR(upper_bounds_.Offer({bounds.upper}));
  Neighbour candidate{bounds.lower, {id, 0, {}}};
  candidate.match.distances.resize(query_.distance_names.size());
  if (filter != nullptr) RETURN_IF_ERROR(filter->AddTo(candidate.match));
  RETURN_IF_ERROR(context_.Hold(3 * sizeof candidate + candidate.bytes()));
  candidates_.push_back(std::move(candidate));
  std::push_heap(candidates_.begin(), candidates_.end(), std::greater<>());
  return OkStatus();
}

Result<bool> NearestSearch::Finish() {
  while (!candidates_.empty()) {
    if (nearest_.is_full() && candidates_.front().distance > nearest_.worst().distance) break;
    if (context_.ShouldYield()) return false;
    std::pop_heap(candidates_.begin(), candidates_.end(), std::greater<>());
    Neighbour neighbour = std::move(candidates_.back());
    candidates_.pop_back();
    ASSIGN_OR_RETURN(neighbour.distance, comparer_->DistanceOf(neighbour.match.id));
    neighbour.match.distances[*query_.nearest->to.yields] = neighbour.distance;
    RETURN_IF_ERROR(nearest_.Offer(std::move(neighbour)));
  }
  candidates_.clear();
  return nearest_.Sort();
}

}  // namespace beachdb::search
