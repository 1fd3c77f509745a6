#include "tests/server/search/checker.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/strings.h"
#include "tests/server/search/hybrid_questions.h"

namespace beachdb::search_model {
namespace {

constexpr int kAttemptsMax = 30;
constexpr int kQuestionsPerIndex = 12;

bool IsTemporaryError(const Response& reply) {
  return reply.text == "(closed)" || reply.text == "-UNKNOWN" ||
         (reply.text == "-TRYAGAIN" && !reply.bytes.starts_with("TRYAGAIN no space"));
}

bool SaysIndexing(const Response& info) {
  const auto name = std::ranges::find(info.items, "indexing", &Response::bytes);
  EXPECT_NE(name, info.items.end()) << info.text << info.bytes;
  return name != info.items.end() && name[1].bytes == "1";
}

void AppendCommands(std::vector<Words>& commands, const std::vector<Words>& more) {
  commands.insert(commands.end(), more.begin(), more.end());
}

}  // namespace

std::string Shown(const Words& command) {
  Words words;
  for (const std::string& word : command)
    words.push_back("'" + EscapeBytes(word.substr(0, 400), 400) +
                    (word.size() > 400 ? "...'" : "'"));
  return fmt::format("{}", fmt::join(words, " "));
}

int Checker::DrawRunningNode() {
  for (;;) {
    const auto i = static_cast<int>(random_.Uniform(static_cast<std::uint64_t>(sim_.size())));
    if (sim_.IsRunning(i)) return i;
  }
}

std::vector<Response> Checker::Ask(int database, const std::vector<Words>& commands) {
  for (int attempt = 1;; ++attempt, sim_.Pass(200)) {
    const int node = DrawRunningNode();
    server_model::Wire wire(sim_.clients,
                            {"127.0.0.1", static_cast<std::uint16_t>(sim_.Port(node))});
    EXPECT_EQ(wire.Ask({"SELECT", std::to_string(database)}).text, "+OK");
    wire.Send(commands);
    std::vector<Response> replies(commands.size());
    for (Response& reply : replies) reply = wire.Read();
    if (sim_.StatusOf(node).role == cluster::Role::kFollower) ++counts_["reads_on_followers"];
    if (!repeats_ || attempt == kAttemptsMax || std::ranges::none_of(replies, IsTemporaryError))
      return replies;
  }
}

std::vector<Words> Checker::ReadCommands() const {
  std::vector<Words> commands = {{"JSON.MGET"}};
  for (const std::string& key : keys_) commands.push_back({"HGETALL", key});
  Append(commands[0], keys_);
  commands[0].emplace_back(".");
  return commands;
}

Keys Checker::KeysIn(std::span<const Response> replies) const {
  Keys keys;
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    const Response& json = replies[0].items.at(i);
    const Response& hash = replies[1 + i];
    if (!json.bytes.empty()) keys.json[keys_[i]] = json.bytes;
    EXPECT_TRUE(!hash.failed() || hash.text == "-WRONGTYPE") << hash.text << hash.bytes;
    for (std::size_t j = 0; j < hash.items.size(); j += 2)
      keys.hashes[keys_[i]][hash.items[j].bytes] = hash.items[j + 1].bytes;
  }
  return keys;
}

Keys Checker::ReadKeys(int database) { return KeysIn(Ask(database, ReadCommands())); }

void Checker::Compare(int database, const std::vector<const Index*>& indexes,
                      const std::vector<Words>& writes) {
  std::vector<std::vector<Question>> questions;
  for (const Index* index : indexes) {
    std::vector<Question>& of_index = questions.emplace_back(1, Question::ForAllKeys(*index));
    for (int i = 0; i < kQuestionsPerIndex; ++i)
      of_index.push_back(Question::Draw(random_, *index));
  }
  AskAndJudge(database, indexes, questions, writes);
}

void Checker::CompareDuringRebuild(const Index& previous) {
  std::vector<Question> questions = {Question::ForAllKeys(previous)};
  for (int i = 0; i < kQuestionsPerIndex; ++i)
    questions.push_back(Question::Draw(random_, previous));
  AskAndJudge(previous.database, {&previous}, {questions}, {{"FT.INFO", previous.name}},
              /*only_during_rebuild=*/true);
}

bool Checker::IsBuilding(const Index& index) {
  return SaysIndexing(Ask(index.database, {{"FT.INFO", index.name}})[0]);
}

void Checker::CompareThoroughly(const Index& index) {
  std::vector<Question> questions = Question::WithoutFilter(random_, index);
  questions.push_back(Question::ForAllKeys(index));
  for (int i = 0; i < 4 * kQuestionsPerIndex; ++i)
    questions.push_back(Question::Draw(random_, index));
  AskAndJudge(index.database, {&index}, {questions}, {});
}

void Checker::CompareScores(const Index& index) {
  std::vector<Question> questions(4 * std::size_t{kQuestionsPerIndex});
  for (Question& question : questions) question = Question::ForScores(random_, index);
  AddHybridQuestions(random_, index, questions);
  AskAndJudge(index.database, {&index}, {questions}, {});
}

void Checker::AskAndJudge(int database, const std::vector<const Index*>& indexes,
                          const std::vector<std::vector<Question>>& questions,
                          const std::vector<Words>& writes, bool only_during_rebuild) {
  std::vector<Words> queries;
  for (const std::vector<Question>& of_index : questions) {
    for (const Question& question : of_index) AppendCommands(queries, question.commands);
  }
  // A script cannot wait for a backfill, and `writes` are only given after the backfills.
  for (Words& query : queries) {
    if (writes.empty() || !random_.OneIn(3)) continue;
    query.insert(query.begin(), {"EVAL", "return redis.call(unpack(ARGV))", "0"});
    ++counts_["queries_in_scripts"];
  }
  // A key may expire at any time, so the keys are read both before and after the queries.
  const std::vector<Words> reads = ReadCommands();
  std::vector<Words> commands;
  for (const auto& part : {writes, reads, queries, reads}) AppendCommands(commands, part);
  if (!writes.empty()) {
    commands.insert(commands.begin(), Words{"MULTI"});
    commands.push_back({"EXEC"});
    ++counts_["queries_in_transactions"];
  }
  for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
    const std::vector<Response> all = Ask(database, commands);
    std::span<const Response> replies = writes.empty() ? all : all.back().items;
    ASSERT_EQ(replies.size(), writes.size() + 2 * reads.size() + queries.size())
        << all.back().text << " " << all.back().bytes;
    if (only_during_rebuild) {
      if (!SaysIndexing(replies.front())) return;
      ++counts_["comparisons_in_rebuilds"];
    }
    const Keys keys = KeysIn(replies.subspan(writes.size()));
    if (keys != KeysIn(replies.last(reads.size()))) continue;
    replies = replies.subspan(writes.size() + reads.size());
    for (std::size_t i = 0; i < indexes.size(); ++i)
      Judge(*indexes[i], questions[i], keys, replies);
    return;
  }
  ADD_FAILURE() << "the keys keep changing, although no client writes";
}

// Takes the replies to the questions off the front of `replies`.
void Checker::Judge(const Index& index, const std::vector<Question>& questions, const Keys& keys,
                    std::span<const Response>& replies) {
  const std::vector<Document> documents = index.DocumentsIn(keys, counts_);
  const Corpus corpus(index, documents);
  for (const Question& question : questions) {
    const auto own = std::exchange(replies, replies.subspan(question.commands.size()))
                         .first(question.commands.size());
    Matches matches;
    for (const Document& document : documents) {
      if (question.filter.matches(document)) matches.push_back(&document);
    }
    ++counts_["questions"];
    // Only a question that divides the documents can show that a clause works.
    if (!matches.empty() && matches.size() < documents.size()) {
      for (const std::string& kind : question.kinds) ++counts_[kind];
    }
    const std::string fault = question.judge(own, matches, {keys, corpus});
    if (fault.empty()) continue;
    std::string report = fmt::format("{}\nindex: {}", fault, Shown(index.CreateCommand()));
    for (std::size_t i = 0; i < own.size(); ++i) {
      report += fmt::format("\nquery: {}\nreply: {:.1000} {}", Shown(question.commands[i]),
                            own[i].text, own[i].bytes);
    }
    report += "\nthe filter matches:";
    for (const Document* match : matches) report += " " + match->key;
    ADD_FAILURE() << report;
  }
}

}  // namespace beachdb::search_model
