#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/current.h"
#include "format/file_header.h"
#include "format/file_names.h"
#include "io/file_system.h"
#include "service/search/check_indexes.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

std::string ReportAsJson(const VerifyReport& report) {
  std::vector<std::string> problems;
  problems.reserve(report.problems.size());
  for (const std::string& problem : report.problems)
    problems.push_back(JsonQuote(Readable(problem)));
  return JsonObject()
      .Add("ok", report.problems.empty())
      .Add("files", report.files)
      .Add("bytes", report.bytes)
      .Add("blocks", report.blocks)
      .Add("entries", report.entries)
      .Raw("problems", JsonArray(problems))
      .Text();
}

// Returns whether the MANIFEST announces marked puts, without which there are no collections.
Result<bool> AnnouncesMarkedPuts(const std::string& directory) {
  constexpr std::uint64_t kLineMax = 4096;
  FileSystem& fs = PosixFileSystem();
  ASSIGN_OR_RETURN(const std::string line,
                   fs.ReadFile(JoinPath(directory, kCurrentName), kLineMax));
  ASSIGN_OR_RETURN(const std::uint64_t number, DecodeCurrent(line));
  const std::string name = ManifestName(number);
  ASSIGN_OR_RETURN(const auto file, fs.Open(JoinPath(directory, name), OpenMode::kRead));
  std::string bytes(kFileHeaderSize, '\0');
  RETURN_IF_ERROR(file->ReadAt(0, bytes));
  ASSIGN_OR_RETURN(const FileHeader header, DecodeFileHeader(bytes, kManifestMagic));
  return (header.incompatible_features & kFeatureMarkedPut) != 0;
}

// Checks the collections and indexes of a local database. A server does that itself.
Status VerifyCollections(const Common& common, DatabaseUse& db, VerifyReport& report) {
  // In damaged files, this check would only repeat the errors.
  if (common.remote != nullptr || !report.problems.empty()) return OkStatus();
  // A running writer can replace the MANIFEST, so a failure only means that the check is needed.
  const Result<bool> may_have_collections = AnnouncesMarkedPuts(common.directory);
  if (may_have_collections.ok() && !*may_have_collections) return OkStatus();
  ASSIGN_OR_RETURN(report.problems, service::CheckCollectionsAndIndexes(db.local()));
  return OkStatus();
}

}  // namespace

Outcome Verify(const Common& common, const VerifyArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  VerifyOptions options;
  options.depth = arguments.deep ? VerifyDepth::kTree : VerifyDepth::kFiles;
  auto report = [&] {
    Progress progress(console, "verifying", Progress::kBytes);
    options.progress = [&](std::uint64_t done, std::uint64_t whole) {
      progress.Show(done, done, whole);
    };
    return db.Verify(options);
  }();
  if (!report.ok()) return report.error();
  RETURN_IF_ERROR(VerifyCollections(common, db, *report));
  RETURN_IF_ERROR(db.Close());
  if (common.json) {
    console.WriteLine(ReportAsJson(*report));
  } else {
    for (const std::string& problem : report->problems)
      console.WriteLine(ForTerminal("damaged: " + problem));
    console.WriteLine(fmt::format(
        "{}: {}, {}, {}, {}",
        report->problems.empty() ? "all is well" : Counted(report->problems.size(), "problem"),
        Counted(report->files, "file"), FormatBytes(report->bytes),
        Counted(report->blocks, "block"), Counted(report->entries, "entry")));
  }
  return report->problems.empty() ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
