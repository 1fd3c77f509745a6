// Copies chosen records of a remote base into a scratch database. It hides the latency of the store
// by reading on several threads, and it scans where single lookups would read most blocks anyway.
//
// Thread safety: only one thread may use the class. The arguments must outlive it.
// Limits: it holds one RequestWindow of keys, and each thread holds one value.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "archive/restore/request_window.h"
#include "history/reading.h"
#include "history/remote_base.h"
#include "service/keyspace.h"
#include "types/records.h"

namespace beachdb::history {

class BaseCopy {
 public:
  // It must be thread-safe.
  using KeyTest = std::function<bool(std::string_view key)>;

  // With kSkip, the copies of plain strings are empty.
  BaseCopy(Reading& reading, const RemoteBase& base, Db& target, types::ScanValues values)
      : reading_(reading),
        base_(base.db()),
        target_(target),
        values_(values),
        window_(*reading.source().network) {}
  ~BaseCopy() { stops_ = true; }
  BaseCopy(const BaseCopy&) = delete;
  BaseCopy& operator=(const BaseCopy&) = delete;

  // REQUIRES: the keys are added in ascending order.
  Status AddKey(std::string_view key);
  // Adds the records of a range that `is_wanted` accepts.
  Status AddRange(const service::KeyRange& range, const KeyTest& is_wanted);
  // Waits until all records are in the target.
  Status Finish();

 private:
  Status StartKeys();
  Status Start(std::size_t bytes, std::function<Status()> task);
  Status AwaitOne();
  // These three functions run on the window's threads.
  Status LookUp(std::span<const std::string> keys) const;
  Status Scan(const service::KeyRange& range, const KeyTest& is_wanted);
  types::Record Reduced(types::Record record) const;

  Reading& reading_;
  const Db& base_;
  Db& target_;
  const types::ScanValues values_;
  std::vector<std::string> keys_;
  std::size_t key_bytes_ = 0;
  std::atomic<bool> stops_ = false;
  archive::RequestWindow window_;  // It is last, because its destructor waits for the threads.
};

}  // namespace beachdb::history
