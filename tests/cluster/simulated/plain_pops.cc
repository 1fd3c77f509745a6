#include "tests/cluster/simulated/plain_pops.h"

#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "tests/cluster/simulated/job_ledger.h"

namespace beachdb::cluster_test {

PlainPops::PlainPops(const RunContext& run, std::string its_tag, Failures failures)
    : RunContext(run),
      failures_(failures),
      token_host_(cluster.lan.AddHost(cluster.world.clock())),
      producer_(run) {
  tag = std::move(its_tag);
}

void PlainPops::Push() {
  const std::string message = fmt::format("<message{}>", ++last_element_);
  if (!IsFailedReply(producer_.Ask(fmt::format(R"(LPUSH {}mail '{{"to":"{}"}}')", tag, message))))
    acknowledged_messages_.insert(message);
  // Django Channels keeps JSON objects in a sorted set.
  producer_.Ask(random.OneIn(2) ? fmt::format("RPUSH {}tokens <token{}>", tag, last_element_)
                                : fmt::format(R"(ZADD {}channel 1 '{{"to":"<token{}>"}}')", tag,
                                              last_element_));
}

void PlainPops::NoteElements(const std::string& reply) {
  for (const std::string& token : NamesIn(reply, "<token")) {
    ++counts["read_tokens"];
    if (!read_.insert(token).second) truth.Report("token_repeated", token);
  }
  for (const std::string& message : NamesIn(reply, "<message")) {
    const bool is_new = read_.insert(message).second;
    ++counts[is_new ? "read_messages" : "repeated_messages"];
    if (!is_new && failures_ == Failures::kNone) truth.Report("message_repeated", message);
  }
}

void PlainPops::TakeMessage() {
  constexpr const char* kPops[] = {"BRPOP {}mail 0.5", "RPOP {}mail 2"};
  if (!message_client_)
    message_client_ = std::make_unique<RespClient>(cluster.Connect(DrawNode(), 600 * kSecond));
  const std::string reply =
      message_client_->Ask(fmt::format(fmt::runtime(kPops[random.Uniform(2)]), tag));
  NoteElements(reply);
  if (IsFailedReply(reply) || random.OneIn(8)) message_client_.reset();
}

void PlainPops::TakeToken() {
  constexpr const char* kPops[] = {"BLPOP {}tokens 0.5", "BLMPOP 0.5 1 {}tokens RIGHT COUNT 2",
                                   "BZPOPMIN {}channel 0.5"};
  if (!token_client_) {
    token_node_ = DrawNode();
    token_client_ =
        std::make_unique<RespClient>(token_host_, SimCluster::Port(token_node_), kSecond);
  }
  token_client_->Send(fmt::format(fmt::runtime(kPops[random.Uniform(std::size(kPops))]), tag));
  // Some connections end while the pop runs, so that the server may put its token back.
  const bool is_patient = !random.OneIn(5);
  if (!is_patient) cluster.Pass(random.Uniform(random.OneIn(2) ? 3 : 30));
  const std::string reply = is_patient || (token_client_->connected() && token_client_->HasReply())
                                ? token_client_->Read()
                                : RespClient::kSilent;
  NoteElements(reply);
  if (!IsFailedReply(reply) && !random.OneIn(5)) return;
  if (random.OneIn(2)) cluster.lan.Reset(token_host_, cluster.machine(token_node_).network());
  token_client_.reset();
}

void PlainPops::Finish() {
  message_client_.reset();
  token_client_.reset();
  // An element that is still in a receipt would come again.
  for (const std::uint64_t until_ms = cluster.NowMs() + 60'000; cluster.NowMs() < until_ms;
       cluster.Pass(200)) {
    const bool has_no_receipts = producer_.Ask("BEACH.STORED RECEIPTS") == "0";
    bool is_empty = true;
    for (const char* pop : {"LPOP {}mail 99", "LPOP {}tokens 99", "ZPOPMIN {}channel 99"}) {
      const std::string reply = producer_.Ask(fmt::format(fmt::runtime(pop), tag));
      NoteElements(reply);
      is_empty = is_empty && (reply == "nil" || reply == "[]");
    }
    if (has_no_receipts && is_empty) break;
  }
  for (const std::string& message : acknowledged_messages_) {
    if (!read_.contains(message)) truth.Report("message_lost", message);
  }
}

}  // namespace beachdb::cluster_test
