#include "daemon/usage.h"

#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/utf8.h"
#include "service/service.h"

namespace beachdb::server {
namespace {

constexpr std::string_view kAbout =
    R"(Serves a BeachDB database to Redis clients, to beach --connect, and to curl.
A write is on stable storage before it is answered.
)";

constexpr std::string_view kRules =
    R"(An option comes from its flag, else from the environment (BEACHD_HTTP_PORT), else from the
file (http-port = 8379). Sizes have kb, mb or gb; times us, ms, s, m or h. CONFIG SET changes
those marked (live). SIGHUP reads all that are marked again, with users and certificates.
SIGTERM answers what is under way, syncs, and ends.

Exit codes: 0 stopped; 2 a wrong option or file; 3 corruption; 4 I/O error, disk full or no such address;
5 the database or a port is in use; 6 the files are of a newer version.
)";

struct FlagHelp {
  std::string flag;
  std::string text;
};

std::vector<FlagHelp> AllFlags() {
  std::vector<FlagHelp> flags = {
      {"--help, --version, --man", "print that, and end"},
      {"--config FILE", "options in TOML; also BEACHD_CONFIG"},
      {"--check-config", "read all options and their files, print them, and end"},
      {"--hash-password", "read a password from standard input, print its hash, and end"}};
  for (const service::Setting& setting : service::AllSettings()) {
    constexpr const char* kMarks[] = {"", " (SIGHUP)", " (live)"};
    const std::string usual = setting.Get({});
    std::string flag = std::string("--") + setting.name;
    if (!setting.is_switch())
      flag += fmt::format(" {}{}", setting.form, usual.empty() ? "" : " [" + usual + "]");
    flags.push_back({flag + kMarks[static_cast<int>(setting.changes)], setting.help});
  }
  return flags;
}

std::string Roff(std::string_view text) {
  std::string escaped;
  for (const char c : text) escaped += c == '-' ? "\\-" : std::string(1, c);
  return escaped;
}

}  // namespace

std::string HelpText() {
  std::string text = fmt::format("{}\nUsage: beachd [OPTIONS]\n\n", kAbout);
  for (const FlagHelp& flag : AllFlags())
    text += fmt::format("  {}\n      {}\n", flag.flag, flag.text);
  return fmt::format("{}\n{}", text, kRules);
}

std::string ManualPage() {
  std::string page = fmt::format(
      ".TH BEACHD 1 \"\" \"beachd {}\"\n.SH NAME\nbeachd \\- serve a BeachDB database\n"
      ".SH SYNOPSIS\n.B beachd\n[OPTIONS]\n.SH DESCRIPTION\n{}.PP\n{}.SH OPTIONS\n",
      service::Version(), Roff(kAbout), Roff(kRules));
  for (const FlagHelp& flag : AllFlags())
    page += fmt::format(".TP\n.B {}\n{}\n", Roff(flag.flag), Roff(flag.text));
  return page + ".SH SEE ALSO\n.BR beach (1)\n";
}

std::string SettingsAsToml(const service::Settings& settings) {
  std::string text;
  for (const service::Setting& setting : service::AllSettings()) {
    const std::string value = setting.Get(settings);
    const bool secret = setting.text == &service::Settings::password_hash && !value.empty();
    text += secret ? "# password-hash is set\n"
                   : fmt::format("{} = {}\n", setting.name,
                                 IsUtf8(value) ? JsonQuote(value) : JsonText(value));
  }
  return text;
}

}  // namespace beachdb::server
