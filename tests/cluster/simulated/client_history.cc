#include "tests/cluster/simulated/client_history.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "tests/engine/concurrency/linearizability.h"

namespace beachdb::cluster_test {
namespace {

using KeyHistory = std::vector<const ClientOperation*>;

bool IsDone(const ClientOperation& op) { return op.outcome == ClientOperation::Outcome::kDone; }
bool IsRefused(const ClientOperation& op) {
  return op.outcome == ClientOperation::Outcome::kNotApplied;
}

std::string Show(const ClientOperation& op) {
  return fmt::format("\n  {} {} of {} [{}, {}] {}", op.writes ? "write" : "read", op.id, op.key,
                     op.called, op.returned, op.about);
}

// An operation on a key that only grows, with the key's size before and after the operation.
struct Growth {
  const ClientOperation* op;
  std::uint64_t before;
  std::uint64_t after;
};

// The sizes give the only possible order of the operations, so it suffices to compare that order
// with real time and with the order in each pipeline.
std::string CheckOrder(const std::vector<Growth>& steps) {
  for (const Growth& first : steps) {
    if (!IsDone(*first.op)) continue;
    for (const Growth& second : steps) {
      const bool follows = first.op->returned < second.op->called ||
                           (first.op->called == second.op->called && first.op < second.op);
      if (follows && first.after > second.before)
        return "an operation has missed the effect of an earlier one:" + Show(*first.op) +
               Show(*second.op);
    }
  }
  return "";
}

std::string CheckList(const KeyHistory& ops) {
  const std::string& last = ops.back()->text;
  std::map<std::uint64_t, std::pair<std::size_t, std::size_t>> places;
  for (std::size_t at = 0, end = 0; at < last.size(); at = end) {
    end = last.find(';', at) + 1;
    if (end == 0) return "the list ends inside an element: " + last;
    const std::uint64_t id = std::stoull(last.substr(at, end - at));
    if (!places.emplace(id, std::pair(at, end)).second)
      return fmt::format("write {} of {} was applied twice", id, ops.back()->key);
  }
  std::vector<Growth> steps;
  for (const ClientOperation* op : ops) {
    if (!op->writes) {
      if (!IsDone(*op)) continue;
      if (!last.starts_with(op->text)) return "a read saw a write that was lost:" + Show(*op);
      if (!op->stale) steps.push_back({op, op->text.size(), op->text.size()});
    } else if (const auto place = places.extract(op->id); place.empty()) {
      if (IsDone(*op)) return "an acknowledged write was lost:" + Show(*op);
    } else {
      const auto [begin, end] = place.mapped();
      if (IsRefused(*op)) return "a refused write was applied:" + Show(*op);
      if (IsDone(*op) && op->number != end) return "a write got the wrong reply:" + Show(*op);
      steps.push_back({op, begin, end});
    }
  }
  if (!places.empty()) return fmt::format("no client has appended {}", places.begin()->first);
  return CheckOrder(steps);
}

std::string CheckCounter(const KeyHistory& ops) {
  std::vector<Growth> steps;
  std::set<std::uint64_t> results;
  for (const ClientOperation* op : ops) {
    if (!IsDone(*op)) continue;
    std::uint64_t possible = 0;
    for (const ClientOperation* other : ops)
      possible += other->writes && !IsRefused(*other) && other->called < op->returned ? 1 : 0;
    if (op->number > possible) return "the counter exceeds its increments:" + Show(*op);
    if (op->writes && !results.insert(op->number).second)
      return "two increments have the same result:" + Show(*op);
    steps.push_back({op, op->number - (op->writes ? 1 : 0), op->number});
  }
  return CheckOrder(steps);
}

std::string CheckRegister(const KeyHistory& ops) {
  using concurrency::KeyOp;
  std::set<std::uint64_t> seen;
  for (const ClientOperation* op : ops) {
    if (!op->writes && IsDone(*op)) seen.insert(op->number);
  }
  std::vector<KeyOp> checked;
  for (const ClientOperation* op : ops) {
    if (IsDone(*op)) {
      checked.push_back({op->writes ? KeyOp::Kind::kWrite : KeyOp::Kind::kRead,
                         op->writes ? op->id : op->number, op->called, op->returned});
    } else if (op->writes && seen.contains(op->id)) {
      // An unknown write that no read has seen explains nothing, and would slow down the search.
      if (IsRefused(*op)) return "a refused write was applied:" + Show(*op);
      checked.push_back({KeyOp::Kind::kWrite, op->id, op->called, concurrency::kNever});
    }
  }
  if (concurrency::IsLinearizable(std::move(checked))) return "";
  std::string text = "the history of a key is not linearizable:";
  for (const ClientOperation* op : ops) text += Show(*op);
  return text;
}

std::string CheckExpiring(const KeyHistory& ops) {
  std::uint64_t exists_by = ClientOperation::kNever;
  bool refused = false;
  for (const ClientOperation* op : ops) {
    refused = refused || (op->writes && IsRefused(*op));
    if (IsDone(*op) && (op->writes || op->number != 0))
      exists_by = std::min(exists_by, op->returned);
  }
  for (const ClientOperation* found : ops) {
    if (found->writes || !IsDone(*found) || found->number == 0) continue;
    if (refused) return "a refused write was applied:" + Show(*found);
    for (const ClientOperation* missed : ops) {
      if (!missed->writes && IsDone(*missed) && missed->number == 0 && missed->called > exists_by &&
          missed->returned < found->called)
        return "an expired key has come back:" + Show(*missed) + Show(*found);
    }
  }
  return "";
}

std::string CheckChannel(const KeyHistory& ops) {
  std::set<std::uint64_t> published;
  for (const ClientOperation* op : ops) {
    if (op->writes && !IsRefused(*op)) published.insert(op->id);
  }
  std::set<std::pair<std::uint64_t, std::uint64_t>> delivered;
  for (const ClientOperation* op : ops) {
    if (op->writes) continue;
    if (!published.contains(op->number)) return "a refused message was delivered:" + Show(*op);
    if (!delivered.emplace(op->id, op->number).second)
      return "a message was delivered twice:" + Show(*op);
  }
  return "";
}

}  // namespace

std::string FindViolation(const std::vector<ClientOperation>& history) {
  constexpr std::string (*kChecksByType[])(const KeyHistory&) = {
      CheckList, CheckCounter, CheckRegister, CheckExpiring, CheckChannel};
  std::map<std::string, KeyHistory> keys;
  for (const ClientOperation& op : history) keys[op.key].push_back(&op);
  for (const auto& [key, ops] : keys) {
    std::string violation = kChecksByType[static_cast<int>(ops.front()->type)](ops);
    if (!violation.empty()) return violation;
  }
  return "";
}

}  // namespace beachdb::cluster_test
