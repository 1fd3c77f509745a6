// Changes the state that all shards share (see service/sharded/shared_state.h). The first shard
// runs the client's command and exports a copy, which the other shards then import.
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "routing/spanning_command.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "service/sharded/shared_state.h"

namespace beachdb::service {
namespace {

// Returns whether the error may depend on the state, as "already exists" does. The client may then
// rely on another client's change, which must therefore reach all shards first.
bool MayRevealSharedState(const Error& error) {
  return error.code() == Code::kInvalidArgument && !error.message().starts_with("NOPERM");
}

class SharedChange final : public SpanningCommand {
 public:
  explicit SharedChange(const SpanningContext& context)
      : service_(context.service),
        change_{{ArgumentsOf(context).begin(), ArgumentsOf(context).end()}},
        charge_(service_.memory, context.session.memory()) {
    if (context.pipeline.client.on_cluster_port && CommandOf(context).spec->name == "function")
      change_.args[0] = "beach.function";
  }

  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) override {
    if (step_ != Step::kImport) {
      if (shard.slots.first != 0) return std::nullopt;
      return step_ == Step::kChange ? change_ : ShardRequest{{"beach.shared", "export", "1"}};
    }
    if (shard.slots.first < round_begin_) return std::nullopt;
    if (shard.slots.first >= round_end_) {
      if (round_bytes_ >= kSharedCopiesBytesMax) return std::nullopt;
      round_bytes_ += copy_.size();
      round_end_ = shard.slots.last + 1u;
    }
    return ShardRequest{{"beach.shared", "import", copy_}};
  }

  void OnReply(const ShardReply& reply) override {
    Result<Answer> answer = AnswerOfShard(reply.bytes);
    if (!answer.ok()) {
      (step_ == Step::kChange ? refusal_ : failure_) = answer.error();
    } else if (step_ == Step::kChange) {
      is_word_ = static_cast<protocol::Tag>(reply.bytes.front()) == protocol::Tag::kWord;
      text_ = answer->bytes.value_or("");
    } else if (step_ == Step::kExport) {
      copy_ = std::move(answer->bytes).value_or("");
      charge_.Set(copy_.size());
      round_end_ = reply.slots.last + 1u;
    }
  }

  Result<bool> EndRound(protocol::Reply& reply) override {
    if (refusal_ && (failure_ || !MayRevealSharedState(*refusal_))) return *refusal_;
    if (failure_) {
      service_.metrics.writes_unknown.Add();
      return UnknownOutcome("it will reach all shards by itself, but one has replied: " +
                            failure_->message());
    }
    step_ = step_ == Step::kChange ? Step::kExport : Step::kImport;
    round_begin_ = round_end_;
    round_bytes_ = 0;
    if (round_begin_ < cluster::kSlots) return false;
    if (refusal_) return *refusal_;
    is_word_ ? reply.Word(text_) : reply.Bytes(text_);
    return true;
  }

 private:
  enum class Step : std::uint8_t { kChange, kExport, kImport };

  Service& service_;
  ShardRequest change_;
  Step step_ = Step::kChange;
  // The first shard's reply to the change is a refusal or a text.
  std::optional<Error> refusal_;
  std::string text_;
  bool is_word_ = false;
  std::optional<Error> failure_;  // of a later step
  std::string copy_;
  Charge charge_;
  // The slots from `round_begin_` to before `round_end_` get the copy in this round.
  std::size_t round_begin_ = 0;
  std::size_t round_end_ = 0;
  std::size_t round_bytes_ = 0;
};

}  // namespace

NewSpanning NewSharedChange(const SpanningContext& context) {
  return MakeSpanning<SharedChange>(context);
}

}  // namespace beachdb::service
