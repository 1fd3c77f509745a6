// A connection to `beachd`, in its native protocol. A library of its own: beachdb::client.
//
//   auto client = Client::Connect("localhost:6379");
//   if (!client.ok()) return client.error();
//   if (auto put = client->Put("conch", "spiral"); !put.ok()) return put;
//   auto value = client->Get("conch");  // Result<std::optional<std::string>>
//
// A write has one of three outcomes: ok, and it is durable; kIoError, and nobody knows whether it
// was applied (IsUnknown); any other error, and it was not. The client connects again by itself,
// and repeats only what is safe: reads, and what was refused or never sent.
//
// Thread safety: none; one client for each thread. Lifetime: outlives its scans, and is not moved
// while one lives.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "beachdb/options.h"
#include "beachdb/result.h"
#include "beachdb/write_batch.h"

namespace beachdb {

namespace net {
class Network;
}
class ClientLink;

struct ClientOptions {
  std::string user = "default";
  std::string password = {};  // empty: no login
  int database = 0;           // 0 to 15
  // How long a request may take. 0: as long as the server lets it, which has no end for
  // compactions, backups and the like.
  std::uint32_t deadline_ms = 30'000;
  // How often what is safe is tried again, after pauses that double from 20 ms.
  int retries = 5;

  bool tls = false;
  std::string tls_ca = {};  // PEM: who has signed the server's certificate; empty: the system knows
  std::string tls_cert = {};  // PEM, with tls_key: for a server that asks for one
  std::string tls_key = {};

  net::Network* network = nullptr;  // for the project's own tests, as Options::environment
};

// What the server says to a request: an error, a number, bytes, a list, or none of them (null).
struct Answer {
  Status status;
  std::optional<std::int64_t> integer;
  std::optional<std::string> bytes;
  std::vector<Answer> items;  // of a map: names and values in turn
};

// The records of a range at one state, fetched a page at a time as they are asked for.
//
//   auto scan = client.Scan({.prefix = "co"});
//   for (; scan.Valid(); scan.Next()) use(scan.key(), scan.value());
//   return scan.status();
class ClientScan {
 public:
  ClientScan(ClientScan&& other) noexcept;
  ~ClientScan();

  // As those of Iterator. It does not outlast its connection: status() says so then.
  bool Valid() const { return at_ < page_.size(); }
  void Next();
  std::string_view key() const;
  std::string_view value() const;
  std::uint64_t expires_at_ms() const;
  Status status() const { return status_; }

 private:
  friend class Client;
  ClientScan(ClientLink& link, const Answer& opened);
  void Fetch();

  ClientLink& link_;
  std::string id_;  // empty: the server has closed it
  std::uint64_t connection_;
  std::size_t page_size_ = 64;
  std::vector<Answer> page_;
  std::size_t at_ = 0;
  Status status_;
};

struct ClientScanOptions {
  std::string_view lower = {};  // as in ScanOptions
  std::string_view upper = {};
  std::string_view prefix = {};
  bool reverse = false;
};

class Client {
 public:
  using Words = std::vector<std::string_view>;

  // `address`: HOST:PORT, or the path of a Unix socket. Returns kBusy if no server answers, and
  // kNotSupported if the peer is a Redis or an HTTP server.
  static Result<Client> Connect(const std::string& address, const ClientOptions& options = {});
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  ~Client();

  // As those of Db. A batch may have RequireAbsent and RequireEqual.
  Result<std::optional<std::string>> Get(std::string_view key);
  Result<std::vector<std::optional<std::string>>> MultiGet(const Words& keys);
  Status Put(std::string_view key, std::string_view value,
             Durability durability = Durability::kSync);
  Status Delete(std::string_view key, Durability durability = Durability::kSync);
  Status DeleteRange(std::string_view begin, std::string_view end,
                     Durability durability = Durability::kSync);
  Status Write(const WriteBatch& batch, Durability durability = Durability::kSync);
  ClientScan Scan(const ClientScanOptions& options = {});

  // An optimistic transaction: watch, read, commit. kConflict: a watched key was written or has
  // ended meanwhile, or the connection was lost; nothing was written. Commit ends the watch.
  Status Watch(const Words& keys);
  Status Commit(const WriteBatch& batch, Durability durability = Durability::kSync);

  // Any verb of docs/reference/resp.md: {"INCR", "visits"}, {"BEACH.EXPLAIN", "GET", "conch"}. What
  // a verb changes of the connection (SELECT, MULTI) is lost with it: use ClientOptions, and
  // Pipeline.
  Answer Call(const Words& words, Durability durability = Durability::kSync);
  // All are sent before an answer is awaited, and run in their order: writes share their syncs.
  // None is repeated.
  std::vector<Answer> Pipeline(std::span<const Words> requests,
                               Durability durability = Durability::kSync);

  // Whether a write that ended so may have been applied.
  static bool IsUnknown(const Status& status) {
    return !status.ok() && status.error().code() == Code::kIoError;
  }

 private:
  explicit Client(std::unique_ptr<ClientLink> link);

  std::unique_ptr<ClientLink> link_;
  std::optional<std::uint64_t> watching_on_;  // the number of a connection
};

}  // namespace beachdb
