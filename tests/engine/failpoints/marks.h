// Checks that the list of failpoints (base/failpoint_list.h) agrees with the sources. The check
// only reads files.
//
// These rules apply to all files in src/, except for tests and the layers base, io, sim and
// tools:
//   1. Every call of CrashPoint, ErrorPoint, Step, SyncStep or WriteFileSynced has a mark comment,
//      `// FAILPOINT: <name>`, on its line or right above it, and a mark has its call.
//   2. The name is in the list, with this file and the kind that corresponds to the function.
//   3. Every name in the list has exactly one call site.
//   4. Every file sync, directory sync, rename, removal and truncation is inside one of those
//      calls, so that each step that matters for crash safety has a name.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

namespace beachdb {

struct SourceFile {
  std::string path;  // relative to src/
  std::string text;
};

std::vector<SourceFile> ReadEngineSources(const std::filesystem::path& root);

// Returns one line per violation, in the form "file:line: what is wrong". The result is empty if
// there are none.
std::vector<std::string> CheckMarks(const std::vector<SourceFile>& sources);

}  // namespace beachdb
