#include "undo/recovery.h"

#include <algorithm>
#include <map>
#include <span>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "base/utc_time.h"
#include "beachdb/result.h"
#include "format/file_names.h"
#include "history/command_text.h"
#include "history/effect.h"
#include "history/later_writes.h"
#include "history/scratch.h"
#include "protocol/words.h"
#include "service/time_units.h"
#include "text/numbers.h"
#include "types/receipt.h"
#include "types/transfer/contents.h"
#include "undo/archive_guard.h"
#include "undo/cache_space.h"

namespace beachdb::undo {
namespace {

Status VisitListWithJobs(const types::Contents& list, const std::vector<types::Receipt>& receipts,
                         const types::RowVisitor& visit) {
  std::vector<std::string_view> left;
  std::vector<std::string_view> right;  // The outermost element comes first in both.
  for (const types::Receipt& receipt : receipts) {
    for (const types::Receipt::Element& element : receipt.elements)
      (receipt.end == types::ListEnd::kLeft ? left : right).push_back(element.name);
  }
  bool wants_more = true;
  const auto send = [&](types::Row row) -> Result<bool> {
    ASSIGN_OR_RETURN(wants_more, visit(row));
    return wants_more;
  };
  for (auto job = left.begin(); wants_more && job != left.end(); ++job)
    RETURN_IF_ERROR(send({&*job, 1}));
  if (wants_more) RETURN_IF_ERROR(list.visit(send));
  for (auto job = right.rbegin(); wants_more && job != right.rend(); ++job)
    RETURN_IF_ERROR(send({&*job, 1}));
  return OkStatus();
}

// A member that was added again keeps its new score.
Status VisitSetWithJobs(const types::Contents& set, const std::vector<types::Receipt>& receipts,
                        const types::RowVisitor& visit) {
  std::map<std::string_view, double> missing;
  for (const types::Receipt& receipt : receipts) {
    for (const types::Receipt::Element& element : receipt.elements)
      missing[element.name] = element.score;
  }
  bool wants_more = true;
  RETURN_IF_ERROR(set.visit([&](types::Row row) -> Result<bool> {
    missing.erase(row[0]);
    ASSIGN_OR_RETURN(wants_more, visit(row));
    return wants_more;
  }));
  const bool has_scores = receipts.front().type == types::Type::kSortedSet;
  for (auto job = missing.begin(); wants_more && job != missing.end(); ++job) {
    const std::string score = fmt::format("{}", job->second);
    const std::string_view row[] = {job->first, score};
    ASSIGN_OR_RETURN(wants_more, visit(types::Row(row, has_scores ? 2 : 1)));
  }
  return OkStatus();
}

// Puts the jobs of receipts that a flush has deleted back into the contents of their queue. No
// worker can confirm such a receipt any more, so its jobs return, as they do after a crash.
//
// Returns the queue as BEACH.RETURN would leave it. The encoded receipts are ordered by age, oldest
// first, and must outlive the result. Returns kInvalidArgument if the key has another type.
Result<types::Contents> WithReturnedJobs(const types::Contents& queue, bool exists,
                                         std::span<const std::string> receipts) {
  if (receipts.empty()) return queue;
  std::vector<types::Receipt> decoded;
  for (const std::string& bytes : receipts) {
    ASSIGN_OR_RETURN(types::Receipt receipt, types::DecodeReceipt(bytes));
    decoded.push_back(std::move(receipt));
  }
  types::Contents all =
      exists ? queue : types::Contents{decoded.back().type, decoded.back().expires_at_ms};
  for (const types::Receipt& receipt : decoded) {
    if (receipt.type == all.type) continue;
    return Error(Code::kInvalidArgument,
                 "the jobs of its receipts do not fit the type of the key: restore --from with "
                 "beach backup restore, and read them with BEACH.RECEIPTS");
  }
  all.visit = [queue, jobs = std::move(decoded)](const types::RowVisitor& visit) {
    return jobs.front().type == types::Type::kList ? VisitListWithJobs(queue, jobs, visit)
                                                   : VisitSetWithJobs(queue, jobs, visit);
  };
  return all;
}

KeyChange ChangeOfStoredKey(std::string_view stored) {
  return {service::DatabaseOf(stored), std::string(service::ClientKey(stored))};
}

// Returns whether the filter can match a key that the definition concerns. A library concerns all.
bool SelectsDefinition(const history::KeyFilter& filter, const DefinitionChange& change) {
  std::vector<std::string> patterns = filter.other_patterns;
  patterns.push_back(filter.pattern);
  if (change.before.kind == Definition::Kind::kLibrary)
    return !filter.database && std::ranges::count(patterns, "*") > 0;
  if (filter.database.value_or(change.before.database) != change.before.database) return false;
  return std::ranges::any_of(patterns, [&](const std::string& pattern) {
    const std::string start = protocol::GlobPrefix(pattern);
    const bool is_literal = pattern == history::PatternOfKey(start);
    return !is_literal && std::ranges::any_of(change.prefixes, [&](const std::string& prefix) {
      return start.starts_with(prefix) || prefix.starts_with(start);
    });
  });
}

class Recovery {
 public:
  Recovery(LiveServer& server, const history::Source& source, const RecoveryRequest& request,
           const RecoveryObserver& observer, std::string directory)
      : server_(server),
        source_(source),
        request_(request),
        observer_(observer),
        directory_(std::move(directory)),
        later_(source, request.filter) {}

  Result<history::Coverage> Run() {
    if (!request_.allows_eviction) RETURN_IF_ERROR(AskForCacheSpace());
    if (!request_.has_target()) RETURN_IF_ERROR(later_.Start(request_.interval, directory_));
    ASSIGN_OR_RETURN(history::Coverage coverage, UndoInterval());
    RETURN_IF_ERROR(ReplaceRecoveredValues());
    RETURN_IF_ERROR(RecoverDefinitions());
    RETURN_IF_ERROR(TakeBackRacedKeys());
    const history::Coverage later = later_.coverage();
    coverage.bytes += later.bytes + further_bytes_;
    for (const std::vector<std::string>* const warnings :
         {&later.warnings, &std::as_const(warnings_)}) {
      for (const std::string& warning : *warnings) {
        if (std::ranges::count(coverage.warnings, warning) == 0)
          coverage.warnings.push_back(warning);
      }
    }
    return coverage;
  }

 private:
  using Selection = std::function<Result<bool>(const history::KeyDifference&)>;

  // ---- the passes over the archive --------------------------------------------------------------

  Result<history::Coverage> UndoInterval() {
    std::uint64_t left_out = 0;
    const auto select = [&](const history::KeyDifference& key) {
      const bool has_existed = key.before.record || !key.receipts.empty();
      const bool is_chosen =
          IsChosen(!has_existed ? "created" : (key.after.record ? "changed" : "deleted"));
      left_out += is_chosen ? 0 : 1;
      return is_chosen && (has_existed || !request_.has_target());
    };
    history::CatalogVisitor note_definitions;
    if (!request_.has_target()) {
      note_definitions = [this](const history::CatalogStates& shard) {
        return AddChangedDefinitions(shard, definitions_);
      };
    }
    ASSIGN_OR_RETURN(history::Coverage coverage, Undo(source_, request_.interval, request_.filter,
                                                      select, ReviewedOptions(), note_definitions));
    if (left_out > 0) {
      warnings_.push_back(
          fmt::format("--only leaves out {} with another kind of change from --from to --to; use "
                      "--list without --only to see all keys",
                      Counted(left_out, "key")));
    }
    return coverage;
  }

  // Recovers the keys to which only other recoveries have given new values. The archive has those
  // values, so this pass extends the interval to the present.
  Status ReplaceRecoveredValues() {
    may_defer_ = false;
    if (!deferred_) return OkStatus();
    const auto select = [this](const history::KeyDifference& key) -> Result<bool> {
      const std::string stored = service::StoredKey(key.database, key.key);
      ASSIGN_OR_RETURN(const std::optional<std::string> detail, deferred_->Get(stored));
      if (detail) RETURN_IF_ERROR(deferred_->Delete(stored));
      return detail.has_value();
    };
    RETURN_IF_ERROR(
        UndoUntilPresent(request_.interval.from, request_.filter, select, ReviewedOptions()));
    Iterator at = deferred_->NewIterator();
    for (at.SeekToFirst(); at.Valid(); at.Next()) {
      observer_.on_key(ChangeOfStoredKey(at.key()),
                       {KeyOutcome::kConflict, std::string(at.value())});
    }
    return at.status();
  }

  // The archive is a moment behind the server, so a client may have written a key and changed it
  // back just before its recovery. Such a key gets the client's state again.
  Status TakeBackRacedKeys() {
    if (!first_position_ || !has_written_ || !request_.server_writes_timeline) return OkStatus();
    RETURN_IF_ERROR(AwaitPresent());
    ASSIGN_OR_RETURN(const auto races, later_.FindRaces());
    std::vector<std::string> patterns;
    std::map<std::string, bool, std::less<>> is_taken_back;
    for (const auto& [stored, race] : races) {
      if (race.is_written_again) continue;
      patterns.push_back(history::PatternOfKey(service::ClientKey(stored)));
      is_taken_back[stored] = false;
    }
    const auto select = [&](const history::KeyDifference& key) {
      return is_taken_back.contains(service::StoredKey(key.database, key.key));
    };
    const auto note = [&](const KeyChange& change, const KeyResult& result) {
      is_taken_back[service::StoredKey(change.database, change.key)] =
          result.outcome < KeyOutcome::kConflict;
    };
    Status done;
    if (!patterns.empty()) {
      done = UndoUntilPresent(*first_position_, {request_.filter.database, patterns[0], patterns},
                              select, {.is_dry_run = false, .report = note});
    }
    for (const auto& [stored, race] : races) {
      KeyResult result{KeyOutcome::kConflict, "it was written during the recovery"};
      if (!is_taken_back[stored]) {
        result = {KeyOutcome::kFailed,
                  "it was recovered although a client had just written it, and that could not be "
                  "taken back: see beach backup history"};
      }
      result.retracted = race.has_removed ? KeyOutcome::kRemoved : KeyOutcome::kRestored;
      observer_.on_key(ChangeOfStoredKey(stored), result);
    }
    return done;
  }

  Status UndoUntilPresent(const archive::Moment& from, const history::KeyFilter& filter,
                          const Selection& select, const RecoveryOptions& options) {
    // The pass needs a survey that stays as it is. Its position omits the unchanged shards.
    const std::vector<archive::LogSurvey> logs = logs_;
    history::Source source = source_;
    if (!logs.empty()) source.logs = logs;
    source.allows_incomplete = true;
    ASSIGN_OR_RETURN(const history::Coverage coverage,
                     Undo(source, {from, later_.position()}, filter, select, options, {}));
    further_bytes_ += coverage.bytes;
    return OkStatus();
  }

  Result<history::Coverage> Undo(const history::Source& source, const history::Interval& interval,
                                 const history::KeyFilter& filter, const Selection& select,
                                 RecoveryOptions options, const history::CatalogVisitor& catalog) {
    options.seed = source.environment->Seed();
    KeyRecovery keys(server_, std::move(options));
    const auto visit = [&](const history::KeyDifference& key) -> Status {
      ASSIGN_OR_RETURN(const bool is_selected, select(key));
      if (!is_selected) return OkStatus();
      ASSIGN_OR_RETURN(KeyChange change, ChangeOf(key));
      return keys.Add(std::move(change));
    };
    ASSIGN_OR_RETURN(history::Coverage coverage,
                     history::VisitDifferences(source, interval, filter,
                                               JoinPath(directory_, "pass"), visit, catalog));
    RETURN_IF_ERROR(keys.Flush());
    return coverage;
  }

  Status RecoverDefinitions() {
    for (const auto& [id, change] : definitions_) {
      if (!SelectsDefinition(request_.filter, change) ||
          !IsChosen(change.after ? "changed" : "deleted"))
        continue;
      RETURN_IF_ERROR(CatchUp(nullptr));
      ASSIGN_OR_RETURN(const auto verdict, later_.Judge(change.before.StoredKey(), {}));
      ASSIGN_OR_RETURN(const KeyResult result,
                       RecoverIfItFits(change, verdict.written_ms.has_value()));
      observer_.on_definition(change.before, result);
    }
    return OkStatus();
  }

  // The records of an index count towards maxmemory with their documents.
  Result<KeyResult> RecoverIfItFits(const DefinitionChange& change, bool is_written_later) {
    if (change.before.kind == Definition::Kind::kIndex && cache_.has_limit()) {
      ASSIGN_OR_RETURN(const KeyResult planned,
                       RecoverDefinition(server_, change, is_written_later, /*is_dry_run=*/true));
      if (!planned.is_write()) return planned;
      bool fits = false;
      RETURN_IF_ERROR(server_.Retry([&]() -> Status {
        ASSIGN_OR_RETURN(fits, cache_.TakeIndex(change.before));
        return OkStatus();
      }));
      if (!fits) return KeyResult{KeyOutcome::kFailed, cache_.Refusal()};
    }
    return RecoverDefinition(server_, change, is_written_later, request_.is_dry_run);
  }

  // ---- one key ----------------------------------------------------------------------------------

  bool IsChosen(std::string_view kind) const {
    return request_.kinds.empty() || std::ranges::count(request_.kinds, kind) > 0;
  }

  Result<types::Contents> ContentsOf(const history::KeyState& state) const {
    if (!state.record) return types::Contents();
    ASSIGN_OR_RETURN(types::Contents contents, types::ContentsOf(*state.records, *state.record));
    contents.visit = [this, visit_all = std::move(contents.visit)](const types::RowVisitor& visit) {
      return visit_all([&](types::Row row) -> Result<bool> {
        RETURN_IF_ERROR(observer_.check());
        return visit(row);
      });
    };
    return contents;
  }

  Result<KeyChange> ChangeOf(const history::KeyDifference& key) const {
    KeyChange change{
        .database = request_.into_database.value_or(key.database),
        .key = request_.into_prefix + std::string(key.key),
        .before_ms = key.before.expiry_now_ms,
        .after_record = {history::EndOfLife(key.after.record), key.after.expiry_clock_ahead_ms}};
    ASSIGN_OR_RETURN(change.before, ContentsOf(key.before));
    if (!request_.has_target()) {
      ASSIGN_OR_RETURN(change.after, ContentsOf(key.after));
    }
    Result<types::Contents> queue =
        WithReturnedJobs(change.before, key.before.record.has_value(), key.receipts);
    if (queue.ok()) {
      change.before = *std::move(queue);
      change.receipts = key.receipts.size();
    } else {
      observer_.on_key(change, {KeyOutcome::kFailed, queue.error().message()});
    }
    return change;
  }

  RecoveryOptions ReviewedOptions() {
    return {.is_dry_run = request_.is_dry_run,
            .ttl = request_.ttl,
            .report =
                [this](const KeyChange& change, const KeyResult& result) {
                  if (!result.is_deferred) observer_.on_key(change, result);
                },
            .on_staged = observer_.on_staged,
            .prepare = [this](const KeyChange& first) { return CatchUp(&first); },
            .review = std::bind_front(&Recovery::Review, this)};
  }

  Result<KeyResult> Review(const KeyChange& change, const Decision& decision) {
    KeyResult result = decision.result;
    if (!result.is_write() && result.outcome != KeyOutcome::kConflict) return result;
    const std::string stored = service::StoredKey(change.database, change.key);
    history::WriteTrace::Verdict verdict;
    if (!request_.has_target()) {
      ASSIGN_OR_RETURN(verdict, later_.Judge(stored, change.after_record));
    }
    if (!result.is_write()) {
      result.is_deferred = verdict.was_recovered && may_defer_ && !later_.lacks_writes();
      if (!result.is_deferred) return result;
      RETURN_IF_ERROR(Defer(stored, result.detail));
      // This settles the writes so far, which the second pass could not judge by its own record.
      RETURN_IF_ERROR(later_.NoteReplacement(stored, change.after_record));
      return result;
    }
    if (verdict.written_ms) {
      return KeyResult{KeyOutcome::kConflict,
                       fmt::format("{} later, at {}",
                                   verdict.is_range_deleted ? "a flush or range delete covered it"
                                                            : "it was written",
                                   TimeText(*verdict.written_ms))};
    }
    ASSIGN_OR_RETURN(const bool fits, cache_.Take(change, decision.value));
    if (!fits) return KeyResult{KeyOutcome::kFailed, cache_.Refusal()};
    if (request_.is_dry_run || request_.has_target()) return result;
    has_written_ = true;
    RETURN_IF_ERROR(later_.NoteReplacement(stored, change.after_record));
    return result;
  }

  Status Defer(const std::string& stored, const std::string& detail) {
    if (!deferred_) {
      ASSIGN_OR_RETURN(deferred_, history::OpenScratchDb(source_, directory_, "deferred"));
    }
    return deferred_->Put(stored, detail);
  }

  // ---- the server and its archive ---------------------------------------------------------------

  Status AskForCacheSpace() {
    Status asked = server_.Retry([this]() -> Status {
      ASSIGN_OR_RETURN(cache_, CacheSpace::Ask(server_));
      return OkStatus();
    });
    return std::move(asked).WithContext(
        "cannot tell whether the server would evict the keys (--allow-eviction skips this "
        "check): ");
  }

  // Reads the latest writes of the archive before a group of decisions. The first call waits until
  // the archive has all writes so far. `first` is the next key, or null.
  Status CatchUp(const KeyChange* first) {
    if (request_.has_target() || !request_.server_writes_timeline) return OkStatus();
    if (!first_position_) {
      if (first != nullptr && !request_.is_dry_run) RETURN_IF_ERROR(Announce(*first));
      RETURN_IF_ERROR(AwaitPresent());
      first_position_ = later_.position();
      return OkStatus();
    }
    if (server_.clock().MonotonicNanos() < next_survey_nanos_) return OkStatus();
    const std::uint64_t begin_nanos = server_.clock().MonotonicNanos();
    ASSIGN_OR_RETURN(logs_, archive::SurveyArchive(*source_.store, later_.timeline()));
    // The surveys take at most a fifth of the time.
    const std::uint64_t nanos = server_.clock().MonotonicNanos();
    next_survey_nanos_ = nanos + std::max(service::kSecond, 4 * (nanos - begin_nanos));
    return later_.CatchUp(logs_);
  }

  // Leaves a note in the archive, in case the recovery fills the disk and causes a gap. The note
  // keeps the interval before that gap, and lets the next run pass it.
  Status Announce(const KeyChange& first) {
    const Status sent = server_.Retry([&]() -> Status {
      RETURN_IF_ERROR(server_.Ask(first.database, {{"BEACH.REPLACE", first.key, "ANNOUNCE"}}));
      return OkStatus();
    });
    // The write of that key gets the same refusal, and reports it.
    return sent.ok() || IsRefusal(sent.error()) ? OkStatus() : sent;
  }

  Status AwaitPresent() {
    const Status reached = AwaitArchive(server_, *source_.store, later_.timeline(),
                                        source_.allows_incomplete ? 5 : 60, observer_.check, logs_);
    if (!reached.ok()) {
      const Code code = reached.error().code();
      if (code != Code::kBusy && code != Code::kInvalidArgument) return reached;
      if (!source_.allows_incomplete) {
        return Error(code, reached.error().message() + "; to go on anyway, add --allow-incomplete");
      }
      warnings_.push_back(reached.error().message());
    }
    next_survey_nanos_ = server_.clock().MonotonicNanos() + service::kSecond;
    return later_.CatchUp(logs_);
  }

  LiveServer& server_;
  const history::Source& source_;
  const RecoveryRequest& request_;
  const RecoveryObserver& observer_;
  const std::string directory_;

  history::LaterWrites later_;
  std::vector<archive::LogSurvey> logs_;                    // the latest survey, if there is one
  std::optional<archive::ArchivePosition> first_position_;  // before the first write
  std::uint64_t next_survey_nanos_ = 0;
  CacheSpace cache_;
  DefinitionChanges definitions_;
  bool may_defer_ = true;
  std::optional<Db> deferred_;  // has the text of each key's conflict
  bool has_written_ = false;
  std::uint64_t further_bytes_ = 0;
  std::vector<std::string> warnings_;
};

}  // namespace

Result<history::Coverage> Recover(LiveServer& server, const history::Source& source,
                                  const RecoveryRequest& request, const RecoveryObserver& observer,
                                  const std::string& scratch_directory) {
  history::Coverage coverage;
  RETURN_IF_ERROR(history::WithScratchDirectory(source, scratch_directory, [&]() -> Status {
    ASSIGN_OR_RETURN(coverage,
                     Recovery(server, source, request, observer, scratch_directory).Run());
    return OkStatus();
  }));
  return coverage;
}

}  // namespace beachdb::undo
