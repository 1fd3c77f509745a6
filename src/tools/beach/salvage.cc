#include "tools/salvage/salvage.h"

#include <string>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "text/encodings.h"
#include "text/numbers.h"
#include "tools/beach/commands.h"
#include "tools/cli/progress.h"

namespace beachdb::tools {
namespace {

std::string JsonStrings(const std::vector<std::string>& texts) {
  std::vector<std::string> quoted;
  quoted.reserve(texts.size());
  for (const std::string& text : texts) quoted.push_back(JsonQuote(Readable(text)));
  return JsonArray(quoted);
}

std::string ReportAsJson(const SalvageReport& report) {
  std::vector<std::string> losses;
  losses.reserve(report.losses.size());
  for (const Loss& loss : report.losses) {
    JsonObject json;
    json.Bytes("file", loss.file).Add("begin", loss.begin).Add("end", loss.end);
    if (loss.from) json.Bytes("from", *loss.from);
    if (loss.to) json.Bytes("to", *loss.to);
    if (loss.entries) json.Add("entries", *loss.entries);
    losses.push_back(json.Raw("reason", JsonQuote(Readable(loss.reason))).Text());
  }
  return JsonObject()
      .Add("complete", report.complete())
      .Add("keys", report.keys)
      .Add("internal_records", report.internal_records)
      .Add("entries", report.entries)
      .Add("tables", report.tables)
      .Add("blocks", report.blocks)
      .Add("logs", report.logs)
      .Raw("losses", JsonArray(losses))
      .Raw("may_reappear", JsonStrings(report.may_reappear))
      .Raw("notes", JsonStrings(report.notes))
      .Text();
}

std::string ToLine(const Loss& loss) {
  std::string line = fmt::format("lost: {}: bytes {} to {}", loss.file, loss.begin, loss.end);
  if (loss.entries) line += ", " + Counted(*loss.entries, "entry");
  if (loss.from && loss.from == loss.to) {
    line += ", key " + Readable(*loss.from);
  } else if (loss.from || loss.to) {
    line += fmt::format(", keys from {} to {}", loss.from ? Readable(*loss.from) : "the first",
                        loss.to ? Readable(*loss.to) : "the last");
  }
  return line + ": " + loss.reason;
}

void Print(const SalvageReport& report, const std::string& destination, Console& console) {
  for (const std::string& note : report.notes) console.WriteLine(ForTerminal("note: " + note));
  for (const Loss& loss : report.losses) console.WriteLine(ForTerminal(ToLine(loss)));
  for (const std::string& why : report.may_reappear) {
    console.WriteLine("deleted or older data may reappear: " + why);
  }
  std::string copied = Counted(report.keys, "key");
  if (report.internal_records != 0)
    copied += " and " + Counted(report.internal_records, "internal record");
  console.WriteLine(
      fmt::format("{}: {} in {}, out of {} of {} and {}",
                  report.complete() ? "complete" : "with " + Counted(report.losses.size(), "loss"),
                  copied, Readable(destination), Counted(report.entries, "entry"),
                  Counted(report.tables, "table"), Counted(report.logs, "log")));
}

}  // namespace

Outcome SalvageDatabase(const Common& common, const SalvageArguments& arguments, Console& console) {
  SalvageOptions options{
      .source = arguments.source, .destination = arguments.destination, .progress = {}};
  const auto report = [&] {
    Progress progress(console, "salvaging", "entries");
    options.progress = [&](std::uint64_t done, std::uint64_t whole) {
      progress.Show(done, done, whole);
    };
    return Salvage(options);
  }();
  if (!report.ok()) return report.error();
  if (common.json) {
    console.WriteLine(ReportAsJson(*report));
  } else {
    Print(*report, arguments.destination, console);
  }
  return report->complete() ? kExitDone : kExitNotFound;
}

}  // namespace beachdb::tools
