#include "tests/support/feed_story.h"

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/try.h"
#include "beachdb/db.h"
#include "sim/power_cut.h"
#include "sim/sim_disk.h"
#include "sim/sim_world.h"
#include "tests/support/cut_enumeration.h"

namespace beachdb {
namespace {

// Batch i writes one key, so its seqno is i. The value tells the histories apart.
class FeedStory {
 public:
  Status Record(SimDisk& disk) {
    SimWorld world(disk, 1, SimWorld::Threads::kInline);
    for (int opening = 0; opening < 2; ++opening) {
      ASSIGN_OR_RETURN(Db db, Open(world));
      if (opening == 0) {
        RETURN_IF_ERROR(db.SetChangeRetention(1u << 20));
        ASSIGN_OR_RETURN(const ChangePosition start, db.LatestChangePosition());
        delivered_.push_back({disk.Mark(), start});
      }
      RETURN_IF_ERROR(WriteAndRead(db, disk));
      // No sync covers this write, so only the flush can make it durable in the retained file.
      RETURN_IF_ERROR(Write(db));
      RETURN_IF_ERROR(db.Flush());
      if (opening == 1) {
        lowered_at_ = disk.Mark();
        RETURN_IF_ERROR(db.SetChangeRetention(100u << 10));
      }
      RETURN_IF_ERROR(db.Close());
    }
    return OkStatus();
  }

  // Recovers `disk`, which a cut at `event` has left, and checks the feed.
  Status Check(SimDisk& disk, std::uint64_t event, std::uint64_t seed) const {
    SimWorld world(disk, seed, SimWorld::Threads::kInline);
    ASSIGN_OR_RETURN(Db db, Open(world));
    if (event <= delivered_.front().at) return OkStatus();
    const std::uint64_t survived = db.GetSnapshot().seqno();
    RETURN_IF_ERROR(db.Put("other", "data"));  // This write may reuse the seqno of a lost batch.
    for (const Delivery& delivery : delivered_) {
      Result<ChangeFeed> feed = db.NewChangeFeed(delivery.position);
      const std::uint64_t seqno = delivery.position.seqno;
      if (seqno > survived) {
        if (delivery.at < event) return Violation("a delivered batch was lost", seqno);
        if (feed.ok()) return Violation("a position was reused", seqno);
      } else if (event <= lowered_at_ || seqno >= db.GetChangeFeedStats().oldest_seqno) {
        if (!feed.ok()) return feed.error();
        RETURN_IF_ERROR(ReadToEnd(*feed, survived));
      }
    }
    return OkStatus();
  }

  static Result<Db> Open(SimWorld& world) {
    Options options;
    options.memory_budget = 4u << 20;
    options.write_buffer = 64u << 10;
    options.log = [](LogLevel, std::string_view) {};
    options.environment = &world;
    return Db::Open("/db", options);
  }

 private:
  struct Delivery {
    std::uint64_t at;  // the index in the journal
    ChangePosition position;
  };

  static Error Violation(const std::string& what, std::uint64_t seqno) {
    return {Code::kCorruption, what + " at seqno " + std::to_string(seqno)};
  }

  Status Write(Db& db) {
    return db.Put(std::to_string(++written_), "value", {.durability = Durability::kBuffered});
  }

  Status WriteAndRead(Db& db, SimDisk& disk) {
    RETURN_IF_ERROR(Write(db));
    RETURN_IF_ERROR(Write(db));
    ASSIGN_OR_RETURN(ChangeFeed feed, db.NewChangeFeed(delivered_.back().position));
    while (feed.position().seqno < written_) {
      ASSIGN_OR_RETURN(const bool found, feed.Next());
      if (!found) return Violation("the feed ends", feed.position().seqno);
      delivered_.push_back({disk.Mark(), feed.position()});
    }
    return OkStatus();
  }

  static Status ReadToEnd(ChangeFeed& feed, std::uint64_t survived) {
    for (std::uint64_t i = feed.position().seqno + 1; i <= survived + 1; ++i) {
      ASSIGN_OR_RETURN(const bool found, feed.Next());
      const std::string want = i <= survived ? std::to_string(i) : "other";
      if (!found || feed.changes()[0].key != want) return Violation("the feed differs", i);
    }
    return OkStatus();
  }

  std::vector<Delivery> delivered_;
  std::uint64_t written_ = 0;
  std::uint64_t lowered_at_ = 0;  // when the limit was lowered, as an index in the journal
};

// Opens `image`, and cuts the power again at every event of that recovery.
Status CutFeedRecovery(const FeedStory& story, const DiskImage& image, std::uint64_t event) {
  SimDisk disk(image);
  {
    SimWorld world(disk, 3, SimWorld::Threads::kInline);
    ASSIGN_OR_RETURN(Db db, FeedStory::Open(world));
    RETURN_IF_ERROR(db.Close());
  }
  const DiskJournal journal = disk.TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t second = 0; second <= journal.events.size(); ++second) {
    history.AdvanceTo(second);
    SimDisk after(history.Cut(kCutPolicies[(event + second) % kCutPolicies.size()], second));
    RETURN_IF_ERROR(
        story.Check(after, event, 4).WithContext("second cut at " + std::to_string(second) + ": "));
  }
  return OkStatus();
}

}  // namespace

std::string CutAroundChangeFeed(FeedCuts cuts) {
  FeedStory story;
  SimDisk disk;
  if (const Status recorded = story.Record(disk); !recorded.ok()) return recorded.ToString();
  const DiskJournal journal = disk.TakeJournal();
  DiskHistory history(journal);
  for (std::uint64_t event = 0; event <= journal.events.size(); ++event) {
    history.AdvanceTo(event);
    for (std::size_t i = 0; i < kCutPolicies.size(); ++i) {
      const bool chosen = i == 0 || i == 1 + event % (kCutPolicies.size() - 1);
      if (!chosen && cuts == FeedCuts::kQuick) continue;
      const DiskImage image = history.Cut(kCutPolicies[i], 7 + event);
      SimDisk after(image);
      Status checked = story.Check(after, event, 2);
      // After a crash of the process, recovery finds the most data that is not durable yet.
      if (checked.ok() && cuts == FeedCuts::kThorough && kCutPolicies[i].data == DataFate::kKept &&
          kCutPolicies[i].names == NameFate::kKept) {
        checked = CutFeedRecovery(story, image, event);
      }
      if (!checked.ok()) {
        return "cut at " + std::to_string(event) + ", " + kCutPolicies[i].ToString() + ": " +
               checked.ToString();
      }
    }
  }
  return "";
}

}  // namespace beachdb
