// Lets a test run the layer `undo` without an archive.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/try.h"
#include "beachdb/client.h"
#include "undo/key_recovery.h"

namespace beachdb {

// A connection whose requests pass through a function of the test.
class HookedConnection final : public rdb_keys::ScanConnection {
 public:
  using Send = std::function<std::vector<Answer>(std::span<const Client::Words>)>;
  using Hook = std::function<std::vector<Answer>(Client&, std::span<const Client::Words>)>;

  explicit HookedConnection(Send send) : send_(std::move(send)) {}
  static std::unique_ptr<ScanConnection> Make(Client client, Hook hook = nullptr) {
    return std::make_unique<HookedConnection>(
        [own = std::make_shared<Client>(std::move(client)), hook = std::move(hook)](auto requests) {
          return hook ? hook(*own, requests) : own->Pipeline(requests);
        });
  }

  Answer Call(const Client::Words& words) override { return send_({&words, 1}).front(); }
  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override {
    return send_(requests);
  }

 private:
  const Send send_;
};

// Returns a copy of the key's present contents. A string counts as stored in chunks.
inline types::Contents CopyOfKey(Client& client, const std::string& key) {
  HookedConnection connection([&client](auto requests) { return client.Pipeline(requests); });
  rdb_keys::RemoteScan scan(connection, {.lower = key, .upper = key + '\0'});
  EXPECT_TRUE(scan.status().ok()) << scan.status().ToString();
  if (!scan.Valid()) return {};
  const rdb_keys::RemoteScan::Item& item = scan.item();
  const types::Contents live =
      *types::ContentsOf(scan, {key, item.value, item.expires_at_ms, item.is_metadata});
  const auto rows = std::make_shared<std::string>();
  const Status read = live.visit([&](types::Row row) {
    types::AppendRow(*rows, row);
    return true;
  });
  EXPECT_TRUE(read.ok()) << read.ToString();
  return {live.type, live.expires_at_ms,
          [rows](const auto& visit) { return types::Chunk{.rows = *rows}.VisitRows(visit); },
          !item.is_metadata};
}

}  // namespace beachdb
