// Reads a whole database, so that a test can compare it with the expected contents.
#pragma once

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "beachdb/db.h"
#include "tests/support/cut_oracle.h"

namespace beachdb {

// Returns all keys and values at `snapshot`, or in the current state if it is null. An error is
// returned as the value of the key "(error)".
inline KeyValues ScanAll(const Db& db, const Snapshot* snapshot = nullptr) {
  IteratorOptions options;
  options.snapshot = snapshot;
  Iterator it = db.NewIterator(options);
  KeyValues all;
  for (it.SeekToFirst(); it.Valid(); it.Next()) all.emplace(it.key(), it.value());
  if (!it.status().ok()) all["(error)"] = it.status().ToString();
  return all;
}

// Compares the database with `expected` using a forward scan, a backward scan and point lookups.
// Returns a description of the first difference, or an empty string if there is none.
inline std::string CompareAll(const Db& db, const KeyValues& expected) {
  using KeyAndValue = std::pair<std::string, std::string>;
  const std::vector<KeyAndValue> wanted(expected.begin(), expected.end());
  Iterator it = db.NewIterator();
  std::vector<KeyAndValue> forwards;
  for (it.SeekToFirst(); it.Valid(); it.Next()) forwards.emplace_back(it.key(), it.value());
  if (!it.status().ok()) return "scan: " + it.status().ToString();
  if (forwards != wanted) {
    const auto [is, should] =
        std::mismatch(forwards.begin(), forwards.end(), wanted.begin(), wanted.end());
    return "scan: expected " +
           (should == wanted.end() ? "the end" : should->first + "=" + should->second) +
           ", found " + (is == forwards.end() ? "the end" : is->first + "=" + is->second);
  }
  std::vector<KeyAndValue> backwards;
  for (it.SeekToLast(); it.Valid(); it.Prev()) backwards.emplace_back(it.key(), it.value());
  if (!it.status().ok()) return "scan backwards: " + it.status().ToString();
  std::reverse(backwards.begin(), backwards.end());
  if (backwards != wanted) return "a scan backwards differs from the one forwards";
  std::string value;
  for (const auto& [key, should] : expected) {
    const auto found = db.Get(key, &value);
    if (!found.ok()) return "get " + key + ": " + found.error().ToString();
    if (!*found || value != should) return "get " + key + " differs from the scan";
    const auto behind = db.Get(key + "?", &value);
    if (!behind.ok() || *behind) return "get finds " + key + "?, which was never written";
  }
  return {};
}

}  // namespace beachdb
