#include "service/sharded/shard_audit.h"

#include <vector>

#include "base/json_object.h"
#include "service/keyspace.h"
#include "service/pipeline.h"

namespace beachdb::service {
namespace {

// Appends the name and the keys of a command. The other arguments may be secret.
void AppendAuditExample(const CommandSpec& spec, Arguments args, KeyForm form, std::string& text) {
  constexpr std::size_t kExampleBytesMax = 200;
  if (text.size() >= kExampleBytesMax) return;
  text.append(text.empty() ? "" : "; ").append(spec.name);
  const KeyIndexes keys = spec.keys.first == 0 ? KeyIndexes() : spec.KeysOf(args);
  for (std::size_t i = keys.Front(); i != 0 && text.size() < kExampleBytesMax; i = keys.After(i)) {
    const std::string_view key = form == KeyForm::kAsStored ? ClientKey(args[i]) : args[i];
    text.append(" ").append(key.substr(0, kExampleBytesMax / 2));
  }
}

std::string AuditExampleOf(const ShardAudit::Request& request) {
  const Pipeline& pipeline = request.pipeline;
  std::string text;
  for (std::size_t i = request.index + 1; i < pipeline.After(request.index); ++i) {
    const Command& member = pipeline.commands()[i];
    if (member.spec != nullptr)
      AppendAuditExample(*member.spec, pipeline.ArgsOf(member), KeyForm::kAsStored, text);
  }
  AppendAuditExample(request.spec, request.args, KeyForm::kAsSent, text);
  return text;
}

}  // namespace

bool ShardAudit::Begin(const cluster::Layout& layout) {
  MutexLock lock(mu_);
  if (is_running_.exchange(true)) return false;
  layout_ = layout;
  return true;
}

Placement ShardAudit::Place(const Request& request) {
  const CommandSpec& spec = request.spec;
  const std::uint64_t connection = request.pipeline.connection;
  Placement placement =
      spec.is(Special::kExec)
          ? PlacementOf(layout_, request.pipeline, request.index)
          : PlacementOf(layout_, spec, request.args, request.database, KeyForm::kAsSent);
  const auto watch = watched_.find(connection);
  const bool is_watching = watch != watched_.end();
  if (is_watching && (spec.is(Special::kWatch) || spec.is(Special::kExec)))
    placement = Enclose(watch->second, placement);
  if (spec.is(Special::kWatch)) {
    if (placement.kind == Placement::Kind::kSlot) watched_[connection] = placement;
  } else if (is_watching && (spec.is(Special::kExec) || spec.is(Special::kUnwatch) ||
                             spec.is(Special::kDiscard) || spec.name == "reset")) {
    watched_.erase(watch);
  }
  return placement;
}

void ShardAudit::Note(const Request& request) {
  MutexLock lock(mu_);
  if (!is_running()) return;
  ++requests_;
  const Placement::Kind kind = Place(request).kind;
  if (kind != Placement::Kind::kCrossSlot && kind != Placement::Kind::kUnsupported) return;
  Finding& finding = findings_[{request.spec.name, request.database, kind}];
  if (finding.count++ > 0) return;
  finding.example = AuditExampleOf(request);
  finding.client = request.client;
}

std::string ShardAudit::End() {
  MutexLock lock(mu_);
  is_running_ = false;
  std::vector<std::string> refused;
  refused.reserve(findings_.size());
  for (const auto& [key, finding] : findings_) {
    const auto& [command, database, kind] = key;
    refused.push_back(
        JsonObject()
            .Add("command", command)
            .Add("database", database)
            .Add("reason", kind == Placement::Kind::kCrossSlot ? "cross-slot" : "unsupported")
            .Add("count", finding.count)
            .Add("example", finding.example)
            .Add("client", finding.client)
            .Text());
  }
  std::string json =
      JsonObject().Add("requests", requests_).Raw("refused", JsonArray(refused)).Text();
  requests_ = 0;
  findings_.clear();
  watched_.clear();
  return json;
}

}  // namespace beachdb::service
