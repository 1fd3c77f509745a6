#include "snapshots/transfer.h"

#include <string>

#include <gtest/gtest.h>

#include "base/coding.h"
#include "base/hash.h"
#include "server_base/codec.h"
#include "snapshots/transfer_test_util.h"

namespace beachdb::cluster {
namespace {

constexpr std::uint64_t kTwoTables = 2 * TransferRig::kTableBytes;
constexpr const char* kCheckpointPath = "/a/snapshot-send-0000000000000002";

void RunTransfer(const std::function<void(TransferRig&)>& test, std::uint64_t seed = 1) {
  SimDisk disk;
  TransferRig::Run(seed, disk, test);
}

Tamper BreakAfter(std::uint64_t messages) {
  return [messages](std::string&) mutable { return messages-- > 0; };
}

testing::AssertionResult FailsWith(const Result<FetchedSnapshot>& result, std::string_view text) {
  if (result.ok()) return testing::AssertionFailure() << "the fetch succeeded";
  const std::string& message = result.error().message();
  return testing::AssertionResult(message.find(text) != std::string::npos) << message;
}

TEST(TransferTest, CopiesTheDatabaseWithinTheRateLimitAndThenReleasesEverything) {
  RunTransfer([](TransferRig& rig) {
    const std::uint64_t start = rig.world.clock().MonotonicNanos();
    EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(3), 3));
    const std::uint64_t nanos = rig.world.clock().MonotonicNanos() - start;
    EXPECT_GE(nanos, kTwoTables * 1'000'000'000 / TransferRig::kRate);
    rig.PassSeconds(1);
    EXPECT_EQ(rig.sender.completed(), 1u);
    EXPECT_FALSE(*rig.world.file_system().Exists(kCheckpointPath));
    EXPECT_EQ(rig.sender.OldestIndex(), 3u) << "the log is kept during the installation";
    EXPECT_EQ(rig.source.Current().use_count(), 2);
    rig.PassSeconds(5);
    EXPECT_EQ(rig.sender.OldestIndex(), std::nullopt);
  });
}

TEST(TransferTest, CarriesValueTables) {
  RunTransfer([](TransferRig& rig) {
    const std::string large(1100u << 10, 'v');  // more than a flush leaves in the tree
    ASSERT_TRUE(rig.source.Current()->Put("large", large, {.applied_index = 4}).ok());
    const Result<FetchedSnapshot> fetched = rig.Fetch(4);
    ASSERT_TRUE(fetched.ok()) << fetched.error().message();
    const Result<Db> db = Db::OpenReadOnly("/b/" + fetched->folder, MemberOptions(rig.target));
    ASSERT_TRUE(db.ok()) << db.error().message();
    EXPECT_EQ(db->GetValueStats().live_bytes, large.size());
    const auto value = db->Get("large");
    EXPECT_TRUE(value.ok() && *value == large);
  });
}

TEST(TransferTest, ResumesAfterInterruptionsAtRandomPoints) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    const auto test = [seed](TransferRig& rig) {
      Random random(seed);
      Result<FetchedSnapshot> fetched = rig.Fetch(3, BreakAfter(2 + random.Uniform(6)));
      EXPECT_FALSE(fetched.ok());
      for (int attempt = 0; attempt < 100 && !fetched.ok(); ++attempt) {
        if (random.OneIn(3)) rig.RestartFetcher();
        fetched = rig.Fetch(3, BreakAfter(random.Uniform(20)));
      }
      EXPECT_TRUE(IsSnapshotAt(rig, fetched, 3));
      EXPECT_LT(rig.bytes_sent, kTwoTables * 3 / 2);
    };
    RunTransfer(test, seed);
  }
}

TEST(TransferTest, AnInterruptedCheckpointIsKeptForThirtySeconds) {
  RunTransfer([](TransferRig& rig) {
    EXPECT_FALSE(rig.Fetch(3, BreakAfter(9)).ok());
    rig.AddTable();
    rig.PassSeconds(29);
    EXPECT_EQ(rig.sender.OldestIndex(), 3u);
    rig.PassSeconds(2);
    EXPECT_EQ(rig.sender.OldestIndex(), std::nullopt);
    EXPECT_FALSE(*rig.world.file_system().Exists(kCheckpointPath));
    EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(3), 4));
  });
}

TEST(TransferTest, AKeptCheckpointIsUsedOnlyIfItIsRecentEnough) {
  for (const std::uint64_t index_min : {3u, 4u}) {
    RunTransfer([index_min](TransferRig& rig) {
      EXPECT_FALSE(rig.Fetch(3, BreakAfter(9)).ok());
      rig.AddTable();
      EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(index_min), index_min));
    });
  }
}

TEST(TransferTest, TheSenderWaitsALimitedTimeForTheRequestedIndex) {
  RunTransfer([](TransferRig& rig) {
    EXPECT_TRUE(FailsWith(rig.Fetch(4), "has not applied entry 4"));
    rig.StartFetch(4);
    rig.PassSeconds(1);
    rig.AddTable();
    EXPECT_TRUE(IsSnapshotAt(rig, rig.AwaitResult(), 4));
  });
}

TEST(TransferTest, ADamagedPieceIsDetectedByItsChecksumOrElseByTheVerification) {
  for (const bool matching_checksum : {false, true}) {
    RunTransfer([matching_checksum](TransferRig& rig) {
      const Tamper damage = [matching_checksum](std::string& message) {
        if (message.size() < 8000) return true;
        message[4000] ^= 1;
        if (matching_checksum) StoreFixed64(&message[1], Hash64(message.substr(kPieceHeaderBytes)));
        return true;
      };
      EXPECT_TRUE(FailsWith(rig.Fetch(3, damage),
                            matching_checksum ? "verifying the snapshot" : "a damaged piece"));
      EXPECT_EQ(rig.sender.completed(), 0u);
      EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(3), 3));
    });
  }
}

TEST(TransferTest, OnlyTheFilesOfACheckpointAreAccepted) {
  RunTransfer([](TransferRig& rig) {
    for (const char* name : {"../NODE", "../000001.sst", "ENGINE", "LOCK", "000001.wal", ""}) {
      const Tamper rename = [name](std::string& message) {
        message = message.substr(0, 1) + Encode(SnapshotListing{1, kPieceBytesMin, {{name, 1}}});
        return true;
      };
      EXPECT_TRUE(FailsWith(rig.Fetch(3, rename), "unexpected file name")) << name;
    }
    EXPECT_TRUE(rig.target.files().List("/b")->empty());
  });
}

TEST(TransferTest, ASnapshotOfAnotherClusterIsRefused) {
  RunTransfer([](TransferRig& rig) {
    ++rig.cluster;
    EXPECT_TRUE(FailsWith(rig.Fetch(3), "want cluster " + IdText(rig.cluster)));
    EXPECT_TRUE(rig.target.files().List("/b")->empty());
  });
}

TEST(TransferTest, AFullDiskIsReportedAndTheFetchContinuesOnceThereIsSpace) {
  RunTransfer([](TransferRig& rig) {
    FaultFileSystem& files = rig.target.files();
    files.LimitSpace(kTwoTables / 2);
    EXPECT_TRUE(FailsWith(rig.Fetch(3), "of disk space, but only"));
    EXPECT_EQ(files.Count(FileOp::kWrite), 0u);
    files.Heal();
    files.Inject({.ops = {FileOp::kWrite}, .skip = 3, .code = Code::kNoSpace, .partial_bytes = 99});
    EXPECT_EQ(rig.Fetch(3).error().code(), Code::kNoSpace);
    files.Heal();
    EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(3), 3));
  });
}

TEST(TransferTest, AbandonRemovesTheFilesAndGivesNoResult) {
  RunTransfer([](TransferRig& rig) {
    rig.StartFetch(3);
    rig.world.scheduler().WaitUntil("some pieces", [&] { return rig.bytes_sent > 20'000; });
    EXPECT_TRUE(rig.fetcher->progress().active);
    EXPECT_GT(rig.fetcher->progress().bytes, kTwoTables);
    rig.fetcher->Abandon();
    EXPECT_FALSE(rig.fetcher->progress().active);
    rig.PassSeconds(1);
    EXPECT_FALSE(rig.finished);
    EXPECT_TRUE(rig.target.files().List("/b")->empty());
    EXPECT_TRUE(IsSnapshotAt(rig, rig.Fetch(3), 3));
  });
}

}  // namespace
}  // namespace beachdb::cluster
