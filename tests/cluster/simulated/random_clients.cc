#include "tests/cluster/simulated/random_clients.h"

#include <map>
#include <utility>

#include <fmt/format.h>

namespace beachdb::cluster_test {
namespace {

using OpOutcome = ClientOperation::Outcome;

constexpr std::size_t kPaddingBytes = 48u << 10;
// The log does not record a reply of this size, so a follower depends on the leader's message.
constexpr std::size_t kLargeValueBytes = 9u << 10;
constexpr std::uint64_t kShortTtlMsMax = 400;
constexpr std::uint64_t kLongTtlMs = 1'800'000;  // longer than a run, shorter than a clock's error

bool IsLostReply(const std::string& reply) {
  return reply == RespClient::kClosed || reply == RespClient::kSilent;
}

}  // namespace

RandomClients::RandomClients(SimCluster& cluster, std::uint64_t seed, std::vector<std::string> tags)
    : cluster_(cluster),
      random_(seed),
      tags_(std::move(tags)),
      pause_ms_max_(random_.OneIn(4) ? 400 : 100) {
  padding_.resize(kPaddingBytes);
  for (char& letter : padding_) letter = static_cast<char>('a' + random_.Uniform(26));
  for (std::uint64_t count = 3 + random_.Uniform(3); count > 0; --count)
    threads_.push_back(cluster_.Spawn([this] { RunClient(); }));
  threads_.push_back(cluster_.Spawn([this] { RunSubscriber(); }));
}

void RandomClients::Stop() {
  stopping_ = true;
  threads_.clear();
}

// ---- requests -----------------------------------------------------------------------------------

const std::string& RandomClients::DrawTag() {
  return tags_[tags_.size() == 1 ? 0 : random_.Uniform(tags_.size())];
}

RandomClients::Request RandomClients::NewRequest(Type type, const std::string& key) {
  return {{.type = type, .key = key, .writes = true, .id = ++last_id_}, {}};
}

// A key that ends in "pair" has a twin, which is always written and read together with it.
RandomClients::Request RandomClients::Read(Type type, const std::string& key) {
  Request request = NewRequest(type, key);
  request.op.writes = false;
  request.commands = {{"GET", key}};
  if (key.ends_with("pair")) {
    request.commands = {{"MGET", key, key + ":twin"}};
    request.shape = Request::Shape::kTwoEqual;
  }
  return request;
}

RandomClients::Request RandomClients::Append(const std::string& key) {
  Request request = NewRequest(Type::kList, key);
  const std::string element = std::to_string(request.op.id) + ";";
  request.commands = {{"APPEND", key, element}};
  if (key.ends_with("pair")) {
    request.commands = {
        {"MULTI"}, {"APPEND", key, element}, {"APPEND", key + ":twin", element}, {"EXEC"}};
    request.shape = Request::Shape::kTwoEqual;
  }
  return request;
}

RandomClients::Request RandomClients::Set(Type type, const std::string& key, std::size_t bytes) {
  Request request = NewRequest(type, key);
  const std::string value = std::to_string(request.op.id) + ";" +
                            padding_.substr(random_.Uniform(kPaddingBytes - bytes), bytes);
  request.commands = {{"SET", key, value}};
  if (key.ends_with("pair")) request.commands = {{"MSET", key, value, key + ":twin", value}};
  return request;
}

RandomClients::Request RandomClients::DrawRead() {
  const std::string& tag = DrawTag();
  const std::uint64_t choice = random_.Uniform(8);
  if (choice == 0) return Read(Type::kCounter, tag + "counter");
  if (choice == 1) return Read(Type::kRegister, tag + "register");
  if (choice == 2) return Read(Type::kRegister, tag + "register-pair");
  if (choice == 3) return Read(Type::kList, tag + "list-pair");
  if (choice <= 5 || expiring_keys_.empty()) return Read(Type::kList, tag + "list");
  const std::size_t age = random_.Uniform(std::min<std::size_t>(expiring_keys_.size(), 2));
  return Read(Type::kExpiring, expiring_keys_[expiring_keys_.size() - 1 - age]);
}

RandomClients::Request RandomClients::DrawWrite() {
  const std::string& tag = DrawTag();
  const std::string unique = std::to_string(last_id_ + 1);
  Request request;
  switch (random_.Uniform(12)) {
    case 0:
      request = NewRequest(Type::kCounter, tag + "counter");
      request.commands = {{"INCR", tag + "counter"}};
      return request;
    case 1:
      return Set(Type::kRegister, tag + "register", random_.Uniform(2000));
    case 2:
      return Set(Type::kRegister, tag + "register-pair", random_.Uniform(100));
    case 3:
      return Set(Type::kRegister, tag + "unique:" + unique,
                 random_.Uniform(random_.OneIn(8) ? 40'000 : 4000));
    case 4:
      request = Set(Type::kExpiring, expiring_keys_.emplace_back(tag + "short:" + unique), 0);
      request.commands[0].push_back("PX");
      request.commands[0].push_back(std::to_string(1 + random_.Uniform(kShortTtlMsMax)));
      return request;
    case 5:
      request = Set(Type::kExpiring, tag + "long:" + unique, 0);
      request.commands[0].push_back("PX");
      request.commands[0].push_back(std::to_string(kLongTtlMs));
      return request;
    case 6:
      request = NewRequest(Type::kChannel, "channel");
      request.commands = {{"PUBLISH", "channel", unique}};
      return request;
    case 7:
    case 8:
      request = Append(tag + "list");
      request.commands = {{"MULTI"},
                          request.commands[0],
                          {"SET", tag + "large", padding_.substr(0, kLargeValueBytes), "GET"},
                          {"EXEC"}};
      request.shape = Request::Shape::kFirstOfTwo;
      return request;
    case 9:
      return Append(tag + "list-pair");
    default:
      return Append(tag + "list");
  }
}

// ---- replies ------------------------------------------------------------------------------------

void RandomClients::Interpret(std::string reply, Request& request) {
  ClientOperation& op = request.op;
  const bool is_transaction = request.commands.size() > 1;
  if (IsLostReply(reply) || reply.starts_with("-UNKNOWN")) {
    op.outcome = OpOutcome::kUnknown;
    return;
  }
  if (IsTryAgain(reply) || (is_transaction && reply == "nil")) {
    op.outcome = OpOutcome::kNotApplied;
    return;
  }
  if (request.shape != Request::Shape::kPlain && reply.starts_with('[')) {
    const std::string whole = reply;
    reply = whole.substr(1, whole.find(' ') - 1);
    if (request.shape == Request::Shape::kTwoEqual) {
      EXPECT_EQ(whole, "[" + reply + " " + reply + "]") << "the twins of " << op.key << " differ";
    }
  }
  if (reply.starts_with('"')) reply = reply.substr(1, reply.size() - 2);
  if (reply == "nil" || reply == "OK") return;
  ASSERT_TRUE(!reply.empty() && reply[0] >= '0' && reply[0] <= '9')
      << "unexpected reply for " << op.key << ": " << op.about;
  op.number = std::stoull(reply);
  if (op.type == Type::kList) op.text = std::move(reply);
}

void RandomClients::Exchange(Session& session, std::vector<Request> requests) {
  std::string bytes;
  for (const Request& request : requests) {
    for (const Words& command : request.commands) bytes += RespRequest(command);
  }
  const std::uint64_t called = ++time_;
  const std::uint64_t called_ms = cluster_.NowMs();
  session.client.SendBytes(bytes);
  std::string reply;
  for (Request& request : requests) {
    for (std::size_t i = 0; i < request.commands.size() && !session.broken; ++i) {
      reply = session.client.Read();
      session.broken = IsLostReply(reply);
      if (i + 1 < request.commands.size() && !session.broken) {
        EXPECT_EQ(reply, i == 0 ? "OK" : "QUEUED");
      }
    }
    request.op.called = called;
    request.op.returned = ++time_;
    request.op.about = fmt::format("on node {} from {} to {} ms: {}", session.node, called_ms,
                                   cluster_.NowMs(), reply.substr(0, 120));
    Interpret(reply.empty() ? RespClient::kClosed : reply, request);
    history_.push_back(std::move(request.op));
  }
}

// ---- clients ------------------------------------------------------------------------------------

RandomClients::Session RandomClients::ConnectAnywhere(std::uint64_t timeout) {
  const int node = static_cast<int>(random_.Uniform(static_cast<std::uint64_t>(cluster_.size())));
  return {node, cluster_.Connect(node, timeout)};
}

void RandomClients::AppendIfUnchanged(Session& session) {
  const std::string key = DrawTag() + "list";
  const std::string watching = session.client.Ask("WATCH " + key);
  session.broken = watching != "OK";
  if (session.broken) return;
  Exchange(session, {Read(Type::kList, key)});
  const ClientOperation read = history_.back();
  session.broken = read.outcome != OpOutcome::kDone;
  if (session.broken) return;
  cluster_.Pass(random_.Uniform(random_.OneIn(4) ? 600 : 20));
  Request request = Append(key);
  const std::size_t length = read.text.size() + request.commands[0][2].size();
  request.commands = {{"MULTI"}, request.commands[0], {"EXISTS", key}, {"EXEC"}};
  request.shape = Request::Shape::kFirstOfTwo;
  Exchange(session, {request});
  if (const ClientOperation& write = history_.back(); write.outcome == OpOutcome::kDone) {
    EXPECT_EQ(write.number, length)
        << "EXEC ran although the watched key had changed, " << write.about;
  }
}

void RandomClients::ReadStale(Session& session) {
  session.broken = session.client.Ask("READONLY") != "OK";
  if (session.broken) return;
  Request request = Read(Type::kList, DrawTag() + "list-pair");
  request.op.stale = true;
  Exchange(session, {request});
  session.broken = session.broken || session.client.Ask("READWRITE") != "OK";
}

void RandomClients::UseConnection(Session& session) {
  const std::uint64_t choice = random_.Uniform(16);
  if (choice == 0) return ReadStale(session);
  if (choice == 1) return AppendIfUnchanged(session);
  std::vector<Request> requests(choice < 6 ? 2 + random_.Uniform(6) : 1);
  for (Request& request : requests) request = random_.Uniform(5) < 2 ? DrawRead() : DrawWrite();
  Exchange(session, std::move(requests));
}

void RandomClients::RunClient() {
  while (!stopping_) {
    // An impatient client moves on to another node while its requests are still pending.
    Session session = ConnectAnywhere(random_.OneIn(3) ? 4 * kSecond : 700 * kMillisecond);
    while (session.client.connected() && !session.broken && !stopping_ && !random_.OneIn(16)) {
      cluster_.AwaitEndOfIdlePeriod();
      UseConnection(session);
      if (!random_.OneIn(3)) cluster_.Pass(random_.Uniform(pause_ms_max_));
    }
    cluster_.Pass(10);
  }
}

void RandomClients::RunSubscriber() {
  for (; !stopping_; cluster_.Pass(50)) {
    Session session = ConnectAnywhere(500 * kMillisecond);
    if (session.client.Ask("SUBSCRIBE channel") != R"(["subscribe" "channel" 1])") continue;
    const std::uint64_t subscriber = ++last_id_;
    constexpr std::string_view kPrefix = R"(["message" "channel" ")";
    for (std::string reply; !stopping_ && reply != RespClient::kClosed;) {
      reply = session.client.Read();
      if (!reply.starts_with(kPrefix)) continue;
      history_.push_back({.type = Type::kChannel,
                          .key = "channel",
                          .id = subscriber,
                          .number = std::stoull(reply.substr(kPrefix.size())),
                          .about = fmt::format("on node {}: {}", session.node, reply)});
    }
  }
}

// ---- after the last fault -----------------------------------------------------------------------

void RandomClients::ReadEverything(int node) {
  std::map<std::string, Type> keys;
  for (const ClientOperation& op : history_) {
    if (op.type != Type::kChannel) keys.emplace(op.key, op.type);
  }
  std::vector<Request> requests;
  for (const auto& [key, type] : keys) requests.push_back(Read(type, key));
  Session session{node, cluster_.Connect(node)};
  const std::size_t first = history_.size();
  Exchange(session, std::move(requests));
  for (std::size_t i = first; i < history_.size(); ++i)
    ASSERT_EQ(history_[i].outcome, OpOutcome::kDone) << "a final read failed " << history_[i].about;
}

void RandomClients::ExpectCorrectExpiry(int node) {
  std::string short_keys = "EXISTS none";
  std::string long_keys = "EXISTS none";
  int long_count = 0;
  for (const ClientOperation& op : history_) {
    if (op.type != Type::kExpiring || !op.writes || op.outcome != OpOutcome::kDone) continue;
    const bool is_long = op.key.find("long:") != std::string::npos;
    (is_long ? long_keys : short_keys) += " " + op.key;
    long_count += is_long ? 1 : 0;
  }
  cluster_.Pass(kShortTtlMsMax + 200);
  EXPECT_EQ(cluster_.Ask(node, short_keys), "0") << "keys have outlived their TTL";
  EXPECT_EQ(cluster_.Ask(node, long_keys), std::to_string(long_count)) << "keys have expired early";
}

}  // namespace beachdb::cluster_test
