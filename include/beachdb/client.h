// A C++ client for the `beachd` server, using the server's native protocol. It is a separate
// library, with the CMake target beachdb::client.
//
//   auto client = Client::Connect("localhost:6379");
//   if (!client.ok()) return client.error();
//   if (auto put = client->Put("conch", "spiral"); !put.ok()) return put;
//   auto value = client->Get("conch");  // Result<std::optional<std::string>>
//
// A write has one of three outcomes. If it returns ok, it was applied, and is durable unless you
// passed Durability::kBuffered. If it returns kIoError, it may or may not have been applied (see
// Client::IsUnknown). If it returns any other error, it was not applied. The client reconnects
// automatically. It retries only requests that are safe to repeat: reads, requests that the server
// rejected, and requests that were never sent.
//
// For a cluster, pass the addresses of its nodes: Client::Connect("db1:6379,db2:6379,db3:6379").
// The client uses the first node that answers. It moves to the next node, logs in and selects the
// database again, if the connection is lost or if the node is stopping, has no leader or misses a
// request's deadline. The rules above still hold, so a write with an unknown outcome is never
// resent. A move ends open scans and watches, like any lost connection.
//
// Thread safety: a Client is not thread-safe. Use one client per thread.
//
// Lifetime: a Client must outlive its scans, and must not be moved while one of them exists.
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

// Options for Client::Connect.
struct ClientOptions {
  std::string user = "default";
  std::string password = {};  // if empty, the client does not authenticate
  int database = 0;           // the logical database to use, from 0 to 15, as in Redis's SELECT
  // The timeout of a request, in milliseconds. If it is 0, the server's own limit applies, and
  // long-running commands such as compactions and backups have no timeout.
  std::uint32_t deadline_ms = 30'000;
  // The maximum number of retries of a request that is safe to repeat. The delay between attempts
  // starts at 20 ms and doubles each time. A client with several addresses instead retries until
  // deadline_ms has passed (30 seconds if that is 0), unless `retries` is 0.
  int retries = 5;

  // If true, the connection is encrypted with TLS.
  bool tls = false;
  // The PEM file of the certificate authority that signed the server's certificate. If it is empty,
  // the system's trusted certificates are used.
  std::string tls_ca = {};
  // The PEM files of the client's certificate and private key, for servers that require them.
  std::string tls_cert = {};
  std::string tls_key = {};

  // BeachDB's own tests use this field to simulate the network. Applications should leave it as
  // nullptr.
  net::Network* network = nullptr;
};

// The server's reply to a request. A reply is an error (`status`), an integer, a byte string or a
// list (`items`). If none of these fields is set, the server replied with null.
struct Answer {
  Status status;
  std::optional<std::int64_t> integer;
  std::optional<std::string> bytes;
  std::vector<Answer> items;  // the elements of a list; for a map, alternating names and values
};

// Iterates over a range of keys in one consistent state of the database. The records are fetched
// from the server one page at a time, as they are needed.
//
//   auto scan = client.Scan({.prefix = "co"});
//   for (; scan.Valid(); scan.Next()) use(scan.key(), scan.value());
//   return scan.status();
class ClientScan {
 public:
  ClientScan(ClientScan&& other) noexcept;
  ~ClientScan();

  // The methods below work like the Iterator methods with the same names. If the connection is
  // lost, the scan becomes invalid and status() returns an error.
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
  // The ID that the server assigned to this scan. It is empty once the server has closed the scan.
  std::string id_;
  std::uint64_t connection_;
  std::size_t page_size_ = 64;
  std::vector<Answer> page_;
  std::size_t at_ = 0;
  Status status_;
};

// Options for Client::Scan. The bounds have the same meaning as in ScanOptions.
struct ClientScanOptions {
  std::string_view lower = {};
  std::string_view upper = {};
  std::string_view prefix = {};
  bool reverse = false;
};

class Client {
 public:
  // A list of keys, or a command name followed by its arguments.
  using Words = std::vector<std::string_view>;

  // Connects to the server at `address`, which is HOST:PORT, the path of a Unix socket, or a
  // comma-separated list of HOST:PORT for the nodes of one cluster. Returns
  // kBusy if no server answers, and kNotSupported if the peer is a Redis server or an HTTP server.
  static Result<Client> Connect(const std::string& address, const ClientOptions& options = {});
  Client(Client&&) noexcept;
  Client& operator=(Client&&) noexcept;
  ~Client();

  // These methods work like the Db methods with the same names. A batch may contain the
  // preconditions RequireAbsent and RequireEqual.
  Result<std::optional<std::string>> Get(std::string_view key);
  Result<std::vector<std::optional<std::string>>> MultiGet(const Words& keys);
  Status Put(std::string_view key, std::string_view value,
             Durability durability = Durability::kSync);
  Status Delete(std::string_view key, Durability durability = Durability::kSync);
  Status DeleteRange(std::string_view begin, std::string_view end,
                     Durability durability = Durability::kSync);
  Status Write(const WriteBatch& batch, Durability durability = Durability::kSync);

  // Starts a scan, positioned at the first record of the range, or at the last one if
  // options.reverse is set. Errors are reported by ClientScan::status().
  ClientScan Scan(const ClientScanOptions& options = {});

  // Watch and Commit implement optimistic transactions. Call Watch on the keys, read them, and then
  // call Commit with the writes. Commit returns kConflict and writes nothing if a watched key was
  // modified or has expired, or if the connection was lost after Watch. Commit clears all watches.
  Status Watch(const Words& keys);
  Status Commit(const WriteBatch& batch, Durability durability = Durability::kSync);

  // Sends any command listed in docs/reference/commands.md, such as {"INCR", "visits"} or
  // {"BEACH.EXPLAIN", "GET", "conch"}, and returns the reply. Connection state is lost when the
  // client reconnects, so use ClientOptions::database instead of SELECT, and send MULTI and EXEC in
  // one Pipeline call.
  Answer Call(const Words& words, Durability durability = Durability::kSync);

  // Sends all `requests` before waiting for any reply, and returns the replies in the same order.
  // The server executes the requests in order, and their writes share syncs. The requests are never
  // retried.
  std::vector<Answer> Pipeline(std::span<const Words> requests,
                               Durability durability = Durability::kSync);

  // Returns true if a write that failed with `status` may have been applied anyway.
  static bool IsUnknown(const Status& status) {
    return !status.ok() && status.error().code() == Code::kIoError;
  }

 private:
  explicit Client(std::unique_ptr<ClientLink> link);

  std::unique_ptr<ClientLink> link_;
  // Identifies the connection on which Watch was called, so that Commit can detect that the client
  // has reconnected since. It is empty if no keys are watched.
  std::optional<std::uint64_t> watching_on_;
};

}  // namespace beachdb
