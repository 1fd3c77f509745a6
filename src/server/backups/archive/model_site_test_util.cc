#include "archive/model_site_test_util.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "archive/checkpoint_files.h"
#include "archive/restore/restore.h"
#include "base/check.h"
#include "base/try.h"

namespace beachdb::archive::model {
namespace {

// Small segments make a short outage leave a backlog.
constexpr std::size_t kModelSegmentBytes = 1024;
constexpr std::uint64_t kFarFutureMs = std::uint64_t{1} << 45;

Error ProcessIsGone() { return {Code::kIoError, "the process has crashed"}; }

void Fill(SimBucket& bucket, const Contents& objects) {
  for (const auto& object : objects) bucket.Put(object.first, object.second);
}

}  // namespace

// ---- the nodes ----------------------------------------------------------------------------------

ModelSite::ModelSite(std::uint64_t seed, Shape shape)
    : random(seed), shape_(shape), world_(unused_disk_, seed, SimWorld::Threads::kInterleaved) {}

void ModelSite::Run(const std::function<void()>& body) {
  world_.Run([&] {
    checker_.emplace(world_, lan_);
    CreateEmptyDatabase();
    const SourceIdentity identity{shape_ == Shape::kCluster, random.Next(), database_};
    CommittedLog& log = logs_.emplace_back();
    for (int i = 0; i < (identity.is_cluster ? 3 : 1); ++i) AddNode(identity, log);
    Elect(nodes.front());
    body();
    for (SiteNode& one : nodes) Kill(one);
  });
}

void ModelSite::CreateEmptyDatabase() {
  Result<Db> db = Db::Open("/db", NodeDbOptions(*checker_));
  CHECK(db.ok());
  const Status made = db->Checkpoint("/empty");
  const Status closed = db->Close();
  CHECK(made.ok() && closed.ok());
  LocalCheckpoint files(checker_->file_system(), "/empty");
  database_ = ReadCheckpointSummary(files)->database;
  const std::vector<CheckpointFile> listed = *files.List();
  for (const CheckpointFile& file : listed)
    empty_database_[file.name] = checker_->disk().Contents("/empty/" + file.name);
}

void ModelSite::InstallEmptyDatabase(ModelNode& node) const {
  FileSystem& fs = node.machine.file_system();
  EXPECT_EQ(fs.CreateDirectory("/db").ToString(), "ok");
  for (const auto& file : empty_database_)
    EXPECT_EQ(fs.WriteFileSynced("/db/" + file.first, file.second).ToString(), "ok");
}

SiteNode& ModelSite::AddNode(const SourceIdentity& identity, CommittedLog& log) {
  SiteNode& one = nodes.emplace_back(world_, lan_);
  ModelNode& node = one.node;
  node.id = identity;
  node.log = &log;
  node.history = random.Next();
  node.machine.SetClockError(clock_error_ms_);
  node.on_release = [this, &node](Point point) { CheckRelease(node, point); };
  node.on_read = [this](SourceRead::Outcome outcome) {
    if (outcome == SourceRead::Outcome::kNotYet) ++hazards["heads_ahead"];
    if (outcome == SourceRead::Outcome::kNotRetained) ++hazards["lacking_nodes"];
    if (outcome == SourceRead::Outcome::kOtherHistory) ++hazards["foreign_heads"];
  };
  InstallEmptyDatabase(node);
  return one;
}

SiteNode& ModelSite::AddCopy(std::uint64_t timeline) {
  const ModelNode& original = leader_->node;
  const CommittedLog log = *original.log;
  SiteNode& copy = AddNode({false, timeline, database_}, logs_.emplace_back(log));
  copy.node.is_leader = true;
  copy.node.applied = log.last();
  copy.node.floor = std::min(original.floor, log.last());
  return copy;
}

void ModelSite::StartAll() {
  for (SiteNode& one : nodes) Start(one);
}

void ModelSite::Start(SiteNode& one) {
  ModelNode& node = one.node;
  node.archiver.reset();
  node.machine.Boot();
  node.history = random.Next();
  Replicate(node);
  SimStore& store = node.store.emplace(bucket, node.machine);
  store.SetFaults(faults_);
  store.SetOutage(one.outage);
  store.BeforeRequest([this, &one](const StoreRequest& request) { return Before(one, request); });
  store.AfterRequest([this, &one](const StoreRequest& request) { return After(one, request); });
  one.calm_since_nanos = Nanos();
  ArchiverOptions options;
  options.schedule = [this] { return schedule; };
  options.checkpoint_folder = kCheckpointFolder;
  options.segment_bytes = kModelSegmentBytes;
  options.is_directory = is_directory;
  node.archiver.emplace(node, store, node.machine, node.machine.network(), node.logger, options);
  EXPECT_EQ(node.archiver->Start().ToString(), "ok");
}

void ModelSite::Kill(SiteNode& one) {
  one.pauses = false;
  one.node.machine.Kill();
  one.node.archiver.reset();
  one.node.store.reset();
}

void ModelSite::Wipe(SiteNode& one) {
  Kill(one);
  ModelNode& node = one.node;
  node.machine.Boot();
  node.machine.ReplaceDisk();
  InstallEmptyDatabase(node);
  node.floor = node.applied = node.snapshot = 0;
}

void ModelSite::Elect(SiteNode& one) {
  if (leader_ != nullptr) leader_->node.is_leader = false;
  leader_ = &one;
  one.node.is_leader = true;
  ++term_;
  Commit(one, {});
}

SiteNode& ModelSite::Follower() {
  for (;;) {
    SiteNode& one = nodes[random.Uniform(3)];
    if (&one != leader_) return one;
  }
}

void ModelSite::Replicate(ModelNode& node) const {
  if (node.is_cut_off) return;
  const std::uint64_t last = node.log->last();
  if (node.id.is_cluster && node.applied < leader_->node.floor) node.floor = node.snapshot = last;
  node.applied = last;
  node.floor = std::max(node.floor, last - std::min(last, buffer_entries));
}

void ModelSite::Commit(SiteNode& one, std::vector<Operation> operations) {
  ModelNode& writer = one.node;
  const std::uint64_t history =
      writer.id.is_cluster ? ClusterHistory(term_, random.Next()) : writer.history;
  const std::uint64_t time_ms = writer.machine.clock().WallMicros() / 1000;
  writer.log->entries.push_back({history, time_ms, std::move(operations)});
  for (SiteNode& other : nodes) {
    if (&other != &one && other.node.log == writer.log && other.node.runs()) Replicate(other.node);
  }
  Replicate(writer);
}

void ModelSite::WriteAtRandom(SiteNode& one) {
  std::vector<Operation> operations;
  for (std::uint64_t left = 1 + random.Uniform(2); left > 0; --left) {
    const std::string key = fmt::format("key{}", random.Uniform(10));
    const std::uint64_t choice = random.Uniform(40);
    if (choice == 0) {
      operations.push_back({ChangeKind::kDeleteRange, std::string(1, '\0'), "\xff\xff"});
    } else if (choice == 1) {
      operations.push_back({ChangeKind::kDeleteRange, key, "key:"});
    } else if (choice < 6) {
      operations.push_back({ChangeKind::kDelete, key});
    } else {
      operations.push_back({ChangeKind::kPut, key, std::to_string(random.Next())});
    }
  }
  Commit(one, std::move(operations));
}

bool ModelSite::IsCalm(const SiteNode& one) const {
  return one.node.runs() && !one.node.is_cut_off && !one.pauses &&
         one.outage == StoreOutage::kNone && outage_ == StoreOutage::kNone &&
         faults_.error_one_in == 0;
}

void ModelSite::Pass(std::uint64_t seconds, Load load) {
  for (std::uint64_t second = 0; second < seconds; ++second) {
    const std::uint64_t first_part = random.Uniform(kSecond);
    Sleep(first_part);
    if (load == Load::kWriting && leader_->node.runs()) {
      if (random.OneIn(2)) WriteAtRandom(*leader_);
      if (shape_ == Shape::kCluster && random.OneIn(10)) Commit(*leader_, {});
    }
    Sleep(kSecond - first_part);
    for (SiteNode& one : nodes) {
      if (!IsCalm(one)) one.calm_since_nanos = Nanos();
      if (!one.node.archiver || !one.node.machine.crashed()) continue;
      Start(one);
      if (&one == leader_ && shape_ == Shape::kCluster) Elect(one);
    }
  }
}

void ModelSite::SetOutage(StoreOutage outage) {
  outage_ = outage;
  bucket.SetOutage(outage);
}

void ModelSite::SetOutage(SiteNode& one, StoreOutage outage) {
  one.outage = outage;
  if (one.node.store) one.node.store->SetOutage(outage);
}

void ModelSite::SetFaults(const StoreFaults& faults) {
  faults_ = faults;
  for (SiteNode& one : nodes) {
    if (one.node.store) one.node.store->SetFaults(faults);
  }
}

void ModelSite::SetClockError(std::int64_t millis) {
  clock_error_ms_ = millis;
  clocks_are_right_after_ = UINT64_MAX;
  for (SiteNode& one : nodes) one.node.machine.SetClockError(millis);
}

// ---- the requests -------------------------------------------------------------------------------

Status ModelSite::CrashIfPlanned(SiteNode& one, Moment moment) {
  if (one.crash == moment && one.requests_left-- == 0) {
    one.crash.reset();
    ++hazards["crashes"];
    one.node.machine.Kill();
  }
  return one.node.machine.crashed() ? Status(ProcessIsGone()) : OkStatus();
}

Status ModelSite::Before(SiteNode& one, const StoreRequest& request) {
  const ModelNode& node = one.node;
  if (request.op == StoreOp::kCreate && ParseSegmentName(node.log_id(), request.name)) {
    while (one.pauses) Sleep(kSecond);
  }
  if (request.op == StoreOp::kCreate || request.op == StoreOp::kDelete) {
    const auto owns = [&](std::uint64_t timeline) {
      return IsObjectOfLog({timeline, 0}, request.name) ||
             (request.op == StoreOp::kCreate && request.name == DescriptionName({timeline, 0}));
    };
    EXPECT_TRUE(owns(node.id.timeline) ||
                std::any_of(node.earlier_timelines.begin(), node.earlier_timelines.end(), owns))
        << "property 1: " << request.name;
  }
  RETURN_IF_ERROR(CrashIfPlanned(one, Moment::kBefore));
  if (request.op == StoreOp::kDelete && one.lacks_delete_right)
    return Error(Code::kInvalidArgument, "access denied");
  if (request.op == StoreOp::kCreate && bucket_bytes_max != 0 && bucket.bytes() >= bucket_bytes_max)
    return Error(Code::kNoSpace, "the bucket is full");
  return OkStatus();
}

Status ModelSite::After(SiteNode& one, const StoreRequest& request) {
  // Only the stored piece shows whether it fits.
  if (request.op == StoreOp::kCreate && bucket_bytes_max != 0 &&
      bucket.bytes() > bucket_bytes_max && ParsePieceName(one.node.log_id(), request.name)) {
    bucket.Remove(request.name);
    return Error(Code::kNoSpace, "the bucket is full");
  }
  if (request.op == StoreOp::kCreate) NoteCreation(one, request.name);
  if (request.op == StoreOp::kDelete) NoteDeletion(one, request.name);
  const bool changes = request.op == StoreOp::kCreate || request.op == StoreOp::kDelete;
  if (changes && copy_one_in != 0 && random.OneIn(copy_one_in)) copies_.push_back(bucket.Objects());
  RETURN_IF_ERROR(CrashIfPlanned(one, Moment::kAfter));
  if (!changes || faults_.error_one_in == 0 || !random.OneIn(faults_.error_one_in))
    return OkStatus();
  ++hazards["lost_replies"];
  return Error(Code::kIoError, "the reply was lost");
}

void ModelSite::NoteCreation(const SiteNode& one, const std::string& name) {
  const std::optional<std::string> bytes = bucket.Get(name);
  if (!bytes) return;
  const LogId log = one.node.log_id();
  const bool is_segment = ParseSegmentName(log, name).has_value();
  const auto [creator, is_new] = creators_.emplace(name, &one);
  if (!is_new) {
    if (is_segment && creator->second != &one) ++hazards["lost_races"];
    return;
  }
  if (is_segment && deleted_.contains(name)) {
    ++hazards["pruned_names"];
  } else if (is_segment) {
    if (!one.node.is_leader) ++hazards["takeovers"];
    const SegmentHeader header = *DecodeSegmentHeader(*bytes);
    if (header.is_gap() && header.after.position > 0) CheckGap(one, header);
  } else if (ParseBaseName(log, name)) {
    const BaseRecord record = *DecodeBaseRecord(*bytes);
    for (const BaseFile& file : record.files) {
      if (file.folder.number < record.number) ++hazards["reused_tables"];
    }
    CheckRecords(log);
  }
}

void ModelSite::NoteDeletion(const SiteNode& one, const std::string& name) {
  if (bucket.Get(name)) return;
  const LogId log = one.node.log_id();
  creators_.erase(name);
  deleted_.insert(name);
  if (ParseBaseName(log, name)) ++hazards["pruned_bases"];
  if (ParsePieceName(log, name)) ++hazards["pruned_pieces"];
  if (ParseSegmentName(log, name)) ++hazards["pruned_segments"];
  // A missing object stays missing, so a sample of the deletions finds it.
  if (deleted_.size() % 8 == 0) CheckRecords(log);
}

void ModelSite::CheckGap(const SiteNode& writer, const SegmentHeader& gap) {
  const CommittedLog& log = *writer.node.log;
  const std::uint64_t after = gap.after.position;
  ++hazards["gaps"];
  const std::uint64_t now = Nanos();
  for (const SiteNode& one : nodes) {
    const bool works =
        &one == &writer || (IsCalm(one) && now - one.calm_since_nanos > 60 * kSecond);
    EXPECT_FALSE(works && one.node.log == &log && one.node.floor <= after)
        << "property 4: a gap after " << after << ", which a node still has";
  }
}

void ModelSite::CheckRecords(LogId log) const {
  if (has_lost_objects) return;
  const Contents objects = bucket.Objects();
  for (const auto& object : objects) {
    if (!ParseBaseName(log, object.first)) continue;
    const BaseRecord record = *DecodeBaseRecord(object.second);
    EXPECT_TRUE(objects.contains(SegmentName(log, record.segment)))
        << "property 2: " << object.first;
    for (const BaseFile& file : record.files) {
      EXPECT_TRUE(objects.contains(PieceName(log, file.folder, file.name, 0)))
          << "property 2: " << file.name << " of " << object.first;
    }
  }
}

void ModelSite::CheckRelease(const ModelNode& node, Point point) const {
  const std::vector<std::string> names = bucket.Names(SegmentsFolder(node.log_id()));
  // A test may have emptied the bucket.
  const std::optional<std::string> head = names.empty() ? std::nullopt : bucket.Get(names.back());
  if (!head) return;
  EXPECT_LE(point.position, DecodeSegmentHeader(*head)->last.position) << "property 3";
}

// ---- the restores -------------------------------------------------------------------------------

void ModelSite::CheckRestores() {
  copies_.push_back(bucket.Objects());
  const std::vector<Contents> copies = std::exchange(copies_, {});
  for (const Contents& objects : copies) CheckRandomRestore(objects);
}

void ModelSite::CheckRandomRestore(const Contents& objects) {
  SimBucket copy;
  Fill(copy, objects);
  SimStore store(copy, *checker_);
  const Result<std::vector<LogSurvey>> logs = SurveyArchive(store);
  ASSERT_TRUE(logs.ok()) << logs.error().ToString();
  std::vector<const LogSurvey*> restorable;
  for (const LogSurvey& log : *logs) {
    EXPECT_TRUE(log.problems.empty()) << log.problems.front().message;
    if (!log.ranges.empty()) restorable.push_back(&log);
  }
  if (restorable.empty()) return;
  const LogSurvey& log = *restorable[random.Uniform(restorable.size())];
  const RestorableRange& range = log.ranges[random.Uniform(log.ranges.size())];
  const std::optional<std::uint64_t> times[] = {
      std::nullopt, range.from_ms, range.to_ms,
      range.from_ms + random.Uniform(range.to_ms - range.from_ms + 1),
      range.to_ms - random.Uniform(std::min<std::uint64_t>(range.to_ms - range.from_ms, 5000) + 1)};
  const RestoreRequest request{times[random.Uniform(5)], log.description.id.timeline};
  const Result<RestorePlan> plan = PlanRestore(*logs, request, kFarFutureMs);
  if (!log.steps.empty()) ++hazards["clock_steps"];
  if (!plan.ok() && clocks_are_right_after_ != 0 &&
      plan.error().message().find("more than once") != std::string::npos)
    return;
  ASSERT_TRUE(plan.ok()) << plan.error().ToString();
  const Result<Contents> restored = Restore(store, *plan);
  ASSERT_TRUE(restored.ok()) << restored.error().ToString();
  CheckState(*plan, *restored);
  ++hazards["restores"];
}

Result<Contents> ModelSite::Restore(SimStore& store, const RestorePlan& plan) {
  checker_->ReplaceDisk();
  RestoreOptions options;
  options.database = NodeDbOptions(*checker_);
  options.network = &checker_->network();
  RETURN_IF_ERROR(RestoreFromArchive(store, plan, "/restored", options));
  ASSIGN_OR_RETURN(const Db db, Db::OpenReadOnly("/restored", options.database));
  Contents contents;
  Iterator it = db.NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) contents.emplace(it.key(), it.value());
  RETURN_IF_ERROR(it.status());
  return contents;
}

void ModelSite::CheckState(const RestorePlan& plan, const Contents& restored) {
  const Point head = plan.survey.head->last;
  const auto log = std::find_if(logs_.begin(), logs_.end(), [&](const CommittedLog& one) {
    return head.position <= one.last() &&
           SameHistory(shape_ == Shape::kCluster, one.At(head.position).history, head.history);
  });
  ASSERT_TRUE(log != logs_.end()) << "the head is in no server's history";
  const std::uint64_t until_ms = plan.until_ms.value_or(UINT64_MAX);
  const std::uint64_t end = plan.range.gap.value_or(head.position);
  std::uint64_t position = plan.base.position;
  std::uint64_t next = log->WriteAfter(position);
  for (; next != 0 && next <= end && plan.Includes(next, log->At(next).time_ms);
       next = log->WriteAfter(next))
    position = next;
  EXPECT_EQ(restored, log->StateAt(position))
      << "base " << plan.base.number << ", time " << until_ms << ", position " << position;

  if (!plan.until_ms || plan.base.position <= clocks_are_right_after_) return;
  const std::uint64_t newest = log->WriteUpTo(position);
  EXPECT_TRUE(newest == 0 || log->At(newest).time_ms <= until_ms) << "a later write is restored";
  // A base of a node that lags behind, or of a copy, can be later than a write that the archive is
  // about to receive.
  const bool has_one_writer = nodes.size() == 1;
  if (next != 0 && until_ms <= plan.range.to_ms && (has_one_writer || plan.range.gap)) {
    EXPECT_GE(log->At(next).time_ms, until_ms) << "an earlier write is missing";
  }
}

LogSurvey ModelSite::Survey() {
  SimBucket copy;
  Fill(copy, bucket.Objects());
  SimStore store(copy, *checker_);
  return *SurveyLog(LogCatalog(store, leader_->node.log_id()));
}

void ModelSite::CheckNothingIsMissing() {
  SimBucket copy;
  Fill(copy, bucket.Objects());
  SimStore store(copy, *checker_);
  const std::vector<LogSurvey> logs = *SurveyArchive(store);
  const Result<RestorePlan> plan =
      PlanRestore(logs, {.timeline = leader_->node.id.timeline}, kFarFutureMs);
  ASSERT_TRUE(plan.ok()) << plan.error().ToString();
  const Result<Contents> restored = Restore(store, *plan);
  ASSERT_TRUE(restored.ok()) << restored.error().ToString();
  const CommittedLog& log = *leader_->node.log;
  EXPECT_EQ(*restored, log.StateAt(log.last()));
  EXPECT_GE(plan->survey.head->last.position, log.WriteUpTo(log.last()));
  EXPECT_FALSE(plan->range.gap.has_value());
}

}  // namespace beachdb::archive::model
