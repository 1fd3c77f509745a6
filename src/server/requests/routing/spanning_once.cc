// The spanning commands that need one round. Each shard gets the client's command, or the part of
// it that has the shard's keys.
#include <algorithm>
#include <span>
#include <string>
#include <utility>

#include "base/random.h"
#include "base/try.h"
#include "protocol/words.h"
#include "routing/spanning_command.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/keyspace.h"
#include "service/scan_arguments.h"

namespace beachdb::service {
namespace {

// Builds each shard's request from the client's command.
class OneRoundCommand : public CombiningCommand {
 public:
  std::optional<ShardRequest> RequestFor(const ShardRoute& shard) final {
    if (!Covers(coverage_, shard.slots)) return std::nullopt;
    if (keys_.empty()) return ShardRequest{{args_.begin(), args_.end()}};
    ShardRequest request{{args_[0]}};
    for (const Key& key : KeysIn(shard.slots)) {
      for (const std::string_view arg : args_.subspan(key.index, step_))
        request.args.push_back(arg);
    }
    if (request.args.size() == 1) return std::nullopt;
    for (const std::string_view arg : after_keys_) request.args.push_back(arg);
    return request;
  }

 protected:
  struct Key {
    cluster::Slot slot = 0;
    std::uint32_t index = 0;  // in the client's arguments

    friend auto operator<=>(const Key&, const Key&) = default;
  };

  // Gives the whole command to each shard that has slots of `coverage`. A command with keys is
  // divided instead, and the keys of one slot keep their order.
  explicit OneRoundCommand(const SpanningContext& context,
                           Coverage coverage = {cluster::SlotRange()})
      : CombiningCommand(context), args_(ArgumentsOf(context)), coverage_(std::move(coverage)) {
    const KeyIndexes keys = CommandOf(context).spec->KeysOf(args_);
    step_ = keys.step;
    after_keys_ = args_.subspan(std::min(keys.end, args_.size()));
    for (std::size_t i = keys.Front(); i != 0; i = keys.After(i))
      keys_.push_back({cluster::HashSlot(ClientKey(args_[i])), static_cast<std::uint32_t>(i)});
    std::sort(keys_.begin(), keys_.end());
  }

  std::span<const Key> KeysIn(cluster::SlotRange slots) const {
    return {std::ranges::lower_bound(keys_, slots.first, {}, &Key::slot),
            std::ranges::upper_bound(keys_, slots.last, {}, &Key::slot)};
  }

 private:
  Arguments args_;
  Arguments after_keys_;  // such as the path of JSON.MGET
  Coverage coverage_;
  std::size_t step_ = 1;
  std::vector<Key> keys_;
};

class SumOfShards final : public OneRoundCommand {
 public:
  explicit SumOfShards(const SpanningContext& context, std::int64_t sum_max = INT64_MAX,
                       Coverage coverage = {cluster::SlotRange()})
      : OneRoundCommand(context, std::move(coverage)), sum_max_(sum_max) {}

 private:
  Status Add(const ShardReply& source, Answer answer) override {
    if (answer.integer.value_or(-1) < 0) return Malformed(source);
    sum_ += std::min(*answer.integer, sum_max_ - sum_);
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    reply.Integer(sum_);
    return true;
  }

  const std::int64_t sum_max_;
  std::int64_t sum_ = 0;
};

// Replies with the string that all shards reply, such as OK or the digest of a script.
class SameOnShards final : public OneRoundCommand {
 public:
  // With kAny, a shard may reject the request because it lacks the script.
  enum class Needed : std::uint8_t { kAll, kAny };
  SameOnShards(const SpanningContext& context, Needed needed)
      : OneRoundCommand(context), needed_(needed) {}

 private:
  bool Tolerates(const Error& error) const override {
    return needed_ == Needed::kAny && error.code() == Code::kInvalidArgument;
  }
  Status Add(const ShardReply& source, Answer answer) override {
    if (!answer.bytes) return Malformed(source);
    is_word_ = static_cast<protocol::Tag>(source.bytes.front()) == protocol::Tag::kWord;
    text_ = *std::move(answer.bytes);
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    is_word_ ? reply.Word(text_) : reply.Bytes(text_);
    return true;
  }

  const Needed needed_;
  bool is_word_ = false;
  std::string text_;
};

class ValuesOfShards final : public OneRoundCommand {
 public:
  explicit ValuesOfShards(const SpanningContext& context)
      : OneRoundCommand(context),
        values_(CommandOf(context).spec->KeysOf(ArgumentsOf(context)).count()) {}

 private:
  Status Add(const ShardReply& source, Answer answer) override {
    const std::span<const Key> keys = KeysIn(source.slots);
    if (answer.items.size() != keys.size()) return Malformed(source);
    RETURN_IF_ERROR(charge_.Grow(source.bytes.size() + keys.size() * sizeof values_[0]));
    for (std::size_t i = 0; i < keys.size(); ++i)
      values_[keys[i].index - 1] = std::move(answer.items[i].bytes);
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    reply.Array(values_.size());
    for (const std::optional<std::string>& value : values_)
      value ? reply.Bytes(*value) : reply.Null();
    return true;
  }

  std::vector<std::optional<std::string>> values_;
  Charge charge_ = NewCharge();
};

// Implements SCRIPT EXISTS. A script exists only if every shard has it, so that a client loads a
// script that EVAL has stored on one shard.
class ScriptsOnAllShards final : public OneRoundCommand {
 public:
  explicit ScriptsOnAllShards(const SpanningContext& context)
      : OneRoundCommand(context), exists_(ArgumentsOf(context).size() - 2, true) {}

 private:
  Status Add(const ShardReply& source, Answer answer) override {
    if (answer.items.size() != exists_.size()) return Malformed(source);
    for (std::size_t i = 0; i < exists_.size(); ++i)
      exists_[i] = exists_[i] && answer.items[i].integer == 1;
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    reply.Array(exists_.size());
    for (const bool exists : exists_) reply.Integer(exists ? 1 : 0);
    return true;
  }

  std::vector<bool> exists_;
};

// Picks one of the shards' random keys. The chance of a shard is its share of the slots.
class RandomKeyOfShards final : public OneRoundCommand {
 public:
  explicit RandomKeyOfShards(const SpanningContext& context)
      : OneRoundCommand(context), random_(service_.environment.Seed()) {}

 private:
  Status Add(const ShardReply& source, Answer answer) override {
    if (!answer.bytes) return OkStatus();
    slots_ += source.slots.size();
    if (random_.Uniform(slots_) < source.slots.size()) chosen_ = std::move(answer);
    return OkStatus();
  }
  Result<bool> Combine(protocol::Reply& reply) override {
    WriteScalar(chosen_, reply);
    return true;
  }

  Random random_;
  std::uint64_t slots_ = 0;
  Answer chosen_;
};

}  // namespace

NewSpanning NewSpanningMGet(const SpanningContext& context) {
  return MakeSpanning<ValuesOfShards>(context);
}

// Only some shards would notice these errors, and the others would apply their parts.
NewSpanning NewSpanningMSet(const SpanningContext& context) {
  const Arguments args = ArgumentsOf(context);
  if (args.size() % 2 == 0) return WrongArity("mset");
  for (std::size_t i = 2; i < args.size(); i += 2)
    RETURN_IF_ERROR(CheckValueSize(context.service, args[i].size()));
  return NewOnEveryShard(context);
}

NewSpanning NewSumOverKeys(const SpanningContext& context) {
  return MakeSpanning<SumOfShards>(context);
}

NewSpanning NewSpanningCount(const SpanningContext& context) {
  ASSIGN_OR_RETURN(const RangeQuery query,
                   ParseRangeQuery(ArgumentsOf(context), 1, *context.pipeline.client.login.user));
  return MakeSpanning<SumOfShards>(context, query.limit, CoverageOfListing(context));
}

NewSpanning NewAnyShardHas(const SpanningContext& context) {
  return MakeSpanning<SumOfShards>(context, 1);
}

NewSpanning NewSpanningRandomKey(const SpanningContext& context) {
  return MakeSpanning<RandomKeyOfShards>(context);
}

NewSpanning NewOnEveryShard(const SpanningContext& context) {
  return MakeSpanning<SameOnShards>(context, SameOnShards::Needed::kAll);
}

NewSpanning NewScriptManagement(const SpanningContext& context) {
  const std::string subcommand = protocol::Lower(ArgumentsOf(context)[1]);
  if (subcommand == "show") return MakeSpanning<SameOnShards>(context, SameOnShards::Needed::kAny);
  if (subcommand == "load" || subcommand == "flush" || subcommand == "restore" ||
      subcommand == "delete")
    return CommandOf(context).spec->name == "function" ? NewSharedChange(context)
                                                       : NewOnEveryShard(context);
  if (subcommand == "exists") return MakeSpanning<ScriptsOnAllShards>(context);
  return std::unique_ptr<SpanningCommand>();
}

}  // namespace beachdb::service
