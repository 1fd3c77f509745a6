// Runs any workload with its reads on a read-only handle of BeachDB, and its writes on the writer's
// handle. A read first refreshes its handle if the writer may have changed the database.
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "bench/engine/stores/store.h"

namespace beachdb::bench {
namespace {

// Refreshes a read-only handle only when that is needed. The class is thread-safe.
class Refresher {
 public:
  explicit Refresher(Store& reader) : reader_(reader) {}

  // Records that the database has changed, and returns `result`.
  template <typename T>
  T AfterChange(T result) {
    changes_.fetch_add(1);
    return result;
  }
  Status CatchUp() {
    const std::uint64_t changes = changes_.load();
    if (changes <= seen_.load()) return {};
    RETURN_IF_ERROR(reader_.Refresh());
    seen_.store(changes);
    return {};
  }

 private:
  Store& reader_;
  std::atomic<std::uint64_t> changes_{0};
  std::atomic<std::uint64_t> seen_{0};  // a count of changes that the reader has seen
};

class SplitSession final : public Session {
 public:
  SplitSession(Store& writer, Store& reader, Refresher& refresher)
      : writes_(writer.NewSession()), reads_(reader.NewSession()), refresher_(refresher) {}

  Status Put(std::string_view key, std::string_view value) override {
    return refresher_.AfterChange(writes_->Put(key, value));
  }
  Status PutBatch(std::span<const Record> records) override {
    return refresher_.AfterChange(writes_->PutBatch(records));
  }
  Status PutEach(std::span<const Record> records) override {
    return refresher_.AfterChange(writes_->PutEach(records));
  }
  Status Delete(std::string_view key) override {
    return refresher_.AfterChange(writes_->Delete(key));
  }
  Status DeleteRange(std::string_view from, std::string_view to) override {
    return refresher_.AfterChange(writes_->DeleteRange(from, to));
  }

  Result<bool> Get(std::string_view key, RecordChecker& checker) override {
    RETURN_IF_ERROR(refresher_.CatchUp());
    return reads_->Get(key, checker);
  }
  Result<std::size_t> MultiGet(std::span<const std::string_view> keys,
                               RecordChecker& checker) override {
    RETURN_IF_ERROR(refresher_.CatchUp());
    return reads_->MultiGet(keys, checker);
  }
  Status Walk(std::string_view start, std::uint64_t limit, Direction direction,
              RecordChecker& checker) override {
    RETURN_IF_ERROR(refresher_.CatchUp());
    return reads_->Walk(start, limit, direction, checker);
  }

 private:
  const std::unique_ptr<Session> writes_;
  const std::unique_ptr<Session> reads_;
  Refresher& refresher_;
};

class SplitStore final : public Store {
 public:
  SplitStore(std::unique_ptr<Store> writer, std::unique_ptr<Store> reader)
      : writer_(std::move(writer)), reader_(std::move(reader)), refresher_(*reader_) {}

  std::unique_ptr<Session> NewSession() override {
    return std::make_unique<SplitSession>(*writer_, *reader_, refresher_);
  }
  // The caller is waiting for compactions, whose results the next read must use.
  bool Busy() override { return refresher_.AfterChange(writer_->Busy()); }
  std::optional<double> WriteAmplification() override { return writer_->WriteAmplification(); }
  Status Sync() override { return writer_->Sync(); }
  Status LoadSorted(std::uint64_t count, const SortedRecords& record) override {
    return refresher_.AfterChange(writer_->LoadSorted(count, record));
  }
  Status Compact() override { return refresher_.AfterChange(writer_->Compact()); }
  Status Close() override {
    RETURN_IF_ERROR(reader_->Close());
    return writer_->Close();
  }

 private:
  const std::unique_ptr<Store> writer_;
  const std::unique_ptr<Store> reader_;
  Refresher refresher_;
};

Result<std::unique_ptr<Store>> OpenSplit(const std::string& directory, const StoreConfig& config) {
  ASSIGN_OR_RETURN(std::unique_ptr<Store> writer, BeachDbEngine()->open(directory, config));
  ASSIGN_OR_RETURN(std::unique_ptr<Store> reader, writer->OpenReader(directory));
  return std::unique_ptr<Store>(std::make_unique<SplitStore>(std::move(writer), std::move(reader)));
}

}  // namespace

std::optional<Engine> BeachDbReaderEngine() {
  std::optional<Engine> engine = BeachDbEngine();
  engine->name = "beachdb-reader";
  engine->open = OpenSplit;
  engine->has_features = false;
  return engine;
}

}  // namespace beachdb::bench
