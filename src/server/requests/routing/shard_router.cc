#include "routing/shard_router.h"

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/reply_size.h"
#include "routing/division.h"
#include "routing/held_replies.h"
#include "routing/key_count_poll.h"
#include "routing/scatter.h"
#include "routing/script_texts.h"
#include "routing/shard_parts.h"
#include "service/dispatch/run.h"
#include "service/session/session.h"

namespace beachdb::service {
namespace {

class ShardRouter final : public Router {
 public:
  ShardRouter(DispatchContext& context, ScriptTexts& script_texts)
      : context_(context),
        script_texts_(script_texts),
        held_(context.service.memory, context.session.memory()) {}

  void Begin(Run& run) override {
    run_ = &run;
    sent_ = context_.loop.now;
    pipeline().timing = {sent_, sent_, sent_, run.next()};
    script_check_ = {};
    poll_ = {};
  }

  std::optional<std::span<Part>> Divide() override {
    if (!CreateParts()) return std::nullopt;
    return parts_;
  }

  void Collect() override {
    if (poll_.is_open()) {
      poll_.End(parts_, pipeline());
    } else if (script_check_.is_open()) {
      script_check_.End(script_texts_, parts_.front());
    } else if (scatter_ != nullptr) {
      for (const Part& part : parts_) Summarize(part);
      scatter_->Collect(parts_);
      if (scatter_->done()) scatter_.reset();
    } else {
      for (Part& part : parts_) {
        NoteStoredScripts(script_texts_, part);
        Summarize(part);
      }
      TakeReplies();
    }
    parts_.clear();
    SendHeldReplies();
  }

  void GiveUp(const Error& why) override {
    if (scatter_ != nullptr) std::exchange(scatter_, nullptr)->GiveUp(why);
    for (std::size_t i = run_->next(); i < pipeline().commands().size(); i = pipeline().After(i)) {
      if (!held_.Has(i)) held_.Refuse(pipeline(), i, why);
    }
    SendHeldReplies();
  }

  bool has_open_command() const override { return scatter_ != nullptr; }
  bool holds_replies() const override { return !held_.empty(); }
  std::uint64_t deadline() const override { return poll_.deadline(); }

 private:
  // The replies of a copy that are neither sent nor held yet.
  struct Unsent {
    bool empty() const { return next == part->to(); }
    std::size_t origin() const { return part->origins[next]; }

    const Part* part;
    std::string_view replies;
    std::size_t next = 0;  // the copy's command that the first of them answers
  };

  Pipeline& pipeline() const { return *run_->pipeline(); }

  // Returns false if the run must wait for the next view.
  bool CreateParts() {
    const ShardView* const view = context_.loop.View(context_.service);
    if (scatter_ != nullptr) return view != nullptr && scatter_->Divide(*view, parts_);
    if (view != nullptr && poll_.Begin(context_, pipeline(), *view, parts_)) return true;
    // A command that has begun to wait would start anew on another node.
    Division::Options options{.may_redirect = !run_->has_begun_to_wait()};
    const auto divide = [&] {
      return Division(context_, run_->pipeline(), view, held_, script_texts_, script_check_,
                      options)
          .Divide(parts_);
    };
    Division::Outcome outcome = divide();
    if (outcome == Division::Outcome::kSpans) {
      scatter_ = Scatter::Begin(context_, pipeline(), *view, held_, script_texts_);
      if (scatter_ != nullptr) return scatter_->Divide(*view, parts_);
      options.ignores_span = true;
      outcome = divide();
    }
    return outcome == Division::Outcome::kDivided;
  }

  // Notes the times of a copy, and the database that its transactions have selected.
  void Summarize(const Part& part) const {
    if (part.was_refused() || part.origins.empty()) return;
    Pipeline& own = pipeline();
    const Pipeline& copy = *part.pipeline();
    if (copy.outcome.selected && copy.outcome.selected->command < part.origins.size())
      own.outcome.selected = {part.origins[copy.outcome.selected->command],
                              copy.outcome.selected->database};
    if (copy.timing.run < own.timing.run) return;
    own.timing = copy.timing;
    own.timing.slowest = part.origins[copy.timing.slowest];
    // The time of a wait does not count as the command's latency.
    if (!run_->may_block()) own.timing.sent = sent_;
  }

  // Sends the replies of the copies that are next in order, and holds the others.
  void TakeReplies() {
    std::vector<Unsent> unsent;
    for (Part& part : parts_) {
      if (part.origins.empty() || part.to() == 0) continue;
      const std::size_t end = part.origins[part.to() - 1] + 1;
      if (part.origins.front() == run_->next() && end - run_->next() == part.to()) {
        run_->Answer(end, part.replies());
      } else {
        unsent.reserve(parts_.size());
        unsent.push_back({&part, part.replies()});
      }
    }
    // The run examines each answer, which costs more than a read. Reads therefore share one.
    if (pipeline().route == Route::kRead) SendMerged(unsent);
    for (Unsent& rest : unsent) {
      while (!rest.empty()) {
        const std::size_t origin = rest.origin();
        held_.Put(origin, std::string(TakeReply(rest)));
      }
    }
  }

  void SendMerged(std::span<Unsent> unsent) {
    std::size_t bytes = 0;
    for (const Unsent& rest : unsent) bytes += rest.replies.size();
    std::string merged;
    merged.reserve(std::min(bytes, Budget::kSmall));
    std::size_t end = run_->next();
    const auto is_next = [&end](const Unsent& rest) {
      return !rest.empty() && rest.origin() == end;
    };
    for (auto rest = std::ranges::find_if(unsent, is_next); rest != unsent.end();
         rest = std::ranges::find_if(unsent, is_next)) {
      merged += TakeReply(*rest);
      end = pipeline().After(end);
      if (merged.size() >= Budget::kSmall) run_->Answer(end, merged);
    }
    if (end != run_->next()) run_->Answer(end, merged);
  }

  // The result is valid until the next call. REQUIRES: !rest.empty().
  std::string_view TakeReply(Unsent& rest) {
    const Pipeline& copy = *rest.part->pipeline();
    const std::size_t origin = rest.origin();
    rest.next = copy.After(rest.next);
    if (const std::optional<std::size_t> size = SizeOfFirstReply(rest.replies, copy.client.dialect))
      return std::exchange(rest.replies, rest.replies.substr(*size)).substr(0, *size);
    refusal_.clear();
    pipeline().Refuse(origin, MalformedReplyError(), refusal_);
    return refusal_;
  }

  void SendHeldReplies() {
    while (held_.Has(run_->next())) {
      std::string reply = held_.Take(run_->next());
      run_->Answer(pipeline().After(run_->next()), reply);
    }
  }

  DispatchContext& context_;
  ScriptTexts& script_texts_;
  HeldReplies held_;
  // The remaining fields belong to the present run.
  Run* run_ = nullptr;
  std::uint64_t sent_ = 0;
  std::unique_ptr<Scatter> scatter_;
  ScriptCheck script_check_;
  KeyCountPoll poll_;
  std::vector<Part> parts_;
  std::string refusal_;  // see TakeReply
};

}  // namespace

std::unique_ptr<Router> ShardRouters::NewRouter(DispatchContext& context) {
  return std::make_unique<ShardRouter>(context, script_texts_);
}

}  // namespace beachdb::service
