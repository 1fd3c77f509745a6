// Scans a range of keys on a server, and reads the collections in it from the same snapshot. It
// takes the place of ClientScan, which knows only strings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/client.h"
#include "rdb_keys/open_jobs.h"
#include "types/collection.h"
#include "types/records.h"

namespace beachdb::rdb_keys {

// A connection to one logical database of a server. Its functions work like those of Client.
class ScanConnection {
 public:
  virtual ~ScanConnection() = default;
  // Sends a read, and may repeat it on a new connection.
  virtual Answer Call(const Client::Words& words) = 0;
  // Sends the requests once, and returns one answer for each.
  virtual std::vector<Answer> Pipeline(std::span<const Client::Words> requests) = 0;
};

// As types::Records, the scan reads the body of its current record, and only forwards. These reads
// return kConflict if the collection has expired since the scan reached it.
class RemoteScan final : public types::Records {
 public:
  enum class Jobs : std::uint8_t { kIgnore, kList };

  // The connection must outlive the scan. With Jobs::kList, the scan fails with kNotSupported if
  // the server has open receipts, but is too old to list them.
  RemoteScan(ScanConnection& connection, const ClientScanOptions& options,
             Jobs jobs = Jobs::kIgnore);
  ~RemoteScan() override;
  RemoteScan(const RemoteScan&) = delete;
  RemoteScan& operator=(const RemoteScan&) = delete;

  struct Item {
    std::string key;
    std::string value;
    std::uint64_t expires_at_ms = 0;
    bool is_metadata = false;
  };

  // These functions work like those of Iterator.
  bool Valid() const { return at_ < page_.size(); }
  void Next();
  const Item& item() const { return page_[at_]; }
  types::Record record() const {
    return {item().key, item().value, item().expires_at_ms, item().is_metadata};
  }
  Status status() const { return status_; }
  // Returns the jobs that Jobs::kList has found in the range. They can be written after its end.
  OpenJobs& jobs() { return jobs_; }
  // Returns the current collection, which is valid until Next. REQUIRES: item().is_metadata.
  Result<types::Collection> OpenCollection() { return types::Collection::Open(*this, record()); }

  Result<bool> Get(std::string_view key, std::string& value) override;
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const types::RecordVisitor& visit) override;
  Status Put(const types::Record& /*record*/) override { return ReadOnly(); }
  Status Delete(std::string_view /*key*/) override { return ReadOnly(); }
  Status DeleteRange(std::string_view /*from*/, std::string_view /*to*/) override {
    return ReadOnly();
  }
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  types::InlineLimits inline_limits() const override { return {}; }

 private:
  static Error ReadOnly() { return {Code::kNotSupported, "a scan cannot be written"}; }
  // Sends a request without retries, because a new connection does not have the scan.
  Result<Answer> AskOnce(const Client::Words& words);
  // Adds the receipts of all queues in the database to `jobs_`.
  Status ListReceipts();
  Result<std::string> ReadReceipt(std::string_view queue, std::uint64_t number);
  void Fetch();
  Result<std::vector<Item>> ReadPage();
  // Fills in the values of the metadata records in `page`, and removes the records that
  // have expired.
  Status ReadMetadata(std::vector<Item>& page);
  // Returns the first records of the current body in [from, to). An empty `to` is no bound.
  Result<std::vector<Item>> ReadBody(std::string_view from, std::string_view to, std::size_t count);

  ScanConnection& connection_;
  std::string id_;  // empty once the server has closed the scan
  OpenJobs jobs_;
  bool stays_open_ = false;  // The last page does not close the scan.
  bool is_at_end_ = false;
  std::size_t page_size_ = 64;
  std::vector<Item> page_;
  std::size_t at_ = 0;
  Status status_;
  // Consecutive records of the current body. A list reads its elements in the order of their keys,
  // so Get reads ahead.
  std::vector<Item> read_ahead_;
  Random random_{0};
};

}  // namespace beachdb::rdb_keys
