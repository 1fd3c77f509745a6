// Defines the instruction-count benchmarks for complete database operations. They use real files
// and a single thread. All background work runs before counting begins (SimWorld with kInline).
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "beachdb/db.h"
#include "bench/instructions/path.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "sim/sim_world.h"

namespace beachdb::instructions {
namespace {

constexpr std::uint64_t kKeys = 60'000;
constexpr std::size_t kSmallBuffer = 256u << 10;  // holds about 1,500 records
constexpr std::size_t kLargeBuffer = 32u << 20;   // holds all records
constexpr std::size_t kInMemTable = 500;
constexpr int kBottom = 6;  // the deepest level
constexpr WriteOptions kBuffered{.durability = Durability::kBuffered};

std::string ValueOf(const fixed::Key& key) {
  std::string value(kValueBytes, 'v');
  value.replace(0, fixed::kKeyBytes, key.view());
  return value;
}
bool IsValueOf(std::string_view value, std::string_view key) {
  return value.size() == kValueBytes && value.starts_with(key);
}

struct Database {
  Database(const std::string& directory, std::size_t write_buffer)
      : world(PosixFileSystem(), 1, SimWorld::Threads::kInline) {
    Options options;
    options.write_buffer = write_buffer;
    options.table_size = 256u << 10;
    options.compression = Compression::kNone;
    options.bottom_compression = Compression::kNone;
    options.environment = &world;
    auto opened = Db::Open(JoinPath(directory, "db"), options);
    CHECK(opened.ok());
    db.emplace(*std::move(opened));
  }

  void Put(const fixed::Key& key) {
    CHECK(db->Put(key.view(), ValueOf(key), kBuffered).ok());
    // Run background tasks often, so that the tree develops as it would with real background
    // threads.
    if (++puts % 256 == 0) world.RunTasks();
  }

  std::uint64_t TablesIn(int level) const {
    for (const LevelStats& stats : db->GetStats().levels) {
      if (stats.level == level) return stats.files;
    }
    return 0;
  }

  SimWorld world;
  std::optional<Db> db;
  std::uint64_t puts = 0;
  std::vector<fixed::Key> targets;
  std::vector<std::string_view> views;  // views of `targets`
  std::optional<Iterator> iterator;
  std::uint64_t operations = 0;
};

// Returns a database in a typical state. Every key was written in random order, and many were
// overwritten. It has two level 0 runs, two deeper levels and a partly filled memtable. All blocks
// are cached.
std::shared_ptr<Database> Settled(const Job& job) {
  auto state = std::make_shared<Database>(job.directory, kSmallBuffer);
  state->operations = job.operations;
  const fixed::KeySpace keys = Keys(kKeys);
  // The stride is coprime to the key count, so this visits every key once.
  for (std::uint64_t i = 0; i < kKeys; ++i) state->Put(keys.At(i * 7919 % kKeys));
  std::size_t again = 0;
  const std::vector<fixed::Key> drawn = Draw(keys, kKeys);
  while (again < kKeys / 4) state->Put(drawn[again++]);
  // Stop directly after the flush that writes the second run. The memtable is then almost empty, so
  // the following puts cannot fill it and add a third run.
  for (bool flushed_second = false; !flushed_second;) {
    CHECK(again + kInMemTable < drawn.size());
    const std::uint64_t before = state->TablesIn(0);
    state->Put(drawn[again++]);
    state->world.RunTasks();
    flushed_second = before == 1 && state->TablesIn(0) == 2;
  }
  for (std::size_t i = 0; i < kInMemTable; ++i) state->Put(drawn[again + i]);
  CHECK(state->TablesIn(0) == 2 && state->TablesIn(kBottom - 1) > 0 &&
        state->TablesIn(kBottom) > 1);
  Iterator it = state->db->NewIterator();
  std::uint64_t count = 0;
  for (it.SeekToFirst(); it.Valid(); it.Next()) ++count;
  CHECK(it.status().ok() && count == kKeys);
  // Also warm up the structures that only point lookups use.
  for (std::uint64_t i = 0; i < kKeys; ++i) {
    const auto got = state->db->GetPinned(keys.At(i).view());
    CHECK(got.ok() && got->has_value());
  }
  return state;
}

Loop Put(const Job& job) {
  auto state = std::make_shared<Database>(job.directory, kLargeBuffer);
  const fixed::KeySpace keys = Keys(job.operations + kKeys);
  for (std::uint64_t i = 0; i < kKeys; ++i) state->Put(keys.At(i * 7919 % keys.count()));
  for (std::uint64_t i = kKeys; i < keys.count(); ++i) {
    state->targets.push_back(keys.At(i * 7919 % keys.count()));
  }
  return Owning(state, [](Database& s) {
    const std::string value(kValueBytes, 'v');
    std::uint64_t right = 0;
    for (const fixed::Key& key : s.targets) {
      right += s.db->Put(key.view(), value, kBuffered).ok() ? 1 : 0;
    }
    return right;
  });
}

std::uint64_t CountHits(Database& database) {
  std::uint64_t right = 0;
  for (const fixed::Key& key : database.targets) {
    const auto got = database.db->GetPinned(key.view());
    right += got.ok() && got->has_value() && IsValueOf((*got)->view(), key.view()) ? 1 : 0;
  }
  return right;
}

Loop GetHit(const Job& job) {
  auto state = Settled(job);
  state->targets = Draw(Keys(kKeys), job.operations);
  return Owning(state, CountHits);
}

Loop GetMiss(const Job& job) {
  auto state = Settled(job);
  const fixed::KeySpace keys = Keys(kKeys);
  Random random(1);
  for (std::uint64_t i = 0; i < job.operations; ++i) {
    state->targets.push_back(keys.Absent(random.Uniform(kKeys)));
  }
  return Owning(state, [](Database& s) {
    std::uint64_t right = 0;
    for (const fixed::Key& key : s.targets) {
      const auto got = s.db->GetPinned(key.view());
      right += got.ok() && !got->has_value() ? 1 : 0;
    }
    return right;
  });
}

// Measures gets in the state that a concurrent writer creates: a partly filled memtable and a full
// one that waits for its flush. The keys are uniformly distributed, so most are found in tables.
Loop GetBesideWrites(const Job& job) {
  auto state = Settled(job);
  const std::vector<fixed::Key> fresh = Draw(Keys(kKeys), kKeys);
  std::size_t next = 0;
  const auto put = [&] {
    CHECK(state->db->Put(fresh[next].view(), ValueOf(fresh[next]), kBuffered).ok());
    ++next;
  };
  while (state->db->GetStats().memtables_waiting == 0) put();
  for (std::size_t i = 0; i < kInMemTable; ++i) put();
  CHECK(state->db->GetStats().memtables_waiting == 1);
  state->targets = Draw(Keys(kKeys), job.operations);
  return Owning(state, CountHits);
}

constexpr std::uint64_t kTogether = 16;

Loop MultiGet16(const Job& job) {
  auto state = Settled(job);
  state->targets = Draw(Keys(kKeys), job.operations * kTogether);
  for (const fixed::Key& key : state->targets) state->views.push_back(key.view());
  return Owning(state, [](Database& s) {
    std::uint64_t right = 0;
    for (std::uint64_t i = 0; i < s.operations; ++i) {
      const auto keys = std::span(s.views).subspan(i * kTogether, kTogether);
      const auto got = s.db->MultiGet(keys);
      bool all = got.ok();
      for (std::uint64_t k = 0; all && k < kTogether; ++k) {
        all = (*got)[k].has_value() && IsValueOf(*(*got)[k], keys[k]);
      }
      right += all ? 1 : 0;
    }
    return right;
  });
}

enum class Way : std::uint8_t { kNext, kPrev };

// Measures single iterator steps, starting from the first or the last key.
template <Way kWay>
Loop Steps(const Job& job) {
  CHECK(job.operations < kKeys);
  auto state = Settled(job);
  state->iterator.emplace(state->db->NewIterator());
  if (kWay == Way::kNext) {
    state->iterator->SeekToFirst();
  } else {
    state->iterator->SeekToLast();
  }
  return Owning(state, [](Database& s) {
    Iterator& it = *s.iterator;
    std::uint64_t right = 0;
    for (std::uint64_t i = 0; i < s.operations; ++i) {
      if (kWay == Way::kNext) {
        it.Next();
      } else {
        it.Prev();
      }
      right += it.Valid() && IsValueOf(it.value(), it.key()) ? 1 : 0;
    }
    return right;
  });
}

// Returns a database with almost all data in the deepest level, one small level 0 run and a partly
// filled memtable.
std::shared_ptr<Database> MostlyDeep(const Job& job) {
  auto state = Settled(job);
  CHECK(state->db->CompactRange().ok());
  const std::vector<fixed::Key> drawn = Draw(Keys(kKeys), 2 * kInMemTable);
  for (std::size_t i = 0; i < kInMemTable; ++i) state->Put(drawn[i]);
  CHECK(state->db->Flush().ok() && state->TablesIn(0) == 1);
  for (std::size_t i = kInMemTable; i < drawn.size(); ++i) state->Put(drawn[i]);
  Iterator it = state->db->NewIterator();
  for (it.SeekToFirst(); it.Valid(); it.Next()) {
  }
  CHECK(it.status().ok());
  return state;
}

// Measures short scans like those of the workloads seek+10 and YCSB E. Each creates an iterator,
// seeks, and reads `kRecords` records.
template <int kRecords>
Loop Walks(std::shared_ptr<Database> state, const Job& job) {
  const fixed::KeySpace keys = Keys(kKeys);
  Random random(1);
  for (std::uint64_t i = 0; i < job.operations; ++i) {
    state->targets.push_back(keys.At(random.Uniform(kKeys - kRecords)));
  }
  return Owning(std::move(state), [](Database& s) {
    std::uint64_t right = 0;
    for (const fixed::Key& key : s.targets) {
      Iterator it = s.db->NewIterator();
      it.Seek(key.view());
      int records = 0;
      for (; records < kRecords && it.Valid() && IsValueOf(it.value(), it.key()); ++records) {
        if (records + 1 < kRecords) it.Next();
      }
      right += records == kRecords ? 1 : 0;
    }
    return right;
  });
}

Loop SeekTen(const Job& job) { return Walks<10>(Settled(job), job); }
Loop SeekFifty(const Job& job) { return Walks<50>(MostlyDeep(job), job); }

constexpr Path kPaths[] = {
    {"db-put", "one buffered put of a new key", 20'000, Put},
    {"db-get-hit", "one key that is there, cached", 20'000, GetHit},
    {"db-get-beside-writes", "the same under a memtable that waits for its flush", 20'000,
     GetBesideWrites},
    {"db-get-miss", "one key that is not there", 20'000, GetMiss},
    {"db-multiget-16", "16 keys that are there, cached, in one call", 2'000, MultiGet16},
    {"db-next", "one step of a scan", 50'000, Steps<Way::kNext>},
    {"db-prev", "one step of a scan backwards", 50'000, Steps<Way::kPrev>},
    {"db-seek-10", "a new iterator, a seek, ten records", 2'000, SeekTen},
    {"db-seek-50", "the same with fifty, most of them in one run", 2'000, SeekFifty},
};

}  // namespace

std::span<const Path> DatabasePaths() { return kPaths; }

}  // namespace beachdb::instructions
