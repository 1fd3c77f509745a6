#include "history/key_history.h"

#include <deque>
#include <functional>
#include <utility>

#include <fmt/format.h>

#include "archive/restore/shard_tree.h"
#include "archive/shard_logs.h"
#include "base/try.h"
#include "history/command_text.h"
#include "history/effect.h"
#include "history/family_logs.h"
#include "history/write_text.h"
#include "types/snapshot_records.h"

namespace beachdb::history {
namespace {

// Follows the record of one key through the batches. Every change of a body also writes it.
class KeyTracker {
 public:
  KeyTracker(const KeyQuery& query, std::uint64_t timeline, const RemoteBase& base)
      : query_(query),
        key_(service::StoredKey(query.database, query.key)),
        timeline_(timeline),
        base_(base),
        records_(base.db()) {}

  Result<KeyHistory> Run(Reading& reading, const Family& family) {
    RETURN_IF_ERROR(ReadBase());
    ASSIGN_OR_RETURN(
        const EndsByShard ends,
        ReadFamilyLogs(reading, family, base_, std::bind_front(&KeyTracker::See, this)));
    KeyHistory history;
    if (writes_.empty()) {
      ASSIGN_OR_RETURN(history.initial, StateText(ends.rbegin()->second.to));
      return history;
    }
    history.initial = writes_.front().earlier_state;
    for (Entry& entry : writes_) history.writes.push_back(std::move(entry.write));
    if (has_dropped_) history.older = history.writes.front().before;
    return history;
  }

 private:
  struct Entry {
    std::string earlier_state;
    KeyWrite write;
  };

  Status ReadBase() {
    KeyLookup lookup{key_};
    base_.db().LookupMany({&lookup, 1});
    Keep(RecordOf(lookup));
    return lookup.status;
  }

  void Keep(const KeyRecord& record) {
    record_.reset();
    if (!record) return;
    value_ = record->value;
    record_ = types::Record{key_, value_, record->expires_at_ms, record->is_metadata};
  }

  Status See(const Commit& commit, std::string_view batch) {
    std::optional<BatchOp> last;
    BatchReader reader(batch);
    for (BatchOp op{}; reader.Next(op);) {
      if (op.kind == Kind::kDeleteRange ? op.key <= key_ && key_ < op.value
                                        : op.kind != Kind::kGuard && op.key == key_) {
        last = op;
      }
    }
    if (!last) return OkStatus();
    if (commit.is_in_interval) RETURN_IF_ERROR(AddWrite(commit, batch, *last));
    Keep(RecordOf(*last));
    return OkStatus();
  }

  Status AddWrite(const Commit& commit, std::string_view batch, const BatchOp& op) {
    const KeyRecord after = RecordOf(op);
    ASSIGN_OR_RETURN(const std::optional<Effect> effect,
                     EffectJudge(batch, commit.at.expiry_now_ms()).Judge(record_, after));
    if (!effect) return OkStatus();
    const types::Record& shown = after ? *after : *record_;
    ASSIGN_OR_RETURN(std::string text, RecordText(shown, commit.at.lead_ms));
    if (after) {
      const types::Record* const before = effect == Effect::kCreated ? nullptr : &*record_;
      ASSIGN_OR_RETURN(const std::string elements, ElementsText(records_, before, *after, batch));
      if (!elements.empty()) text += ": " + elements;
    } else {
      text.insert(0, op.kind == Kind::kDeleteRange ? "by a flush or range delete; had " : "had ");
    }
    const auto position = [&](std::uint64_t last) {
      return archive::PositionText({timeline_, {{commit.shard, last}}});
    };
    ASSIGN_OR_RETURN(std::string earlier_state, StateText(commit.at));
    writes_.push_back({std::move(earlier_state),
                       {commit.at.time_ms, position(commit.position - 1), position(commit.position),
                        NameOf(*effect), TypeText(shown), std::move(text)}});
    if (writes_.size() > query_.writes_max) {
      writes_.pop_front();
      has_dropped_ = true;
    }
    return OkStatus();
  }

  Result<std::string> StateText(Instant at) const {
    if (!IsLive(record_, at.expiry_now_ms())) return std::string("absent");
    ASSIGN_OR_RETURN(const std::string text, RecordText(*record_, at.lead_ms));
    return fmt::format("{}, {}", TypeText(*record_), text);
  }

  const KeyQuery& query_;
  const std::string key_;
  const std::uint64_t timeline_;
  const RemoteBase& base_;
  types::SnapshotRecords records_;
  std::string value_;
  KeyRecord record_;  // points into `key_` and `value_`
  std::deque<Entry> writes_;
  bool has_dropped_ = false;
};

Result<KeyHistory> ReadWritesIn(Reading& reading, const KeyQuery& query, const Interval& interval) {
  const KeyMatcher matcher({query.database, PatternOfKey(query.key)});
  ASSIGN_OR_RETURN(const IntervalPlan plan, PlanInterval(reading, interval, matcher));
  const Family& family = plan.families.front();
  ASSIGN_OR_RETURN(const RemoteBase base, RemoteBase::Open(reading, family, matcher));
  ASSIGN_OR_RETURN(KeyHistory history,
                   KeyTracker(query, plan.to->timeline, base).Run(reading, family));
  history.coverage = reading.coverage();
  return history;
}

// Returns the bases with files from which the key's log reaches `to` without a gap, newest first.
Result<std::vector<archive::ArchivePosition>> FindBases(Reading& reading, const KeyQuery& query) {
  ASSIGN_OR_RETURN(const archive::TimelinePlan plan, reading.Plan(query.to));
  const cluster::Slot slot =
      plan.layout.value_or(cluster::Layout()).SlotOf(query.database, query.key);
  const archive::RestorePlan* own = nullptr;
  for (const auto& [shard, one] : plan.shards) {
    if (cluster::SlotsOf(shard).Contains(slot)) own = &one;
  }
  if (own == nullptr)
    return Error(Code::kInvalidArgument, "--to does not list the key's shard: give a time instead");

  const archive::ShardTree tree(reading.logs(), plan.timeline);
  std::vector<archive::ArchivePosition> bases;
  const archive::LogSurvey* log = &own->survey;
  for (const archive::BaseSummary* newest = &own->base;; newest = &log->bases.back()) {
    const cluster::ShardNumber shard = archive::ShardOfLog(log->description.id);
    const std::uint64_t oldest = archive::RangeOfBase(*log, *newest).first_base;
    for (std::size_t i = log->bases.size(); i-- > 0;) {
      const archive::BaseSummary& base = log->bases[i];
      if (base.number <= newest->number && base.number >= oldest && !base.is_inherited)
        bases.push_back({plan.timeline, {{shard, base.position}}});
    }
    if (!log->bases.front().is_inherited || log->bases.front().number != oldest) return bases;
    log = tree.Find(cluster::ParentOf(shard));
    if (log == nullptr || log->bases.empty()) return bases;
  }
}

}  // namespace

Result<KeyHistory> ReadKeyHistory(const Source& source, const KeyQuery& query) {
  RETURN_IF_ERROR(service::CheckKey(query.database, query.key));
  Reading reading(source);
  RETURN_IF_ERROR(reading.Start());
  if (query.from) return ReadWritesIn(reading, query, {*query.from, query.to});

  ASSIGN_OR_RETURN(const std::vector<archive::ArchivePosition> bases, FindBases(reading, query));
  KeyHistory history;
  std::optional<archive::Moment> to = query.to;
  for (const archive::ArchivePosition& base : bases) {
    const bool is_empty = to == archive::Moment(base);
    if (is_empty && &base != &bases.back()) continue;
    ASSIGN_OR_RETURN(history, ReadWritesIn(reading, query, {base, to}));
    if (!history.older && base != bases.back()) history.older = archive::PositionText(base);
    if (!history.writes.empty() || reading.bytes() >= query.search_bytes) break;
    to = base;
  }
  return history;
}

}  // namespace beachdb::history
