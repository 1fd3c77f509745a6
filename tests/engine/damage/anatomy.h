// Determines the purpose of each byte in a sample database, so that a test knows which corruption
// the engine must detect. It parses the intact files with the format readers, without the engine.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "tests/engine/damage/judge.h"
#include "tests/engine/damage/sample.h"

namespace beachdb {

enum class Role : std::uint8_t {
  kCurrent,
  kIdentity,
  kLock,      // its contents do not affect the database
  kEvents,    // its contents do not affect the database
  kManifest,  // the MANIFEST that CURRENT names
  kTable,     // a table file that the MANIFEST lists
  kLog,       // a WAL file that recovery reads
  kLeftover,  // an unreferenced file, which the next open deletes
};

// Describes one record of a WAL file or of the MANIFEST.
struct Piece {
  std::uint64_t offset = 0;
  std::uint64_t end = 0;  // padding included
  // For a WAL record, these are the first sequence number of its batch and the sequence number up
  // to which it declares all writes durable.
  std::uint64_t first_seqno = 0;
  std::uint64_t durable_seqno = 0;
  // The byte range of the record while it is in the stage of the WAL (wal/log_stage.h). The range
  // of the first staged record includes the field that holds its final position. Both are 0 if the
  // record is not staged.
  std::uint64_t staged_offset = 0;
  std::uint64_t staged_end = 0;

  // Returns true if the byte at offset `at` belongs to this record.
  bool Holds(std::uint64_t at) const {
    return staged_end > 0 ? at >= staged_offset && at < staged_end : at >= offset && at < end;
  }
};

// Describes a range of corrupted bytes in one file.
struct Range {
  std::string file;
  std::uint64_t from = 0;
  std::uint64_t to = UINT64_MAX;
};

struct FilePlan {
  Role role = Role::kLeftover;
  std::vector<Piece> pieces;
};

// Returns the contents of a file. For a WAL file, staged records are moved to their final
// positions.
std::string BytesInPlace(const std::string& file, const FileImage& contents);

class Anatomy {
 public:
  explicit Anatomy(const Sample& sample);

  const std::map<std::string, FilePlan>& files() const { return files_; }
  Role RoleOf(const std::string& file) const { return files_.at(file).role; }

  // Returns the older state to which the database may silently fall back after this corruption.
  // That is allowed only if the corrupted records were not at rest, and no intact WAL record
  // declares them durable (docs/internals/formats/wal.md). Otherwise returns nullptr, and the
  // corruption must be detected or have no effect.
  const Model* OlderFor(const std::vector<Range>& damage) const;
  // Returns the reason why corruption of this byte may go undetected, or nullptr if it must be
  // detected.
  const char* WhyHarmless(const std::string& file, std::uint64_t offset) const;
  // Returns one such reason if every byte in `damage` has one, and nullptr otherwise.
  const char* WhyHarmless(const std::vector<Range>& damage) const;

 private:
  const Sample& sample_;
  std::map<std::string, FilePlan> files_;
};

}  // namespace beachdb
