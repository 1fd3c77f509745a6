#include "search/query/nearest.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <functional>

#include <fmt/format.h>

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

// Returns the number of neighbours that a search of the cells must settle.
std::uint64_t WantedOf(const QueryContext& context, const Query::Nearest& nearest) {
  // At one effort, the recall falls as the index grows. Each doubling beyond this size adds a step.
  constexpr std::uint64_t kWantedMin = 10, kLargeIndex = 400'000, kWantedStep = 4;
  const std::uint64_t doublings = std::bit_width(context.counters().documents / kLargeIndex);
  const Field& field = context.schema().fields[nearest.to.field];
  const auto effort = static_cast<std::uint64_t>(GraphParameter(field, "EF_RUNTIME", 0));
  return std::max(
      {kWantedMin + kWantedStep * doublings, nearest.count, nearest.to.effort.value_or(effort)});
}

// Returns the number of matches up to which the codes of all of them are read.
Result<std::uint64_t> ExactMatchesMax(const QueryContext& context, const Query::Nearest& nearest) {
  // A larger shortlist could not be sorted within a time slice.
  constexpr std::uint64_t kWantedMax = 1000;
  // A narrow filter makes the search read most cells, and this many members cost as much as a code.
  constexpr std::uint64_t kMembersPerCode = 32;
  constexpr std::uint64_t kSmallIndexFactor = 400;
  // A search among embeddings reads about a hundred cells, which is too much of a smaller index.
  constexpr std::uint64_t kSmallIndexCells = 240;
  const Field& field = context.schema().fields[nearest.to.field];
  const std::uint64_t wanted = WantedOf(context, nearest);
  if (!HasCells(context.schema(), field) || wanted > kWantedMax) return UINT64_MAX;
  const CellTree tree(context.index().keys, nearest.to.field, field);
  if (context.counters().documents <= kSmallIndexCells * tree.members_max) return UINT64_MAX;
  if (field.vector.metric == Metric::kInnerProduct) {
    // A long vector wins many products, but the centroid of its cell does not show its length.
    constexpr double kLongestToMeanMax = 1.3;
    ASSIGN_OR_RETURN(const Lengths lengths, tree.ReadLengths(context.records()));
    if (lengths.longest * lengths.count > kLongestToMeanMax * lengths.sum) return UINT64_MAX;
  }
  return std::max(kSmallIndexFactor * wanted, context.counters().documents / kMembersPerCode);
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
      probe_(context.schema().fields[codes_.field()].vector.metric, query_,
             CodeKindOf(context.schema(), context.schema().fields[codes_.field()])) {}

Result<DistanceBounds> VectorComparer::BoundsOf(std::string_view codes) const {
  if (const std::optional<DistanceBounds> bounds = probe_.BoundsOf(codes)) return *bounds;
  return DamagedIndex("a vector code");
}

Result<double> VectorComparer::DistanceOf(DocumentId id) const {
  return context_.Read(id, account_).DistanceTo(codes_.field(), query_);
}

Result<std::unique_ptr<NearestSearch>> NearestSearch::New(QueryContext& context,
                                                          const Query::Nearest& nearest,
                                                          const IdSet* among) {
  std::string method =
      among != nullptr ? "reads the codes of the filter's matches" : "scans all codes";
  ASSIGN_OR_RETURN(const std::uint64_t exact_max, ExactMatchesMax(context, nearest));
  if (context.counters().documents > exact_max) {
    method = among == nullptr
                 ? "scans the nearest cells (approximate)"
                 : fmt::format("{}, or the nearest cells (approximate) if there are more than {}",
                               method, exact_max);
  }
  ASSIGN_OR_RETURN(
      auto comparer,
      VectorComparer::New(context, nearest.to, method + ", and loads the nearest candidates"));
  return std::make_unique<NearestSearch>(context, nearest, among, exact_max, std::move(comparer));
}

NearestSearch::NearestSearch(QueryContext& context, const Query::Nearest& nearest,
                             const IdSet* among, std::uint64_t exact_max,
                             std::unique_ptr<VectorComparer> comparer)
    : context_(context),
      request_(nearest),
      among_(among),
      exact_max_(exact_max),
      comparer_(std::move(comparer)),
      upper_bounds_(context, nearest.count),
      nearest_(context, nearest.count) {}

Result<bool> NearestSearch::Run() {
  if (request_.count == 0) return true;
  if (phase_ == Phase::kStart) RETURN_IF_ERROR(Start());
  if (phase_ == Phase::kCells) {
    ASSIGN_OR_RETURN(const bool has_shortlist, cells_->Run());
    if (!has_shortlist) return false;
    phase_ = Phase::kShortlist;
  }
  if (phase_ == Phase::kShortlist) {
    ASSIGN_OR_RETURN(const bool is_considered, ConsiderShortlist());
    if (!is_considered) return false;
  }
  if (phase_ == Phase::kAllCodes) {
    ASSIGN_OR_RETURN(const bool has_seen_all,
                     among_ == nullptr ? ConsiderAll() : ConsiderMatches());
    if (!has_seen_all) return false;
    BeginDocuments("exact");
  }
  return LoadCandidates();
}

void NearestSearch::BeginDocuments(std::string_view accuracy) {
  phase_ = Phase::kDocuments;
  if (context_.is_explained())
    comparer_->account().method += fmt::format("; this result is {}", accuracy);
}

Status NearestSearch::Start() {
  constexpr std::uint64_t kPreparingWorkPerDimension = 32;
  constexpr std::size_t kFirstMembersFactor = 4;
  const std::uint64_t matches = among_ != nullptr ? among_->size() : context_.counters().documents;
  phase_ = matches > exact_max_ ? Phase::kCells : Phase::kAllCodes;
  if (phase_ == Phase::kAllCodes) return OkStatus();
  const Field& field = context_.schema().fields[request_.to.field];
  RETURN_IF_ERROR(context_.Spend(kPreparingWorkPerDimension * field.vector.dimensions));
  tree_.emplace(context_.index().keys, request_.to.field, field);
  std::string code;
  AppendCode(comparer_->query(), code);
  ASSIGN_OR_RETURN(const Vector point, tree_->PointOf(code));
  const std::uint64_t wanted = WantedOf(context_, request_);
  cells_.emplace(context_, comparer_->account(), *tree_, point, wanted, among_);
  estimates_.emplace(context_, wanted);
  members_end_ = kFirstMembersFactor * wanted;
  return OkStatus();
}

// Reads codes until none in the later half may be among the best documents. If the shortlist
// ends before that, its estimates are useless for these vectors, and all codes are read.
Result<bool> NearestSearch::ConsiderShortlist() {
  const std::vector<CellSearch::Member>& members = cells_->shortlist();
  const std::string term = PlainTerm(TermKind::kVector);
  // The bounds cover the worst case. Random rounding errors are about this share of their width.
  const double usual_error = 1 / std::sqrt(static_cast<double>(tree_->format.dimensions));
  std::string codes;
  for (; next_member_ < members.size(); ++next_member_) {
    if (next_member_ >= members_end_ && estimates_->is_full()) {
      BeginDocuments("approximate");
      return true;
    }
    if (context_.ShouldYield()) return false;
    const DocumentId id = members[next_member_].document;
    if (considered_.Contains(id)) continue;
    RETURN_IF_ERROR(context_.Insert(considered_, id));
    ++comparer_->account().codes;
    ASSIGN_OR_RETURN(
        const bool exists,
        context_.records().Get(context_.index().keys.Posting(request_.to.field, term, id), codes));
    if (!exists) return DamagedIndex("a member of a cell");
    ASSIGN_OR_RETURN(const DistanceBounds bounds, comparer_->BoundsOf(codes));
    RETURN_IF_ERROR(Consider(id, bounds));
    if (estimates_->is_full() && bounds.estimate() - usual_error * (bounds.upper - bounds.lower) >
                                     estimates_->worst().distance)
      continue;
    RETURN_IF_ERROR(estimates_->Offer({bounds.estimate(), id}));
    members_end_ = std::max(members_end_, 2 * (next_member_ + 1));
  }
  phase_ = Phase::kAllCodes;
  return true;
}

Result<bool> NearestSearch::ConsiderAll() {
  const IndexKeys& keys = context_.index().keys;
  const FieldNumber field = request_.to.field;
  const auto consider = [&](const types::Record& record) -> Result<bool> {
    PrefetchNextCode(record.value);
    ++comparer_->account().codes;
    ASSIGN_OR_RETURN(const DocumentId id, keys.DocumentOf(record.key));
    if (!context_.HasExpired(id, field) && !context_.HasExpired(id, Due::kWholeDocument) &&
        !considered_.Contains(id)) {
      ASSIGN_OR_RETURN(const DistanceBounds bounds, comparer_->BoundsOf(record.value));
      RETURN_IF_ERROR(Consider(id, bounds));
    }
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

Result<bool> NearestSearch::ConsiderMatches() {
  constexpr std::uint64_t kMatchWork = 32;
  ListCursor& codes = comparer_->codes();
  for (; (next_id_ = among_->From(next_id_)) != kNoDocument; ++next_id_) {
    if (context_.ShouldYield()) return false;
    RETURN_IF_ERROR(context_.Spend(kMatchWork));
    ASSIGN_OR_RETURN(const DocumentId next, codes.Advance(next_id_));
    if (next != next_id_ || considered_.Contains(next)) continue;
    ASSIGN_OR_RETURN(const DistanceBounds bounds, comparer_->BoundsOf(codes.value()));
    RETURN_IF_ERROR(Consider(next, bounds));
  }
  return true;
}

Status NearestSearch::Consider(DocumentId id, DistanceBounds bounds) {
  if (upper_bounds_.is_full() && bounds.lower > upper_bounds_.worst().distance) return OkStatus();
  RETURN_IF_ERROR(upper_bounds_.Offer({bounds.upper, id}));
  RETURN_IF_ERROR(context_.Hold(3 * sizeof(Neighbour)));
  candidates_.push_back({bounds.lower, id});
  std::push_heap(candidates_.begin(), candidates_.end(), std::greater<>());
  return OkStatus();
}

Result<bool> NearestSearch::LoadCandidates() {
  while (!candidates_.empty()) {
    if (nearest_.is_full() && candidates_.front().distance > nearest_.worst().distance) break;
    if (context_.ShouldYield()) return false;
    std::pop_heap(candidates_.begin(), candidates_.end(), std::greater<>());
    Neighbour neighbour = candidates_.back();
    candidates_.pop_back();
    ASSIGN_OR_RETURN(neighbour.distance, comparer_->DistanceOf(neighbour.id));
    RETURN_IF_ERROR(nearest_.Offer(neighbour));
  }
  candidates_.clear();
  return nearest_.Sort();
}

}  // namespace beachdb::search
