#include "archive/base_upload.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "beachdb/db.h"
#include "sim/sim_disk.h"
#include "sim/sim_network.h"
#include "sim/sim_store.h"
#include "sim/sim_world.h"

namespace beachdb::archive::base_upload_test {
namespace {

using testing::HasSubstr;

class BaseUploadTest : public testing::Test {
 protected:
  static constexpr LogId kUploaded{1, 0};

  void Simulate(const std::function<void()>& body) {
    world_.Run([&] {
      Open("/db");
      store_.SetFaults({.latency_nanos = 20'000'000});
      body();
      files_.reset();
      db_.reset();
    });
  }
  void Open(const std::string& directory) {
    Options options;
    options.compression = options.bottom_compression = Compression::kNone;
    options.log_owner = LogOwner::kCaller;
    options.log = [](LogLevel, std::string_view) {};
    options.environment = &world_;
    db_.emplace(*Db::Open(directory, options));
  }
  // Adds a table, and replaces `files_` with a new checkpoint.
  void Grow(std::size_t value_bytes = 10) {
    const std::string name = std::to_string(++checkpoints_);
    WriteOptions options;
    options.applied_index = checkpoints_;
    EXPECT_EQ(db_->Put(name, std::string(value_bytes, 'v'), options).ToString(), "ok");
    folder_ = "/checkpoint" + name;
    EXPECT_EQ(db_->Checkpoint(folder_).ToString(), "ok");
    files_.emplace(disk_, folder_);
  }
  BaseUpload NewUpload() { return {store_, kUploaded, world_, network_}; }
  // Makes a base, and checks that its pieces and hashes are those of the checkpoint.
  BaseRecord MakeBase(BaseUpload& upload) {
    EXPECT_EQ(upload.Upload(*files_).ToString(), "ok");
    BaseRecord record = *upload.Record({.position = checkpoints_});
    EXPECT_EQ(record.files.size(), files_->List()->size());
    for (const BaseFile& file : record.files) {
      std::string bytes;
      for (std::uint64_t piece = 0; piece < file.pieces(); ++piece)
        bytes += bucket_.Get(PieceName(kUploaded, file.folder, file.name, piece)).value_or("");
      EXPECT_TRUE(bytes == disk_.Contents(folder_ + "/" + file.name)) << file.name;
      FileHasher hasher;
      hasher.Add(bytes);
      EXPECT_EQ(hasher.hash(), file.hash);
    }
    return record;
  }

  SimDisk disk_;
  SimWorld world_{disk_, 1, SimWorld::Threads::kInterleaved};
  SimNetwork network_{world_};
  SimBucket bucket_;
  SimStore store_{bucket_, world_};
  std::optional<Db> db_;
  std::uint64_t checkpoints_ = 0;
  std::string folder_;
  std::optional<LocalCheckpoint> files_;
};

TEST_F(BaseUploadTest, LargeTableIsUploadedOnceAndWithFewPiecesInFlight) {
  Simulate([&] {
    std::size_t in_flight = 0;
    std::size_t in_flight_max = 0;
    store_.BeforeRequest([&](const StoreRequest& /*request*/) {
      in_flight_max = std::max(in_flight_max, ++in_flight);
      return OkStatus();
    });
    store_.AfterRequest([&](const StoreRequest& /*request*/) {
      --in_flight;
      return OkStatus();
    });
    Grow(kPieceBytes + 1000);
    EXPECT_EQ(ReadCheckpointSummary(*files_)->applied_index, 1u);
    BaseUpload first = NewUpload();
    EXPECT_EQ(MakeBase(first).bytes(), first.progress().total_bytes);
    EXPECT_GT(in_flight_max, 1u);
    EXPECT_LE(in_flight_max, BaseUpload::kPiecesInFlight);

    Grow();
    BaseUpload second = NewUpload();
    EXPECT_EQ(MakeBase(second).number, 2u);
    EXPECT_GT(second.progress().reused_bytes, kPieceBytes);
    EXPECT_LT(second.progress().uploaded_bytes, 64u << 10);
  });
}

TEST_F(BaseUploadTest, TableWithAMissingPieceOrADamagedRecordIsUploadedAgain) {
  Simulate([&] {
    Grow();
    BaseUpload upload = NewUpload();
    const BaseFile table = MakeBase(upload).files.front();
    ASSERT_TRUE(bucket_.Remove(PieceName(kUploaded, table.folder, table.name, 0)));
    EXPECT_EQ(MakeBase(upload).files.front().folder.number, 2u);
    bucket_.Put(BaseName(kUploaded, 2), "damaged");
    EXPECT_EQ(MakeBase(upload).files.front().folder.number, 3u);
  });
}

TEST_F(BaseUploadTest, ADamagedPieceSpoilsOnlyAFewBasesAndNoCompleteOne) {
  Simulate([&] {
    Grow();
    BaseUpload upload = NewUpload();
    const BaseFile table = MakeBase(upload).files.front();
    bucket_.Put(PieceName(kUploaded, table.folder, table.name, 0), std::string(table.size, 'x'));
    std::uint64_t replaced = 0;
    for (std::uint64_t i = 0; i < BaseUpload::kBasesPerCheck; ++i) {
      BaseUpload next = NewUpload();
      ASSERT_TRUE(next.Upload(*files_).ok() && next.Record({}).ok());
      replaced += next.progress().replaced_files;
    }
    EXPECT_EQ(replaced, 1u);
    for (std::uint64_t i = 0; i <= BaseUpload::kBasesPerCheck; ++i) {
      if (i == 1) upload.RequireCompleteBase();
      MakeBase(upload);
      EXPECT_EQ(upload.progress().reused_bytes, i == 1 ? 0 : table.size);
    }
  });
}

// Two replicas that start from one snapshot number their tables alike.
TEST_F(BaseUploadTest, AnotherReplicasTableOfTheSameNameAndSizeIsNotReused) {
  Simulate([&] {
    ASSERT_TRUE(db_->Checkpoint("/one").ok() && disk_.CreateDirectory("/other").ok());
    const auto names = disk_.List("/one");
    for (const std::string& name : *names)
      ASSERT_TRUE(disk_.WriteFileSynced("/other/" + name, disk_.Contents("/one/" + name)).ok());
    std::set<std::pair<std::string, std::uint64_t>> tables;
    for (const char* const replica : {"/one", "/other"}) {
      Open(replica);
      Grow();
      BaseUpload upload = NewUpload();
      const BaseFile table = MakeBase(upload).files.front();
      tables.emplace(table.name, table.size);
    }
    EXPECT_THAT(tables, testing::SizeIs(1));
  });
}

TEST_F(BaseUploadTest, DamagedTableNeverBecomesABase) {
  Simulate([&] {
    Grow();
    const std::string table = ReadCheckpointSummary(*files_)->tables.begin()->first;
    std::string bytes = disk_.Contents(folder_ + "/" + table);
    bytes[bytes.size() / 2] ^= 1;
    disk_.SetContents(folder_ + "/" + table, bytes);
    EXPECT_THAT(NewUpload().Upload(*files_).ToString(), HasSubstr(table + " is damaged"));
    EXPECT_TRUE(bucket_.Names().empty());
  });
}

TEST_F(BaseUploadTest, DamageInAnyPieceOfALargeTableIsFound) {
  Simulate([&] {
    Grow(kPieceBytes + 1000);
    const auto tables = ReadCheckpointSummary(*files_)->tables;
    const auto is_large = [](const auto& table) { return table.second.size > kPieceBytes; };
    const auto large = std::find_if(tables.begin(), tables.end(), is_large);
    ASSERT_TRUE(large != tables.end());
    const std::string path = folder_ + "/" + large->first;
    const std::string intact = disk_.Contents(path);
    for (std::size_t piece = 0; piece * kPieceBytes < intact.size(); ++piece) {
      std::string bytes = intact;
      bytes[piece * kPieceBytes] ^= 1;
      disk_.SetContents(path, bytes);
      EXPECT_THAT(NewUpload().Upload(*files_).ToString(), HasSubstr(large->first + " is damaged"))
          << "piece " << piece;
    }
    disk_.SetContents(path, intact);
  });
}

TEST_F(BaseUploadTest, NextAttemptReusesItsTablesUnlessAnotherWriterHasMadeABase) {
  Simulate([&] {
    Grow();
    BaseUpload upload = NewUpload();
    ASSERT_TRUE(upload.Upload(*files_).ok());
    Grow();
    ASSERT_TRUE(upload.Upload(*files_).ok());
    EXPECT_GT(upload.progress().reused_bytes, 0u);

    BaseUpload rival = NewUpload();
    const BaseRecord winner = MakeBase(rival);
    EXPECT_EQ(upload.Record({}).error().code(), Code::kConflict);
    EXPECT_EQ(MakeBase(upload).files.front(), winner.files.front());
  });
}

TEST_F(BaseUploadTest, FullStoreLosesOnlyThePiecesThatNoRecordCanList) {
  Simulate([&] {
    Grow();
    BaseUpload upload = NewUpload();
    MakeBase(upload);
    Grow();
    ASSERT_TRUE(NewUpload().Upload(*files_).ok());
    const auto before = bucket_.Objects();
    ASSERT_TRUE(upload.Upload(*files_).ok());
    bucket_.SetOutage(StoreOutage::kFull);
    EXPECT_THAT(upload.Upload(*files_).ToString(), HasSubstr("is full"));
    EXPECT_TRUE(bucket_.Objects() == before);
    bucket_.SetOutage(StoreOutage::kNone);
    EXPECT_EQ(MakeBase(upload).number, 2u);
  });
}

TEST_F(BaseUploadTest, FailedAttemptsKeepOnlyTheTablesThatTheNextOneReuses) {
  Simulate([&] {
    Grow();
    BaseUpload upload = NewUpload();
    store_.AfterRequest([](const StoreRequest& request) -> Status {
      if (request.op != StoreOp::kCreate || request.name.find("MANIFEST") == std::string::npos)
        return OkStatus();
      return Error(Code::kIoError, "the reply was lost");
    });
    for (int attempt = 0; attempt < 3; ++attempt) {
      EXPECT_FALSE(upload.Upload(*files_).ok());
      EXPECT_THAT(bucket_.Names(), testing::ElementsAre(HasSubstr(".sst")));
    }
    store_.AfterRequest({});
    MakeBase(upload);
    EXPECT_GT(upload.progress().reused_bytes, 0u);
  });
}

TEST_F(BaseUploadTest, RecordSucceedsAfterALostReply) {
  Simulate([&] {
    Grow();
    BaseUpload upload = NewUpload();
    ASSERT_TRUE(upload.Upload(*files_).ok());
    store_.AfterRequest([](const StoreRequest& request) -> Status {
      if (request.op != StoreOp::kCreate) return OkStatus();
      return Error(Code::kIoError, "the reply was lost");
    });
    EXPECT_FALSE(upload.Record({}).ok());
    EXPECT_TRUE(upload.Record({}).ok());
    EXPECT_EQ(bucket_.Names(BasesFolder(kUploaded)).size(), 1u);
  });
}

}  // namespace
}  // namespace beachdb::archive::base_upload_test
