// Defines a benchmark that counts the instructions of one hot path with callgrind, excluding its
// setup. Unlike a timing, the count does not depend on machine load and changes only when the code
// does.
//
// Every path is deterministic: it uses fixed seeds, one thread and a simulated clock. The counts
// are valid only for one compiler, C library and emulated processor, so these are recorded with
// them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "bench/instructions/fixed_keys.h"

namespace beachdb::instructions {

// A Loop performs all operations of a job once, and returns the number of correct results. It owns
// the state that the setup built.
using Loop = std::function<std::uint64_t()>;

// Holds the parameters of one benchmark run.
struct Job {
  std::string directory;         // an empty directory for the benchmark's files
  std::uint64_t operations = 0;  // at least 1
};

struct Path {
  std::string_view name;
  std::string_view operation;  // describes one operation
  // The number of operations to count. It is large enough to include rare events, such as node
  // splits and block changes, and to make a callgrind run last a second or two.
  std::uint64_t operations;
  Loop (*prepare)(const Job& job);
};

std::span<const Path> StructurePaths();  // paths that use a single data structure
std::span<const Path> DatabasePaths();   // paths that go through Db

inline constexpr std::size_t kValueBytes = 100;

// Returns `count` hashed keys, which are harder to search and compare than decimal keys.
inline fixed::KeySpace Keys(std::uint64_t count) { return {fixed::KeyShape::kHashed, count}; }

// Returns `draws` random keys. Call it during setup, so that it is not counted.
inline std::vector<fixed::Key> Draw(const fixed::KeySpace& keys, std::uint64_t draws) {
  Random random(1);
  std::vector<fixed::Key> drawn;
  drawn.reserve(draws);
  for (std::uint64_t i = 0; i < draws; ++i) drawn.push_back(keys.At(random.Uniform(keys.count())));
  return drawn;
}

// Returns a Loop that owns `state` and calls `body(*state)`. The state itself is never copied.
template <typename State, typename Body>
Loop Owning(std::shared_ptr<State> state, Body body) {
  return [state = std::move(state), body] { return body(*state); };
}

}  // namespace beachdb::instructions
