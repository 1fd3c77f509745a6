// Draws the levels of the LSM tree as text. For each level, it shows how full the level is, the key
// ranges of its files, and their sizes:
//
//   L1  [######..............]  24.1 MiB of 80.0 MiB, 3 files, 210,000 entries
//       |=======-----------========                |
//       000012.sst     8.0 MiB      70,000 entries  0041 .. 1F600
//
// The value tables follow the levels, with the live share of their values as the bar.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "beachdb/stats.h"
#include "manifest/version.h"

namespace beachdb::tools {

enum class Ink : std::uint8_t {
  kPlain,     // ASCII without colour, for files and pipes
  kTerminal,  // block characters and colour
};

enum class LongLines : std::uint8_t {
  kCut,    // truncate lines to the given width, but to no fewer than 50 columns
  kWhole,  // never truncate lines or keys
};

struct PictureOptions {
  std::size_t width = 80;  // the width of the output, in columns
  Ink ink = Ink::kPlain;
  LongLines long_lines = LongLines::kCut;
};

// The large values of a database, which Stats does not describe.
struct TreeValues {
  static TreeValues Of(const Version& version);

  ValueStats stats;
  // The size of the values that each level refers to. It counts towards the level's target size.
  std::array<std::uint64_t, kLevels> referenced_bytes{};
};

std::string TreePicture(const Stats& stats, const PictureOptions& options,
                        const TreeValues& values = {});

// Returns the levels, their files and the value tables as one JSON object.
std::string TreeJson(const Stats& stats, const TreeValues& values = {});

}  // namespace beachdb::tools
