// Generates random reads and writes, and runs them on a transaction or on a sorted map. Both return
// what the step has observed as text, so a test can compare the two.
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>

#include "base/random.h"
#include "beachdb/db.h"

namespace beachdb::transaction_steps {

using Contents = std::map<std::string, std::string>;

// All keys of the steps are in [kLowest, kBeyond).
inline constexpr const char* kLowest = "k";
inline constexpr const char* kBeyond = "l";

struct Step {
  enum class Op : std::uint8_t { kGet, kMultiGet, kScan, kPut, kDelete, kDeleteRange, kAppend };
  Op op = Op::kGet;
  std::string key;    // also the lower bound of a range
  std::string end;    // greater than `key`; the upper bound of a range, or a second key
  std::string value;  // also the target of seeks
  std::string moves;  // F and L seek to the ends, S and R to the target; n and p step

  bool writes() const { return op >= Op::kPut; }
};

// Returns one of 2 * `count` keys. Half of them are the direct successors of the others.
inline std::string RandomKey(Random& random, std::uint64_t count) {
  std::string key = kLowest + std::to_string(100 + random.Uniform(count));
  if (random.OneIn(4)) key.push_back('\0');
  return key;
}

inline Step RandomStep(Random& random, std::uint64_t keys, const std::string& value) {
  using Op = Step::Op;
  static constexpr Op kOps[] = {Op::kGet, Op::kMultiGet, Op::kScan,   Op::kScan,
                                Op::kPut, Op::kPut,      Op::kPut,    Op::kPut,
                                Op::kPut, Op::kDelete,   Op::kAppend, Op::kDeleteRange};
  Step step{kOps[random.Uniform(std::size(kOps))], RandomKey(random, keys), RandomKey(random, keys),
            value, ""};
  if (step.end < step.key) std::swap(step.key, step.end);
  if (step.end == step.key) step.end.push_back('\0');
  if (step.op != Op::kScan) return step;
  if (random.OneIn(2)) step.key = kLowest;
  if (random.OneIn(2)) step.end = kBeyond;
  step.value = RandomKey(random, keys);
  for (std::uint64_t seeks = 1 + random.Uniform(2); seeks > 0; --seeks) {
    step.moves += "FLSR"[random.Uniform(4)];
    for (std::uint64_t turns = random.Uniform(3); turns > 0; --turns) {
      step.moves.append(1 + random.Uniform(4), random.OneIn(2) ? 'n' : 'p');
    }
  }
  return step;
}

inline std::string RunScan(const Step& step, Iterator& it) {
  std::string seen;
  for (const char move : step.moves) {
    if (move == 'F') it.SeekToFirst();
    if (move == 'L') it.SeekToLast();
    if (move == 'S') it.Seek(step.value);
    if (move == 'R') it.SeekForPrev(step.value);
    if (move == 'n' && it.Valid()) it.Next();
    if (move == 'p' && it.Valid()) it.Prev();
    if (!it.status().ok()) return it.status().ToString();
    seen += it.Valid() ? std::string(it.key()) + "=" + std::string(it.value()) + " " : "- ";
  }
  return seen;
}

inline std::string RunScan(const Step& step, const Contents& all) {
  const Contents part(all.lower_bound(step.key), all.lower_bound(step.end));
  const auto before = [&](auto it) { return it == part.begin() ? part.end() : std::prev(it); };
  auto it = part.end();
  std::string seen;
  for (const char move : step.moves) {
    if (move == 'F') it = part.begin();
    if (move == 'L') it = before(part.end());
    if (move == 'S') it = part.lower_bound(step.value);
    if (move == 'R') it = before(part.upper_bound(step.value));
    if (move == 'n' && it != part.end()) ++it;
    if (move == 'p' && it != part.end()) it = before(it);
    seen += it != part.end() ? it->first + "=" + it->second + " " : "- ";
  }
  return seen;
}

inline std::string RunStep(const Step& step, Transaction& txn) {
  switch (step.op) {
    case Step::Op::kGet: {
      const auto value = txn.Get(step.key);
      return value.ok() ? value->value_or("-") : value.error().ToString();
    }
    case Step::Op::kMultiGet: {
      const auto values = txn.MultiGet({step.key, step.end});
      if (!values.ok()) return values.error().ToString();
      return (*values)[0].value_or("-") + " " + (*values)[1].value_or("-");
    }
    case Step::Op::kScan: {
      Iterator it = txn.NewIterator({.lower = step.key, .upper = step.end});
      return RunScan(step, it);
    }
    case Step::Op::kPut:
      return txn.Put(step.key, step.value).ToString();
    case Step::Op::kDelete:
      return txn.Delete(step.key).ToString();
    case Step::Op::kDeleteRange:
      return txn.DeleteRange(step.key, step.end).ToString();
    case Step::Op::kAppend:
      break;
  }
  const auto length = txn.Append(step.key, step.value);
  return length.ok() ? std::to_string(*length) : length.error().ToString();
}

inline std::string RunStep(const Step& step, Contents& all) {
  const auto get = [&](const std::string& key) { return all.contains(key) ? all[key] : "-"; };
  switch (step.op) {
    case Step::Op::kGet:
      return get(step.key);
    case Step::Op::kMultiGet:
      return get(step.key) + " " + get(step.end);
    case Step::Op::kScan:
      return RunScan(step, all);
    case Step::Op::kPut:
      all[step.key] = step.value;
      break;
    case Step::Op::kDelete:
      all.erase(step.key);
      break;
    case Step::Op::kDeleteRange:
      all.erase(all.lower_bound(step.key), all.lower_bound(step.end));
      break;
    case Step::Op::kAppend:
      return std::to_string(all[step.key].append(step.value).size());
  }
  return "ok";
}

// Returns the keys of the steps that `db` holds.
inline Contents ContentsOf(const Db& db) {
  Contents all;
  Iterator it = db.NewIterator({.lower = kLowest, .upper = kBeyond});
  for (it.SeekToFirst(); it.Valid(); it.Next()) all.emplace(it.key(), it.value());
  if (!it.status().ok()) all["(error)"] = it.status().ToString();
  return all;
}

}  // namespace beachdb::transaction_steps
