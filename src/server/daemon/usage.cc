#include "daemon/usage.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/utf8.h"
#include "service/service.h"

namespace beachdb::server {
namespace {

constexpr std::string_view kAbout =
    R"(Serves a BeachDB database to Redis clients, to beach --connect, and over HTTP.
By default, the server acknowledges a write only after it is on stable storage.
)";

constexpr std::string_view kRules =
    R"(Each option can be set by a flag (--http-port 8379), an environment variable
(BEACHD_HTTP_PORT=8379) or a line in the configuration file (http-port = 8379).
A flag overrides the variable, and the variable overrides the file. Defaults are
shown in brackets. A SIZE is a number of bytes or has the unit kb, mb, gb or tb
(powers of 1024). A TIME has the unit us, ms, s, m, h or d.

The server also reads a redis.conf, given as the first argument or as - for
standard input, and takes the directives of Redis as flags, such as --save 60 1.
Each directive is honoured, ignored with a line in the log, or refused, as
docs/reference/redis-conf.md lists.

Options marked (live) can be changed at run time with CONFIG SET. SIGHUP reloads
the options marked (live) or (SIGHUP), the users and the TLS certificates. All
other options need a restart. On SIGTERM the server answers the requests in
progress, syncs the database and exits.

Exit codes:
  0  The server stopped normally.
  2  An option or a configuration file is invalid.
  3  The database is corrupt.
  4  An I/O operation failed, the disk is full, or an address is unavailable.
  5  The database or a port is in use by another process.
  6  The database files need a newer version of BeachDB.
)";

struct FlagHelp {
  std::string flag;
  std::string text;
};

// Returns the synopsis and the description of every flag. The synopsis of an option includes its
// default, and a mark if the option can be changed without a restart.
std::vector<FlagHelp> AllFlags() {
  std::vector<FlagHelp> flags = {
      {"--help", "Prints this help and exits."},
      {"--version", "Prints the version and exits."},
      {"--man", "Prints the manual page in roff format and exits."},
      {"--config FILE",
       "Reads options from a TOML file. The environment variable BEACHD_CONFIG can also name the "
       "file."},
      {"--check-config",
       "Validates the options and the files that they name, prints the resulting configuration, "
       "and exits."},
      {"--hash-password", "Reads a password from standard input, prints its hash, and exits."}};
  for (const service::Setting& setting : service::AllSettings()) {
    constexpr const char* kMarks[] = {"", " (SIGHUP)", " (live)"};
    const std::string default_value = setting.Get({});
    std::string flag = std::string("--") + setting.name;
    std::string form = setting.form, help = setting.help;
    // A long list of choices does not fit into the heading.
    if (constexpr std::size_t kFormMax = 48; form.size() > kFormMax) {
      help += " The names are: ";
      for (const char c : form) help += c == '|' ? ", " : std::string(1, c);
      help += '.';
      form = "NAME";
    }
    if (!setting.is_switch())
      flag += fmt::format(" {}{}", form, default_value.empty() ? "" : " [" + default_value + "]");
    flags.push_back({flag + kMarks[static_cast<int>(setting.changes)], help});
  }
  return flags;
}

// Breaks a flag's description at spaces into indented lines that fit an 80-column terminal.
std::string IndentedLines(std::string_view text) {
  constexpr std::string_view kIndent = "      ";
  constexpr std::size_t kWidth = 80 - kIndent.size();
  std::string lines;
  while (!text.empty()) {
    const std::string_view line =
        text.size() <= kWidth ? text : text.substr(0, text.rfind(' ', kWidth));
    lines += fmt::format("{}{}\n", kIndent, line);
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return lines;
}

// Escapes the hyphens in `text`, so that roff prints them as ASCII characters that can be copied
// into a shell.
std::string Roff(std::string_view text) {
  std::string escaped;
  for (const char c : text) escaped += c == '-' ? "\\-" : std::string(1, c);
  return escaped;
}

}  // namespace

std::string HelpText() {
  std::string text = fmt::format("{}\nUsage: beachd [redis.conf] [OPTIONS]\n\n", kAbout);
  for (const FlagHelp& flag : AllFlags())
    text += fmt::format("  {}\n{}", flag.flag, IndentedLines(flag.text));
  return fmt::format("{}\n{}", text, kRules);
}

std::string ManualPage() {
  std::string page = fmt::format(
      ".TH BEACHD 1 \"\" \"beachd {}\"\n.SH NAME\nbeachd \\- serve a BeachDB database\n"
      ".SH SYNOPSIS\n.B beachd\n[redis.conf] [OPTIONS]\n.SH DESCRIPTION\n{}.PP\n{}.SH OPTIONS\n",
      service::Version(), Roff(kAbout), Roff(kRules));
  for (const FlagHelp& flag : AllFlags())
    page += fmt::format(".TP\n.B {}\n{}\n", Roff(flag.flag), Roff(flag.text));
  return page + ".SH SEE ALSO\n.BR beach (1)\n";
}

std::string SettingsAsToml(const service::Settings& settings) {
  std::string text;
  for (const service::Setting& setting : service::AllSettings()) {
    const std::string value = setting.Get(settings);
    const bool secret =
        !value.empty() && (setting.text == &service::Settings::password_hash ||
                           setting.text == &service::Settings::sentinel_password_hash);
    text += secret ? fmt::format("# {} is set\n", setting.name)
                   : fmt::format("{} = {}\n", setting.name,
                                 IsUtf8(value) ? JsonQuote(value) : JsonText(value));
  }
  const auto note = [&](std::string_view name) {
    text +=
        fmt::format("# {} is set; it is not shown, because TOML files have no such option\n", name);
  };
  for (const auto& [name, value] : settings.access.given.All()) note(name);
  if (!settings.access.users.empty()) note("user");
  if (!settings.access.disabled_commands.empty()) note("rename-command");
  return text;
}

}  // namespace beachdb::server
