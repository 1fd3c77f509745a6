#include "routing/division.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/try.h"
#include "service/errors.h"
#include "service/session/session.h"
#include "service/time_units.h"
#include "service/write/watches.h"

namespace beachdb::service {
namespace {

constexpr std::size_t kUsualCommands = 32;

bool SendsScriptText(const CommandSpec* spec) {
  return spec != nullptr && spec->has(kScripting) &&
         (spec->name == "eval" || spec->name == "eval_ro");
}

bool SendsScriptDigest(const CommandSpec* spec) {
  return spec != nullptr && spec->has(kScripting) && spec->name.starts_with("evalsha");
}

// Returns whether the command must wait for all earlier ones even in slot order. A message
// announces earlier writes, and the SELECT of a transaction must take effect in order.
bool FollowsAllEarlier(const Pipeline& pipeline, std::size_t index) {
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const CommandSpec* const spec = pipeline.commands()[i].spec;
    if (spec != nullptr && (spec->name == "publish" || spec->is(Special::kSelect))) return true;
  }
  return false;
}

}  // namespace

Division::Outcome Division::Divide(std::vector<Part>& parts) {
  const Pipeline& pipeline = *pipeline_;
  assignments_.reserve(std::min(pipeline.commands().size() - pipeline.next, kUsualCommands));
  for (std::size_t i = pipeline.next; i < pipeline.commands().size(); i = pipeline.After(i)) {
    if (!held_.Has(i) && !Assign(i)) break;
    has_gap_ = has_gap_ || held_.Has(i);
    if (blocks_) break;
  }
  if (unconfirmed_) return CheckScript(parts);
  if (IsWholePipeline()) {
    AddPart(parts, pipeline_, first_route_);
  } else {
    CopyInto(parts);
  }
  return outcome_;
}

Result<Placement> Division::Place(std::size_t index) const {
  using enum Placement::Kind;
  const Command& command = pipeline_->commands()[index];
  // Without a view, it only matters whether the command touches data, and any layout tells that.
  if (view_ == nullptr) return PlacementOf(cluster::Layout(), *pipeline_, index);
  Placement placement = PlacementOf(view_->layout, *pipeline_, index);
  if (placement.kind == kUnsupported) return UnsupportedWhenSharded(*command.spec);
  if (Watch* const watch = command.watch.get()) {
    if (watch->slot) placement = Enclose(placement, {kSlot, {*watch->slot, *watch->slot}, true});
    if (placement.kind == kCrossSlot && command.spec->is(Special::kWatch))
      watch->spans_slots = true;
    // A WATCH that was accepted may be placed again, so only EXEC fails for the others.
    if (watch->spans_slots && command.spec->is(Special::kExec)) placement.kind = kCrossSlot;
    if (placement.kind == kSlot) watch->slot = placement.slots.first;
  }
  if (placement.kind == kCrossSlot) return CrossSlotError();
  return placement;
}

bool Division::Assign(std::size_t index) {
  using enum Placement::Kind;
  const Pipeline& pipeline = *pipeline_;
  const Command& command = pipeline.commands()[index];
  const bool is_first = index == pipeline.next;
  const auto end_with = [&](Outcome outcome) {
    if (is_first) outcome_ = outcome;
    return false;
  };
  const auto refuse = [&](const Error& why) {
    context_.service.metrics.Of(*command.spec).failed.Add();
    context_.service.metrics.info.AddError(why);
    held_.Refuse(pipeline, index, why);
    return true;
  };

  const bool blocks = pipeline.WaitMsAt(index).has_value();
  if (blocks && !is_first) return false;
  blocks_ = blocks;

  const Result<Placement> placement = Place(index);
  if (!placement.ok()) return refuse(placement.error());
  if (placement->kind == kNode) {
    const bool awaits_shards = pipeline.route == Route::kSession && pipeline.reads.latest;
    if (awaits_shards && (view_ == nullptr || std::ranges::any_of(view_->shards, HasSplit)))
      return end_with(Outcome::kAwaitsView);
    assignments_.push_back({index, nullptr, false});
    return true;
  }
  if (view_ == nullptr) return end_with(Outcome::kAwaitsView);
  const ShardRoute& route = view_->RouteOf(placement->slots.first);
  if (HasSplit(route)) return end_with(Outcome::kAwaitsView);
  const bool spans = placement->kind == kShards || !route.slots.Contains(placement->slots.last);
  if (spans && !(is_first && options_.ignores_span)) return end_with(Outcome::kSpans);
  if (Status here = CheckLeader(command, *placement, route); !here.ok()) {
    held_.Refuse(pipeline, index, here.error());
    return true;
  }

  const bool is_write =
      pipeline.route == Route::kWrite && (command.spec->route != Route::kRead || blocks);
  const Assignment assignment{index, &route, is_write};
  if (!OrderAllows(assignment, pipeline.client.in_slot_order && FollowsAllEarlier(pipeline, index)))
    return false;
  if (is_write && !NoteScripts(index, route)) return false;
  assignments_.push_back(assignment);
  return true;
}

Status Division::CheckLeader(const Command& command, const Placement& placement,
                             const ShardRoute& route) {
  const Service& service = context_.service;
  if (!pipeline_->client.on_cluster_port || !options_.may_redirect || service.sharding == nullptr ||
      !protocol::IsResp(pipeline_->client.dialect))
    return OkStatus();
  const bool has_hashed_key = placement.kind == Placement::Kind::kSlot && placement.has_key &&
                              view_->layout.IsHashed(command.database);
  const bool in_transaction = command.watch != nullptr || command.spec->is(Special::kExec) ||
                              context_.session.is_watching();
  // A client that followed every election would chase a leader that may not last.
  if (!has_hashed_key || in_transaction || route.leader == 0 ||
      route.leader == context_.loop.Self(service) ||
      context_.loop.now < Later(route.leader_since, kSecond))
    return OkStatus();
  if (status_ == nullptr) status_ = service.sharding->status();
  if (status_ == nullptr) return OkStatus();
  const auto leader =
      std::ranges::find(status_->nodes, route.leader, &cluster::ShardingStatus::Node::id);
  if (leader == status_->nodes.end() || !leader->live || leader->report.cluster_address.empty())
    return OkStatus();
  // Redis writes an IPv6 address without brackets.
  std::string address = leader->report.cluster_address;
  std::erase_if(address, [](char c) { return c == '[' || c == ']'; });
  return InvalidArgument(fmt::format("MOVED {} {}", placement.slots.first, address));
}

bool Division::OrderAllows(const Assignment& next, bool follows_all) {
  const bool several =
      has_several_shards_ || (first_route_ != nullptr && next.route != first_route_);
  const bool writes = has_write_ || next.is_write;
  const bool keeps_order = keeps_order_ || follows_all || !pipeline_->client.in_slot_order;
  // While many replies are held, only the commands that they wait for may run.
  if (several && ((writes && keeps_order) || held_.bytes() >= Pipeline::kBytesMax)) return false;
  if (first_route_ == nullptr) first_route_ = next.route;
  has_several_shards_ = several;
  has_write_ = writes;
  keeps_order_ = keeps_order;
  return true;
}

bool Division::NoteScripts(std::size_t index, const ShardRoute& route) {
  const Pipeline& pipeline = *pipeline_;
  const bool follows_eval = has_eval_;
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    const Command& command = pipeline.commands()[i];
    if (SendsScriptText(command.spec)) {
      script_texts_.Remember(pipeline.ArgsOf(command)[1],
                             context_.service.settings.client_memory / 64);
      has_eval_ = true;
    }
    if (!SendsScriptDigest(command.spec)) continue;
    const std::string_view digest = pipeline.ArgsOf(command)[1];
    auto missing = script_texts_.MissingOn(route.number, digest);
    if (!missing) continue;
    if (missing->source == 0) {
      // An earlier command of this run may be about to store the text.
      if (follows_eval) return false;
    } else if (script_check_.IsConfirmed(missing->text)) {
      texts_.emplace_back(i, std::move(missing->text));
    } else {
      if (index == pipeline.next) unconfirmed_ = {digest, *std::move(missing)};
      return false;
    }
  }
  return true;
}

// The children of a shard inherit its scripts, so any of them can answer.
Division::Outcome Division::CheckScript(std::vector<Part>& parts) {
  const auto& [digest, missing] = *unconfirmed_;
  const ShardRoute& source = view_->RouteOf(cluster::SlotsOf(missing.source).first);
  if (HasSplit(source)) return Outcome::kAwaitsView;
  parts.push_back(script_check_.Begin(context_, *pipeline_, source, digest, missing.text));
  return Outcome::kDivided;
}

// Reads that follow a write in their pipeline run like any other reads if their part has no write.
Route Division::RouteOf(const ShardRoute* shard) const {
  if (pipeline_->route != Route::kWrite) return pipeline_->route;
  const bool writes = std::ranges::any_of(assignments_, [shard](const Assignment& assignment) {
    return assignment.is_write && assignment.route == shard;
  });
  return writes ? Route::kWrite : Route::kRead;
}

// A blocking command is always copied. Its shard may still know the pipeline after the wait has
// ended, so the pipeline must not go on to another shard.
bool Division::IsWholePipeline() const {
  return !assignments_.empty() &&
         pipeline_->After(assignments_.back().command) == pipeline_->commands().size() &&
         !has_several_shards_ && !has_gap_ && !blocks_ && texts_.empty() &&
         RouteOf(first_route_) == pipeline_->route;
}

void Division::CopyInto(std::vector<Part>& parts) {
  struct Copied {
    const ShardRoute* route;
    PipelineRef pipeline;
    std::vector<std::size_t> origins = {};
  };
  std::vector<Copied> copies;
  copies.reserve(std::min(assignments_.size(), view_ != nullptr ? view_->shards.size() : 1));
  const ShardRoute* route = first_route_;
  for (const Assignment& assignment : assignments_) {
    const std::size_t index = assignment.command;
    const bool is_first = index == pipeline_->next;
    // A large command is the last of its pipeline, and needs no copy once it is the first of a run.
    if (!is_first && pipeline_->SizeOf(index) >= Pipeline::kBytesMax) break;
    if (assignment.route != nullptr) route = assignment.route;
    auto copy = std::ranges::find(copies, route, &Copied::route);
    Status copied;
    if (copy == copies.end()) {
      copy = copies.insert(copy, {route, NewPartOf(*pipeline_, context_)});
      // Space for all of a short pipeline costs less than growing the buffers step by step.
      if (constexpr std::size_t kShortBytes = 4096; pipeline_->size() <= kShortBytes) {
        copy->origins.reserve(assignments_.size());
        copied = copy->pipeline->ReserveFor(*pipeline_);
      }
    }
    if (copied.ok()) copied = Copy(index, *copy->pipeline, copy->origins);
    if (copied.ok()) continue;
    if (is_first) held_.Refuse(*pipeline_, index, copied.error());
    break;
  }
  parts.reserve(parts.size() + copies.size());
  for (Copied& copy : copies) {
    if (copy.origins.empty()) continue;
    Pipeline& part = *copy.pipeline;
    part.route = RouteOf(copy.route);
    part.reads.data = pipeline_->reads.data;
    part.reads.bodies = pipeline_->reads.bodies;
    // Even after READONLY, a read sees the earlier writes of its own pipeline.
    part.reads.latest = pipeline_->reads.latest || pipeline_->route == Route::kWrite;
    part.Account();
    AddPart(parts, std::move(copy.pipeline), copy.route);
    parts.back().origins = std::move(copy.origins);
  }
}

Status Division::Copy(std::size_t index, Pipeline& part, std::vector<std::size_t>& origins) const {
  const Pipeline& pipeline = *pipeline_;
  const auto first_index = [](const auto& text) { return text.first; };
  auto text = std::ranges::lower_bound(texts_, index, {}, first_index);
  std::size_t text_bytes = 0;
  for (auto each = text; each != texts_.end() && each->first < pipeline.After(index); ++each)
    text_bytes += each->second->size();
  RETURN_IF_ERROR(part.ReserveFor(pipeline, index, text_bytes));
  for (std::size_t i = index; i < pipeline.After(index); ++i) {
    origins.push_back(i);
    Command command = pipeline.commands()[i];
    const Arguments args = pipeline.ArgsOf(command);
    if (text == texts_.end() || text->first != i) {
      part.AddStored(std::move(command), args);
      continue;
    }
    command.spec = context_.service.commands.Find(command.spec->writes() ? "eval" : "eval_ro");
    std::vector<std::string_view> with_text(args.begin(), args.end());
    with_text[0] = command.spec->name;
    with_text[1] = *(text++)->second;
    part.AddStored(std::move(command), with_text);
  }
  return OkStatus();
}

void Division::AddPart(std::vector<Part>& parts, PipelineRef part, const ShardRoute* route) const {
  part->routing.served_by = 0;
  parts.push_back(route == nullptr ? PartOnNode(context_, std::move(part), view_)
                                   : PartOnShard(context_, std::move(part), *route));
}

void NoteStoredScripts(ScriptTexts& texts, Part& part) {
  const Pipeline& pipeline = *part.pipeline();
  if (part.was_refused() || pipeline.route != Route::kWrite) return;
  for (std::size_t i = part.from(); i < part.to(); ++i) {
    const Command& command = pipeline.commands()[i];
    if (SendsScriptText(command.spec)) texts.NoteStored(pipeline.ArgsOf(command)[1], part.shard());
  }
}

}  // namespace beachdb::service
