// Generates the tables of docs/reference/commands.md, options.md, redis-conf.md and metrics.md from
// the server's code, and fails if a page is out of date (see generated_page.h).
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <iterator>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "commands/table.h"
#include "daemon/config.h"
#include "reports/metric_export.h"
#include "service/command_docs.h"
#include "service/directives/directive_table.h"
#include "service/settings.h"
#include "tests/server/simulated/fake_cluster.h"
#include "tests/support/generated_page.h"

namespace beachdb::server_test::reference_test {
namespace {

using generated_page::CheckOrUpdatePage;
using generated_page::InlineCode;
using generated_page::ReadPage;
using generated_page::Row;
using generated_page::TableHeader;
using service::CommandSpec;
using service::Setting;

std::string UpperCase(std::string_view text) {
  std::string upper(text);
  for (char& c : upper) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return upper;
}

// ---- commands -----------------------------------------------------------------------------------

// The groups of COMMAND DOCS with their headings, in the order of the page.
constexpr std::pair<std::string_view, std::string_view> kGroups[] = {
    {"string", "Strings"},
    {"bitmap", "Bitmaps"},
    {"hyperloglog", "HyperLogLogs"},
    {"bf", "Bloom filters"},
    {"hash", "Hashes"},
    {"list", "Lists"},
    {"set", "Sets"},
    {"sorted-set", "Sorted sets"},
    {"geo", "Geo"},
    {"stream", "Streams"},
    {"json", "JSON documents"},
    {"search", "Search"},
    {"generic", "Keys and TTLs"},
    {"transactions", "Transactions"},
    {"scripting", "Scripts"},
    {"pubsub", "Pub/Sub"},
    {"connection", "Connections"},
    {"server", "Server"},
    {"beach", "BeachDB extensions"}};

// These commands check rights themselves, so the command table does not show what they need.
constexpr std::pair<std::string_view, std::string_view> kSelfCheckedRights[] = {
    {"keys", "filtered"},           {"scan", "filtered"},
    {"ft._list", "filtered"},       {"flushdb", "write all"},
    {"flushall", "write all"},      {"subscribe", "read"},
    {"psubscribe", "read"},         {"unsubscribe", "login"},
    {"punsubscribe", "login"},      {"publish", "write"},
    {"ssubscribe", "read"},         {"sunsubscribe", "login"},
    {"spublish", "write"},          {"pubsub shardchannels", "filtered"},
    {"pubsub shardnumsub", "read"}, {"pubsub channels", "filtered"},
    {"pubsub numsub", "read"},      {"pubsub numpat", "login"},
    {"beach.range", "read"},        {"beach.count", "read"},
    {"beach.open", "read"},         {"beach.next", "read"},
    {"beach.page", "read"},         {"beach.stored", "read"},
    {"beach.delrange", "write"},    {"beach.write", "write; read for preconditions"}};

// Returns the right that a command or subcommand needs, in the terms that commands.md defines.
std::string RequiredRight(const CommandSpec& spec, std::string_view full_name, unsigned doc_flags,
                          bool has_keys) {
  if (spec.has(service::kAdmin) || (doc_flags & service::kDocAdmin) != 0) return "admin";
  if (spec.has(service::kBeforeLogin)) return "none";
  if (spec.has(service::kReadsAllKeys)) return "read all";
  if (spec.has(service::kScripting)) return "scripts";
  if (spec.has(service::kWritesFirstKey)) return "read the sources, write the destination";
  if (spec.has(service::kKeepsSource)) return "read the source, write the destination";
  if (has_keys) return spec.writes() ? "write" : "read";
  if (full_name.starts_with("ft.") && full_name != "ft._list")
    return spec.writes() ? "write all keys of the index" : "read all keys of the index";
  for (const auto& [name, right] : kSelfCheckedRights) {
    if (name == full_name) return std::string(right);
  }
  EXPECT_EQ(doc_flags & (service::kDocReads | service::kDocWrites | service::kDocPubsub), 0u)
      << full_name << " accesses data without key arguments; add it to kSelfCheckedRights";
  return "login";
}

std::string Synopsis(std::string_view name, std::string_view syntax) {
  return InlineCode(fmt::format("{}{}{}", UpperCase(name), syntax.empty() ? "" : " ", syntax));
}

// Returns the row of a command, followed by one row for each of its subcommands.
std::string CommandRows(const CommandSpec& spec, const service::CommandDoc& doc) {
  const auto subcommands = service::SubcommandsOf(spec);
  const bool needs_subcommand = !subcommands.empty() && spec.arity < -1;
  const auto has_cost = [](const service::SubcommandDoc& sub) { return sub.cost != nullptr; };
  EXPECT_TRUE(doc.cost != nullptr || std::any_of(subcommands.begin(), subcommands.end(), has_cost))
      << spec.name << " needs a cost in its CommandDoc";
  std::string rows =
      Row({Synopsis(spec.name, spec.syntax), doc.summary, doc.cost != nullptr ? doc.cost : "",
           needs_subcommand ? "see the subcommands"
                            : RequiredRight(spec, spec.name, doc.flags, spec.keys.first != 0)});
  for (const service::SubcommandDoc& sub : subcommands) {
    const std::string name = fmt::format("{} {}", spec.name, sub.name);
    rows += Row({Synopsis(name, sub.syntax), sub.summary, has_cost(sub) ? sub.cost : "",
                 RequiredRight(spec, name, sub.flags, !sub.key_flags.empty())});
  }
  return rows;
}

TEST(ReferenceTest, TheCommandsPageIsCurrent) {
  std::map<std::string_view, std::map<std::string_view, std::string>> rows_by_group;
  for (const CommandSpec& spec : service::BuiltinCommands().all()) {
    const service::CommandDoc& doc = service::DocOf(spec);
    ASSERT_NE(doc.summary, nullptr) << spec.name;
    rows_by_group[doc.group][spec.name] = CommandRows(spec, doc);
  }
  std::string text;
  for (const auto& [group, heading] : kGroups) {
    text +=
        TableHeader(fmt::format("## {}", heading), {"syntax", "summary", "cost", "required right"});
    for (const auto& [name, rows] : rows_by_group[group]) text += rows;
  }
  ASSERT_EQ(rows_by_group.size(), std::size(kGroups)) << "add the new group to kGroups";
  CheckOrUpdatePage("docs/reference/commands.md", text);
}

// ---- options ------------------------------------------------------------------------------------

std::string EnvironmentVariable(const Setting& setting) {
  std::string name = "BEACHD_" + UpperCase(setting.name);
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

// Formats a number as a value of the option, with its unit.
std::string ValueText(const Setting& setting, std::uint64_t number) {
  service::Settings settings;
  settings.*setting.number = number;
  return InlineCode(setting.Get(settings));
}

std::string AcceptedValues(const Setting& setting) {
  if (setting.type == Setting::Type::kText || setting.type == Setting::Type::kChoice)
    return InlineCode(setting.form);
  if (setting.type == Setting::Type::kEvents) return "letters from `KEg$lshzxetdmnocA`";
  if (setting.type == Setting::Type::kPort) return "`0` to `65535`, or `off`";
  return ValueText(setting, setting.min) + " to " + ValueText(setting, setting.max);
}

std::string ChangedBy(const Setting& setting) {
  if (setting.changes == Setting::Changes::kAtStart) return "restart";
  return setting.changes == Setting::Changes::kByReload ? "SIGHUP" : "`CONFIG SET`, SIGHUP";
}

TEST(ReferenceTest, TheOptionsPageIsCurrent) {
  std::string text = TableHeader("## All options", {"option", "description", "default", "values",
                                                    "changed by", "environment variable"});
  for (const Setting& setting : service::AllSettings()) {
    const std::string default_value = setting.Get({});
    text +=
        Row({InlineCode(setting.name), setting.help,
             default_value.empty() ? "not set" : InlineCode(default_value), AcceptedValues(setting),
             ChangedBy(setting), InlineCode(EnvironmentVariable(setting))});
  }
  CheckOrUpdatePage("docs/reference/options.md", text);
}

TEST(ReferenceTest, TheServerReadsEveryDocumentedEnvironmentVariable) {
  for (const Setting& setting : service::AllSettings()) {
    const std::string variable = EnvironmentVariable(setting);
    ASSERT_EQ(::setenv(variable.c_str(), "invalid", /*overwrite=*/1), 0);
    const Result<service::Settings> loaded = server::LoadSettings({});
    ::unsetenv(variable.c_str());
    // A text option accepts the word, and every other option rejects it.
    if (loaded.ok()) {
      EXPECT_EQ(setting.Get(*loaded), "invalid") << variable;
    } else {
      EXPECT_THAT(loaded.error().message(), HasSubstr(variable));
    }
  }
}

// ---- directives ---------------------------------------------------------------------------------

std::string DescribeDirective(const service::DirectiveSpec& spec) {
  std::vector<std::string> sentences;
  if (spec.option != nullptr)
    sentences.push_back(spec.name == spec.option ? "Sets the option of the same name."
                                                 : fmt::format("Sets `{}`.", spec.option));
  if (!spec.note.empty()) sentences.emplace_back(spec.note);
  if (spec.treatment == service::DirectiveSpec::Class::kRefused && spec.value != nullptr)
    sentences.push_back(fmt::format(R"(The value `"{}"` is accepted.)", spec.value));
  if ((spec.flags & service::DirectiveSpec::kWarns) != 0)
    sentences.push_back(fmt::format("Any value but `{}` causes a warning.",
                                    *spec.value == 0 ? R"("")" : spec.value));
  return fmt::format("{}", fmt::join(sentences, " "));
}

TEST(ReferenceTest, TheDirectivesPageIsCurrent) {
  using enum service::DirectiveSpec::Class;
  std::string text;
  for (const auto& [treatment, heading] : {std::pair{kHonoured, "## Honoured directives"},
                                           {kRefused, "## Refused directives"},
                                           {kIgnored, "## Ignored directives"}}) {
    // Neighbours with the same description share a row.
    std::vector<std::vector<std::string>> rows;
    for (const service::DirectiveSpec& spec : service::AllDirectives()) {
      if (spec.treatment != treatment) continue;
      const std::string names =
          InlineCode(spec.name) + (spec.alias.empty() ? "" : " or ") + InlineCode(spec.alias);
      if (!rows.empty() && rows.back()[1] == DescribeDirective(spec)) {
        rows.back()[0] += ", " + names;
      } else {
        rows.push_back({names, DescribeDirective(spec)});
      }
    }
    text += TableHeader(heading, {"directive", "description"});
    for (const auto& row : rows) text += Row(row);
  }
  CheckOrUpdatePage("docs/reference/redis-conf.md", text);
}

// ---- metrics ------------------------------------------------------------------------------------

struct MetricFamily {
  std::string name;
  std::string help;
  std::string type = {};
  std::set<std::string> labels = {};
};

// Parses the Prometheus text format. A label is found only if the text has a sample that uses it.
std::vector<MetricFamily> ParseMetricFamilies(const std::string& text) {
  constexpr std::string_view kHelp = "# HELP ";
  std::vector<MetricFamily> families;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(kHelp)) {
      const std::size_t end = line.find(' ', kHelp.size());
      families.push_back({line.substr(kHelp.size(), end - kHelp.size()), line.substr(end + 1)});
    } else if (line.starts_with("# TYPE ")) {
      families.back().type = line.substr(line.rfind(' ') + 1);
    } else {
      for (std::size_t at = line.find('{'); at != std::string::npos; at = line.find(',', at + 1))
        families.back().labels.insert(line.substr(at + 1, line.find('=', at) - at - 1));
    }
  }
  return families;
}

// Makes a server export the metrics of the archive.
void AddEmptyArchive(service::Service& service) {
  struct EmptyArchive final : ArchiveView {
    ArchiveStatus status() const override { return {}; }
    bool RequestCompleteBase() override { return false; }
  };
  static EmptyArchive archive;
  service.shard().archive = &archive;
}

FAKE_CLUSTER_TEST(ReferenceTest, TheMetricsPageIsCurrent) {
  AddEmptyArchive(service());
  service().sharding = &sharding;
  // One command succeeds, one fails and one table is written, so that every label has a sample.
  Ask("SET a x\nINCR a");
  ASSERT_TRUE(db().Flush().ok());
  service().metrics.tls_cert_expiry = 1;
  std::map<std::string, std::string> info_fields;
  for (const service::ExportedMetric& metric :
       service::CollectMetrics(service(), Stats(), ValueStats())) {
    info_fields[fmt::format("beachd_{}", metric.prometheus_name)] =
        fmt::format("`{}` ({})", metric.name, metric.section);
  }
  std::string text = TableHeader("## All metrics",
                                 {"name", "description", "type", "labels", "INFO field (section)"});
  for (const MetricFamily& family : ParseMetricFamilies(service::MetricsText(service()))) {
    std::string labels;
    for (const std::string& label : family.labels)
      labels += (labels.empty() ? "" : ", ") + InlineCode(label);
    text +=
        Row({InlineCode(family.name), family.help, family.type, labels, info_fields[family.name]});
  }
  CheckOrUpdatePage("docs/reference/metrics.md", text);
}

FAKE_CLUSTER_TEST(ReferenceTest, TheSuggestedAlertsUseOnlyMetricsThatExist) {
  AddEmptyArchive(service());
  service().sharding = &sharding;
  std::set<std::string> names;
  for (const MetricFamily& family : ParseMetricFamilies(service::MetricsText(service()))) {
    names.insert(family.name);
    if (family.type == "histogram") names.insert(family.name + "_bucket");
  }
  const std::string page = ReadPage("docs/reference/metrics.md");
  for (std::size_t at = page.find("beachd_"); at != std::string::npos;
       at = page.find("beachd_", at + 1)) {
    const std::size_t end = page.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", at);
    EXPECT_THAT(names, testing::Contains(page.substr(at, end - at)));
  }
}

}  // namespace
}  // namespace beachdb::server_test::reference_test
