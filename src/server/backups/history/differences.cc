#include "history/differences.h"

#include <cstddef>
#include <map>
#include <memory>
#include <utility>

#include "base/try.h"
#include "format/file_names.h"
#include "history/base_copy.h"
#include "history/catalog_replay.h"
#include "history/key_replay.h"
#include "types/body_keys.h"
#include "types/snapshot_records.h"
#include "types/transfer/contents.h"

namespace beachdb::history {
namespace {

constexpr std::size_t kBodyKeySize = types::kPartPrefixSize - 1;

// Rebuilds chosen bodies of collections at both ends of an interval. A rename can give any body to
// a matching key, so the writes of all bodies are spooled until the keys have been replayed.
//
// The class is not thread-safe, and the arguments must outlive it.
class BodyReplay {
 public:
  BodyReplay(Reading& reading, const RemoteBase& base, std::unique_ptr<File> spool)
      : reading_(reading), base_(base), spool_(std::move(spool)) {}

  Status SpoolBatch(const Commit& commit, std::string_view batch);

  // Brings the bodies whose types::BodyKey is in `wanted` to their state at the end of the
  // interval, and returns a snapshot of its start. Siblings assign the same IDs, so each shard
  // needs an empty `target` of its own.
  Result<Snapshot> Rebuild(const FinalShard& shard, const Db& wanted, Db& target);

 private:
  Status Apply(const FinalShard& shard, Spool::Extent SpooledLog::*part, const Db& wanted,
               Db& target);

  Reading& reading_;
  const RemoteBase& base_;
  Spool spool_;
  std::map<cluster::ShardNumber, SpooledLog> spooled_;
};

bool WritesBodies(const BatchOp& op) {
  if (op.key.starts_with(types::kBodyPrefix)) return op.kind != Kind::kGuard;
  return op.kind == Kind::kDeleteRange && op.key < types::kBodyPrefix &&
         op.value > types::kBodyPrefix;
}

Result<bool> WritesWantedBody(const BatchOp& op, const Db& wanted) {
  const std::string_view body = op.key.substr(0, kBodyKeySize);
  if (op.kind != Kind::kDeleteRange) {
    std::string empty;
    return wanted.Get(body, &empty);
  }
  Iterator at = wanted.NewIterator({.lower = body, .upper = op.value});
  at.SeekToFirst();
  RETURN_IF_ERROR(at.status());
  return at.Valid();
}

Status BodyReplay::SpoolBatch(const Commit& commit, std::string_view batch) {
  std::string kept(kBatchHeaderSize, '\0');
  BatchReader reader(batch);
  for (BatchOp op{}; reader.Next(op);) {
    if (WritesBodies(op)) RETURN_IF_ERROR(AppendBatchOp(kept, op));
  }
  if (BatchCount(kept) == 0) return OkStatus();
  return spool_.Append(commit, kept, spooled_[commit.shard].ExtentOf(commit));
}

Result<Snapshot> BodyReplay::Rebuild(const FinalShard& shard, const Db& wanted, Db& target) {
  BaseCopy copy(reading_, base_, target, types::ScanValues::kRead);
  bool wants_any = false;
  RETURN_IF_ERROR(
      VisitAll(reading_, wanted, [&](std::string_view body, std::string_view /*empty*/) {
        wants_any = true;
        return copy.AddRange(service::KeyRange::OfPrefix(body),
                             [](std::string_view) { return true; });
      }));
  RETURN_IF_ERROR(copy.Finish());
  if (!wants_any) return target.GetSnapshot();
  RETURN_IF_ERROR(Apply(shard, &SpooledLog::before, wanted, target));
  Snapshot start = target.GetSnapshot();
  RETURN_IF_ERROR(Apply(shard, &SpooledLog::during, wanted, target));
  return start;
}

Status BodyReplay::Apply(const FinalShard& shard, Spool::Extent SpooledLog::*part, const Db& wanted,
                         Db& target) {
  BatchingWriter writer(target);
  const auto apply = [&](const Commit& /*commit*/, std::string_view batch) -> Status {
    BatchReader reader(batch);
    for (BatchOp op{}; reader.Next(op);) {
      ASSIGN_OR_RETURN(const bool is_wanted, WritesWantedBody(op, wanted));
      if (is_wanted) RETURN_IF_ERROR(writer.Apply(op));
    }
    return OkStatus();
  };
  for (const cluster::ShardNumber log : shard.logs)
    RETURN_IF_ERROR(spool_.Visit(reading_, spooled_[log].*part, apply));
  return writer.Flush();
}

Result<types::Digest> DigestAt(const KeyState& state, std::uint64_t now_ms) {
  ASSIGN_OR_RETURN(const types::Contents all, types::ContentsOf(*state.records, *state.record));
  return types::DigestOf(types::UnexpiredAt(all, now_ms));
}

// The fields of a hash that have expired by the time of `after` make no difference.
Result<bool> IsSameState(const KeyState& before, const KeyState& after) {
  if (!before.record || !after.record) return !before.record && !after.record;
  ASSIGN_OR_RETURN(const types::Digest first, DigestAt(before, after.expiry_now_ms));
  ASSIGN_OR_RETURN(const types::Digest second, DigestAt(after, after.expiry_now_ms));
  return first.text == second.text;
}

// Compares the keys of one shard after the family's keys have been replayed.
struct ShardComparison {
  using PairVisitor = std::function<Status(KeyDifference&)>;

  static KeyState StateOf(const KeyLookup& lookup, Instant at) {
    const KeyRecord record = RecordOf(lookup);
    return {IsLive(record, at.expiry_now_ms()) ? record : std::nullopt, nullptr, at.expiry_now_ms(),
            at.lead_ms};
  }

  // Visits both states of each written key, without their bodies.
  Status VisitPairs(const PairVisitor& visit) const {
    return VisitAll(reading, written, [&](std::string_view key, std::string_view) -> Status {
      if (!shard.owner.Owns(key)) return OkStatus();
      KeyLookup before{key};
      KeyLookup after{key};
      keys.db().LookupMany({&before, 1}, {.snapshot = &keys.start()});
      keys.db().LookupMany({&after, 1});
      RETURN_IF_ERROR(before.status);
      RETURN_IF_ERROR(after.status);
      KeyDifference pair{service::DatabaseOf(key), service::ClientKey(key),
                         StateOf(before, *ends.from), StateOf(after, ends.to)};
      if (const auto found = receipts.find(key); found != receipts.end())
        pair.receipts = found->second;
      return visit(pair);
    });
  }

  Status NoteBodies(Db& wanted) const {
    BatchingWriter writer(wanted);
    RETURN_IF_ERROR(VisitPairs([&](const KeyDifference& pair) -> Status {
      for (const KeyRecord& record : {pair.before.record, pair.after.record}) {
        if (!record || !record->is_metadata) continue;
        ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(record->value));
        if (metadata.id != 0) RETURN_IF_ERROR(writer.Put({types::BodyKey(metadata.id), ""}));
      }
      return OkStatus();
    }));
    return writer.Flush();
  }

  Status Run(BodyReplay& bodies, const std::string& directory,
             const DifferenceVisitor& visit) const {
    ASSIGN_OR_RETURN(Db wanted, OpenScratchDb(reading.source(), directory, "wanted"));
    ASSIGN_OR_RETURN(Db rebuilt, OpenScratchDb(reading.source(), directory, "bodies"));
    RETURN_IF_ERROR(NoteBodies(wanted));
    ASSIGN_OR_RETURN(const Snapshot start, bodies.Rebuild(shard, wanted, rebuilt));
    types::SnapshotRecords before(rebuilt, start);
    types::SnapshotRecords after(rebuilt);
    return VisitPairs([&](KeyDifference& pair) -> Status {
      pair.before.records = &before;
      pair.after.records = &after;
      ++reading.progress.keys;
      ASSIGN_OR_RETURN(const bool is_same, IsSameState(pair.before, pair.after));
      return is_same && pair.receipts.empty() ? OkStatus() : visit(pair);
    });
  }

  Reading& reading;
  const FinalShard& shard;
  const IntervalEnds& ends;
  const KeyReplay& keys;
  const Db& written;
  const ReceiptsByQueue& receipts;
};

Status CompareFamily(Reading& reading, const Family& family, const KeyMatcher& matcher,
                     const std::string& directory, const DifferenceVisitor& visit,
                     const CatalogVisitor& visit_catalog) {
  const Source& source = reading.source();
  ASSIGN_OR_RETURN(const RemoteBase base, RemoteBase::Open(reading, family, matcher));
  const auto new_spool = [&](std::string_view name) {
    return source.environment->file_system().Open(JoinPath(directory, name), OpenMode::kCreate);
  };
  ASSIGN_OR_RETURN(std::unique_ptr<File> body_spool, new_spool("body-writes"));
  ASSIGN_OR_RETURN(std::unique_ptr<File> catalog_spool, new_spool("catalog-writes"));
  BodyReplay bodies(reading, base, std::move(body_spool));
  CatalogReplay catalog(reading, family, base, std::move(catalog_spool));
  KeyReplay keys(reading, family, base, matcher, directory, types::ScanValues::kRead);
  ASSIGN_OR_RETURN(Db written, OpenScratchDb(source, directory, "affected"));
  BatchingWriter writer(written);
  // A step of the sweeper may share its batch with a client's write, so it is compared too.
  const auto note = [&](const Commit& /*commit*/, std::string_view key, Effect effect) {
    return effect == Effect::kExpired ? OkStatus() : writer.Put({key, ""});
  };
  const auto spool = [&](const Commit& commit, std::string_view batch) -> Status {
    RETURN_IF_ERROR(bodies.SpoolBatch(commit, batch));
    return catalog.SpoolBatch(commit, batch);
  };
  ASSIGN_OR_RETURN(const EndsByShard ends, keys.Run(note, spool));
  if (keys.has_writes_at_start()) RETURN_IF_ERROR(reading.NoteIncomplete(kWritesAtStart));

  const std::string folder = JoinPath(directory, "shard");
  for (const FinalShard& shard : family.shards) {
    RETURN_IF_ERROR(WithScratchDirectory(source, folder, [&]() -> Status {
      ASSIGN_OR_RETURN(const auto receipts, catalog.Compare(shard, folder, visit_catalog));
      // The flush has deleted these queues too, so the replay has their states.
      for (const auto& entry : receipts) {
        if (matcher.Matches(entry.first, shard.owner))
          RETURN_IF_ERROR(writer.Put({entry.first, ""}));
      }
      RETURN_IF_ERROR(writer.Flush());
      return ShardComparison{reading, shard, ends.at(shard.logs.back()), keys, written, receipts}
          .Run(bodies, folder, visit);
    }));
    ++reading.progress.shards_done;
    RETURN_IF_ERROR(reading.Report());
  }
  return OkStatus();
}

}  // namespace

Result<Coverage> VisitDifferences(const Source& source, const Interval& interval,
                                  const KeyFilter& filter, const std::string& scratch_directory,
                                  const DifferenceVisitor& visit,
                                  const CatalogVisitor& visit_catalog) {
  Reading reading(source);
  const KeyMatcher matcher(filter);
  const std::string folder = JoinPath(scratch_directory, "family");
  RETURN_IF_ERROR(WithScratchDirectory(source, scratch_directory, [&]() -> Status {
    RETURN_IF_ERROR(reading.Start());
    ASSIGN_OR_RETURN(const IntervalPlan plan, PlanInterval(reading, interval, matcher));
    for (const Family& family : plan.families) {
      RETURN_IF_ERROR(WithScratchDirectory(source, folder, [&] {
        return CompareFamily(reading, family, matcher, folder, visit, visit_catalog);
      }));
    }
    return OkStatus();
  }));
  return reading.coverage();
}

}  // namespace beachdb::history
