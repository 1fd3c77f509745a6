// Compares the replies and messages that the clients of the model receive.
#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "protocol/words.h"
#include "tests/server/model/model_run.h"
#include "tests/server/model/reply_match.h"

namespace beachdb::server_model {
namespace {

// Returns the messages that a subscriber has received. Their order is only defined within one
// subscription.
std::string MessagesOf(Wire& subscriber) {
  std::map<std::string, std::string> by_subscription;
  subscriber.Send({{"PING"}});
  for (Response reply; (reply = subscriber.Read()).items.size() > 2;)
    by_subscription[reply.items[0].text + reply.items[1].text] += reply.text;
  std::string all;
  for (const auto& [subscription, messages] : by_subscription) all += messages;
  return all;
}

// Returns, for each command, the index of the EXEC that has run it and its position in that EXEC's
// reply. Commands that no EXEC has run are left out.
std::map<std::size_t, std::pair<std::size_t, std::size_t>> FindQueued(
    const std::vector<Drawn>& commands, const std::vector<Response>& replies) {
  std::map<std::size_t, std::pair<std::size_t, std::size_t>> places;
  std::vector<std::size_t> queued;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (commands[i].ours[0] == "MULTI") queued.clear();
    if (replies[i].text == "+QUEUED") queued.push_back(i);
    if (commands[i].ours[0] != "EXEC" || replies[i].items.size() != queued.size()) continue;
    for (std::size_t at = 0; at < queued.size(); ++at) places[queued[at]] = {i, at};
  }
  return places;
}

}  // namespace

void ModelRun::Note(const Words& words, const Response& reply) {
  if (!reply.failed() && reply.text != "+QUEUED") succeeded_.insert(protocol::Lower(words[0]));
  std::string line;
  for (std::size_t i = 0; i < words.size() && line.size() < 300; ++i)
    line += "'" + EscapeBytes(words[i], words[0].starts_with("EVAL") ? 80 : 24) + "' ";
  trace_.push_back(line + "=> " + EscapeBytes(reply.failed() ? reply.bytes : reply.text, 100));
  if (trace_.size() > 40) trace_.pop_front();
}

void ModelRun::Expect(const std::string& ours, const std::string& expected) {
  if (ours == expected || testing::Test::HasFailure()) return;
  std::string trace;
  for (const std::string& line : trace_) trace += line + "\n";
  // Skip most of a long common beginning.
  const std::size_t common =
      std::mismatch(ours.begin(), ours.end(), expected.begin(), expected.end()).first -
      ours.begin();
  const std::size_t from = common > 300 ? common - 100 : 0;
  ADD_FAILURE() << trace << "BeachDB:  " << EscapeBytes(ours.substr(from), 900)
                << "\nexpected: " << EscapeBytes(expected.substr(from), 900)
                << "\nreplay: BEACHDB_SEED=" << seed_;
}

Response ModelRun::Ask(Wire& wire, const Words& words) {
  Response reply = wire.Ask(words);
  Note(words, reply);
  return reply;
}

void ModelRun::Send(Pair& client, const std::vector<Drawn>& commands) {
  std::vector<Words> all;
  for (const Drawn& command : commands) all.push_back(command.ours);
  client.ours.Send(all);
}

void ModelRun::CompareReply(const Pair& client, const Drawn& command, const Response& ours,
                            const Response& expected) {
  Note(command.ours, ours);
  if (!command.pattern.empty()) {
    if (!testing::Value(ours.text, testing::MatchesRegex(command.pattern)))
      Expect(ours.text, command.pattern);
  } else if (!RepliesMatch(ours, expected, {command.match, client.ours.native(), peer_version_})) {
    const char* protocol = client.ours.native() ? "native" : client.resp3 ? "RESP3" : "RESP2";
    Expect(ours.text,
           (expected.failed() ? "-" + expected.bytes : expected.text) + " in " + protocol);
  }
}

std::vector<Response> ModelRun::CompareReplies(Pair& client, const std::vector<Drawn>& commands) {
  std::vector<Response> ours, expected;
  for (std::size_t i = 0; i < commands.size(); ++i) ours.push_back(client.ours.Read());
  const auto queued = FindQueued(commands, ours);

  std::vector<Words> for_peer;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (commands[i].peers.empty()) continue;
    const auto place = queued.find(i);
    const Response& result =
        place == queued.end() ? ours[i] : ours[place->second.first].items[place->second.second];
    for_peer.push_back(commands[i].ForPeer(result, client.resp3));
  }
  client.peers.Send(for_peer);
  for (const Drawn& command : commands)
    expected.push_back(command.peers.empty() ? Response() : client.peers.Read());

  for (std::size_t i = 0; i < commands.size(); ++i) {
    // Each part of the reply to EXEC is compared by the rules of its own command.
    bool has_parts = false;
    for (const auto& [command, place] : queued) {
      if (place.first != i || expected[i].items.size() != ours[i].items.size()) continue;
      has_parts = true;
      CompareReply(client, commands[command], ours[i].items[place.second],
                   expected[i].items[place.second]);
    }
    has_parts ? Note(commands[i].ours, ours[i])
              : CompareReply(client, commands[i], ours[i], expected[i]);
  }
  return ours;
}

std::vector<Response> ModelRun::Exchange(Pair& client, const std::vector<Drawn>& commands) {
  Send(client, commands);
  return CompareReplies(client, commands);
}

void ModelRun::CompareMessages() {
  AwaitMessages();
  for (Pair& pair : subscribers_) Expect(MessagesOf(pair.ours), MessagesOf(pair.peers));
}

}  // namespace beachdb::server_model
