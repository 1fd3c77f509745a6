// Builds the small sample databases that the tests corrupt. Each sample holds the contents of its
// directory and the results that reads must return.
//
// A sample is immutable after construction, so threads may share it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "beachdb/options.h"
#include "tests/engine/damage/image_file_system.h"

namespace beachdb {

using Model = std::map<std::string, std::string>;

struct Sample {
  std::string name;
  Options options;  // used to create and to open the sample; has no environment
  Image image;
  Model answers;  // the expected contents
  // The contents after each commit, indexed by the commit's last sequence number.
  std::map<std::uint64_t, Model> states;
  // The writes up to this sequence number were durable and at rest, so no loss of them may be
  // silent.
  std::uint64_t rested_seqno = 0;
  std::vector<Image> earlier;     // images of the directory at earlier times
  std::vector<std::string> keys;  // all keys ever written, and some that never were

  std::uint64_t SizeOf(const std::string& file) const { return image.at(file).size; }
  // Returns the full contents of a file, including its unused space.
  std::string Bytes(const std::string& file) const;
  // Returns the name of the MANIFEST that CURRENT refers to.
  std::string LiveManifest() const;
};

// Returns one sample of each kind: with data in WAL files, in tables of several levels, or in both;
// compressed or not; with old versions and tombstones; with value tables; and with each kind of
// file that a crash can leave behind. `seed` determines the database identity and the contents, but
// not the file names.
std::vector<Sample> MakeSamples(std::uint64_t seed = 1);
// Returns a database of a few hundred KB, whose tables have many blocks and share a level.
Sample MakeLargeSample(std::uint64_t seed = 1);

// Returns a copy of `image` in which `file` contains `bytes`.
Image With(const Image& image, const std::string& file, std::string bytes);
// Return a copy of `image` in which `file` has one bit flipped, is truncated or zero-extended to
// `size`, or is missing.
Image WithFlip(const Image& image, const std::string& file, std::uint64_t at, unsigned bit);
Image WithSize(const Image& image, const std::string& file, std::uint64_t size);
Image Without(const Image& image, const std::string& file);

}  // namespace beachdb
