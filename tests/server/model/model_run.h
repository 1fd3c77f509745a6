// Sends the same random commands to a simulated BeachDB and to a real Redis. Compares the replies,
// the published messages, and all keys with their contents and expiry times. A subclass provides
// the BeachDB, which is a standalone server or a cluster.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "tests/server/model/generator.h"
#include "tests/server/model/peer.h"
#include "tests/server/model/rows.h"

namespace beachdb::server_model {

class ModelRun {
 public:
  // `succeeded` collects the names of the commands that have had a reply other than an error.
  ModelRun(std::uint64_t seed, const Peer& peer, std::set<std::string>& succeeded)
      : seed_(seed), random_(seed), peer_(peer), succeeded_(succeeded) {}
  virtual ~ModelRun() = default;

 protected:
  // A connection to BeachDB and a matching connection to Redis.
  struct Pair {
    Wire ours;
    Wire peers;
    bool resp3 = false;
  };
  enum class Depth : std::uint8_t { kSample, kEverything };

  virtual Wire Connect(Wire::Framing framing) = 0;
  // Advances BeachDB's time by about `ms`, and updates now_ms_. The time stands still otherwise.
  virtual void AdvanceTime(std::uint64_t ms) = 0;
  // Exchanges some commands whose commit is delayed or lost.
  virtual void DisturbCommits() = 0;
  virtual void Restart() = 0;
  // Returns the row that replaces `row` for this BeachDB, or nullptr if it must not be sent.
  virtual const Row* Adapt(const Row& row, bool /*in_transaction*/) { return &row; }
  // Waits until the published messages have been sent to the subscribers.
  virtual void AwaitMessages() {}
  // Lets a blocking command that was just sent begin to wait.
  virtual void LetClientWait() = 0;
  // Runs CONFIG SET with these arguments on every node.
  virtual void Configure(const std::string& options) = 0;

  // Some seeds grow collections to thousands of elements, so that count trees get a second level.
  bool HasHugeCollections() const { return seed_ % 16 == 0; }

  // These functions are in model_steps.cc.

  // Runs the given number of random steps. Most commands come from the collection families with
  // the given indexes in AllFamilies(), so that their collections grow.
  // REQUIRES: BeachDB is running, and the caller is a thread of its simulation.
  void RunSteps(int steps, const std::vector<std::size_t>& favoured);
  // Tries each row whose command has not succeeded yet.
  void TryRemainingCommands();
  Drawn AnyCommand(bool in_transaction);
  std::vector<Drawn> Transaction();
  void ConnectAll();

  // These functions are in model_replies.cc.

  void Expect(const std::string& ours, const std::string& expected);
  Response Ask(Wire& wire, const Words& words);
  static void Send(Pair& client, const std::vector<Drawn>& commands);
  // Reads BeachDB's replies to commands that were sent, runs the commands on Redis, and compares.
  // Returns BeachDB's replies.
  std::vector<Response> CompareReplies(Pair& client, const std::vector<Drawn>& commands);
  std::vector<Response> Exchange(Pair& client, const std::vector<Drawn>& commands);

  // Compares all keys of all databases. With kSample, it compares the contents of only some
  // collections. It is in model_state.cc.
  void CompareState(Depth depth);

  const std::uint64_t seed_;
  Random random_;
  // BeachDB's time is in 2096, so that Redis never expires a key by itself.
  std::uint64_t now_ms_ = 4'000'000'000'000;
  std::vector<Pair> clients_;
  std::vector<Pair> subscribers_;

 private:
  void PreparePeer();
  void Step();
  Pair& AnyClient() { return clients_[random_.Uniform(clients_.size())]; }
  const Family& AnyFavouredFamily() { return *favoured_[random_.Uniform(favoured_.size())]; }
  // Returns the row to use in place of `row`, or nullptr if it cannot be sent now.
  const Row* Usable(const Row& row, bool in_transaction);
  Drawn CommandOf(const Family* family, bool in_transaction);
  void Pipeline(Pair& client);
  void Subscribe();
  void PassTime();
  void Reset(Pair& client);
  void ExchangeDump(Pair& client, const std::string& key);
  void ChangeInlineLimits();
  void UseLargeCollection(Pair& client, const Family& family);
  void ServeBlockedClient();
  void UseReliableQueue(Pair& client);
  void Monitor();
  void SuppressReplies();
  void UseLargeValues();
  void ChooseProtocol(Pair& pair, bool resp3);

  void Note(const Words& words, const Response& reply);
  void CompareReply(const Pair& client, const Drawn& command, const Response& ours,
                    const Response& expected);
  void CompareMessages();

  void CompareRecords(Wire& reader, std::vector<Response> records, const std::string& page_size);
  void CompareKeys(Wire& reader, const std::vector<Response>& records, const std::string& count);
  void CompareCollection(Pair& reader, const std::string& key, const std::string& type_name,
                         Depth depth);
  void ComparePages(Wire& reader, const Words& scan, const Response& contents);

  Generator generator_{random_, now_ms_};
  const Peer& peer_;
  const int peer_version_ = peer_.Version();
  Wire referee_ = peer_.Connect();
  std::vector<const Family*> favoured_;
  const Family* second_family_ = nullptr;  // any family; it is used more often than the others
  std::set<std::string>& succeeded_;
  std::deque<std::string> trace_;
};

}  // namespace beachdb::server_model
