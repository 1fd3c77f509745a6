#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "text/encodings.h"
#include "tools/beach/database.h"
#include "tools/cli/numbers.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

std::string ReportAsJson(const VerifyReport& report) {
  std::string problems = "[";
  for (const std::string& problem : report.problems) {
    if (problems.size() > 1) problems += ",";
    problems += JsonQuote(Readable(problem));
  }
  return JsonObject()
      .Add("ok", report.problems.empty())
      .Add("files", report.files)
      .Add("bytes", report.bytes)
      .Add("blocks", report.blocks)
      .Add("entries", report.entries)
      .Raw("problems", problems + "]")
      .Text();
}

}  // namespace

Outcome Verify(const Common& common, const VerifyArguments& arguments, Console& console) {
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  VerifyOptions options;
  options.depth = arguments.deep ? VerifyDepth::kTree : VerifyDepth::kFiles;
  const auto report = [&] {
    Progress progress(console, "verifying", Progress::kBytes);
    options.progress = [&](std::uint64_t done, std::uint64_t whole) {
      progress.Show(done, done, whole);
    };
    return db.Verify(options);
  }();
  if (!report.ok()) return report.error();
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
