#include "tests/repo/layering/layering.h"

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <map>
#include <optional>
#include <regex>
#include <set>
#include <sstream>

#include <fmt/format.h>

namespace beachdb {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kReadmeLinesMax = 20;
const std::set<std::string> kNetworkHeaders = {"arpa/inet.h",   "netdb.h",      "netinet/in.h",
                                               "netinet/tcp.h", "sys/socket.h", "sys/un.h"};
const std::set<std::string> kWaitingHeaders = {
    "barrier", "condition_variable", "future",      "latch",        "linux/futex.h",
    "poll.h",  "semaphore",          "sys/epoll.h", "sys/select.h", "thread"};
const std::set<std::string> kMayWait = {"base", "io", "sim", "net", "tools"};

std::vector<std::string> Lines(const fs::path& path) {
  std::ifstream in(path);
  std::vector<std::string> lines;
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

bool StartsWithFolder(const std::string& path, const std::string& folder) {
  return path.starts_with(folder + "/");
}

// Returns true for tests (x_test.cc, x_test.c) and test helpers (x_test_util.h, x_test_util.cc).
bool IsTest(const std::string& name) {
  static const std::regex kTest(R"(.*_test(\.cc?|_[a-z]+\.(h|cc)))");
  return std::regex_match(name, kTest);
}

struct Include {
  std::string target;
  std::size_t line = 0;
  bool quoted = false;
};

std::vector<Include> IncludesOf(const fs::path& path) {
  static const std::regex kInclude(R"re(^\s*#\s*include\s*(["<])([^">]+)[">])re");
  std::vector<Include> includes;
  std::size_t number = 0;
  for (const std::string& line : Lines(path)) {
    ++number;
    std::smatch match;
    if (std::regex_search(line, match, kInclude)) {
      includes.push_back({match[2].str(), number, match[1].str() == "\""});
    }
  }
  return includes;
}

class Checker {
 public:
  explicit Checker(fs::path root) : root_(std::move(root)) {}

  std::vector<std::string> Run() {
    ReadPlan();
    CheckFolders("src");
    for (const fs::path& path : SourcesUnder("include")) CheckIncludes(path, {"beachdb"});
    for (const fs::path& path : SourcesUnder("examples")) CheckIncludes(path, {"beachdb"});
    for (const auto& [layer, below] : plan_) CheckLayer(layer, below);
    CheckCircles();
    return complaints_;
  }

 private:
  void Complain(const fs::path& path, std::size_t line, const std::string& what) {
    complaints_.push_back(fmt::format("{}:{}: {}", path.generic_string(), line, what));
  }

  // Returns the sorted paths of the source files in `folder`, relative to the root.
  std::vector<fs::path> SourcesUnder(const fs::path& folder) const {
    std::vector<fs::path> sources;
    if (!fs::is_directory(root_ / folder)) return sources;
    for (const auto& entry : fs::recursive_directory_iterator(root_ / folder)) {
      const std::string extension = entry.path().extension();
      if (extension == ".h" || extension == ".cc" || extension == ".c") {
        sources.push_back(fs::relative(entry.path(), root_));
      }
    }
    std::sort(sources.begin(), sources.end());
    return sources;
  }

  void ReadPlan() {
    const fs::path path = "src/LAYERS";
    std::size_t number = 0;
    for (const std::string& line : Lines(root_ / path)) {
      ++number;
      if (line.empty() || line.front() == '#') continue;
      const std::size_t colon = line.find(':');
      if (colon == std::string::npos) {
        Complain(path, number, "expected 'layer: layers below'");
        continue;
      }
      const fs::path folder = fs::path("src") / line.substr(0, colon);
      const std::string layer = folder.filename();
      folders_.emplace(layer, folder);
      std::istringstream words(line.substr(colon + 1));
      std::set<std::string> below;
      bool is_linked_only = false;
      for (std::string lower; words >> lower;) {
        if (lower.front() == '(') is_linked_only = true, lower.erase(0, 1);
        const bool is_last = !lower.empty() && lower.back() == ')';
        if (is_last) lower.pop_back();
        if (is_last && !is_linked_only) Complain(path, number, "a bracket closes that none opened");
        if (!plan_.contains(lower)) {
          Complain(path, number,
                   fmt::format("{} stands on {}, which no line above names", layer, lower));
        }
        if (!is_linked_only) below.insert(lower);
        if (is_last) is_linked_only = false;
      }
      if (is_linked_only) Complain(path, number, "a bracket is not closed");
      if (!plan_.contains("net")) below_net_.insert(layer);
      if (!plan_.emplace(layer, below).second) {
        Complain(path, number, fmt::format("{} is named twice", layer));
      }
    }
    if (plan_.empty()) Complain(path, number, "names no layer");
  }

  // Checks that `group` holds only layers and other groups.
  void CheckFolders(const fs::path& group) {
    for (const auto& entry : fs::directory_iterator(root_ / group)) {
      const fs::path path = group / entry.path().filename();
      bool is_layer = false;
      bool is_group = false;
      for (const auto& [layer, folder] : folders_) {
        is_layer |= folder == path;
        is_group |= StartsWithFolder(folder, path);
      }
      if (path == "src/CMakeLists.txt") continue;
      if (is_group) {
        CheckFolders(path);
      } else if (entry.is_directory() ? !is_layer
                                      : path.has_extension() && path.filename() != "README.md") {
        Complain(path, 1, "is not a layer of src/LAYERS");
      }
    }
  }

  void CheckLayer(const std::string& layer, const std::set<std::string>& below) {
    const fs::path& folder = folders_.at(layer);
    const std::vector<fs::path> sources = SourcesUnder(folder);
    if (sources.empty()) return;  // the layer is planned but has no code yet
    std::set<std::string> allowed = below;
    allowed.insert(layer);
    allowed.insert("beachdb");
    for (const fs::path& path : sources) {
      CheckIncludes(path, allowed);
      if (!IsTest(path.filename())) CheckSystemHeaders(path, layer);
    }

    const std::size_t lines = Lines(root_ / folder / "README.md").size();
    if (lines == 0) {
      Complain(folder / "README.md", 1, "every layer needs one: purpose, invariant, reading order");
    } else if (lines > kReadmeLinesMax) {
      Complain(folder / "README.md", lines, fmt::format("has more than {} lines", kReadmeLinesMax));
    }
  }

  void CheckSystemHeaders(const fs::path& path, const std::string& layer) {
    for (const Include& include : IncludesOf(root_ / path)) {
      if (include.quoted) continue;
      if (layer != "net" && below_net_.contains(layer) &&
          kNetworkHeaders.contains(include.target)) {
        Complain(path, include.line,
                 fmt::format("<{}>: nothing below net knows of a network", include.target));
      }
      if (!kMayWait.contains(layer) && kWaitingHeaders.contains(include.target)) {
        Complain(path, include.line,
                 fmt::format("<{}>: whatever waits goes through io or net", include.target));
      }
    }
  }

  void CheckIncludes(const fs::path& path, const std::set<std::string>& allowed) {
    const bool is_test = IsTest(path.filename());
    for (const Include& include : IncludesOf(root_ / path)) {
      const std::string folder = include.target.substr(0, include.target.find('/'));
      const bool ours = plan_.contains(folder) || folder == "beachdb";
      if (!include.quoted) {
        if (ours && include.target != folder) {
          Complain(path, include.line, fmt::format("include \"{}\" with quotes", include.target));
        }
        continue;
      }
      graph_[IncludeName(path)].push_back(include.target);
      if (is_test && StartsWithFolder(include.target, "tests/support")) continue;
      if (is_test && folder == "sim") continue;
      if (!is_test && IsTest(include.target)) {
        Complain(path, include.line, fmt::format("\"{}\" is for tests only", include.target));
      }
      if (include.target == folder) {
        Complain(path, include.line, fmt::format("\"{}\" lacks its layer", include.target));
      } else if (!allowed.contains(folder)) {
        Complain(path, include.line, fmt::format("may not include \"{}\"", include.target));
      }
    }
  }

  // Returns the name that an #include uses for the file, such as "base/arena.h".
  std::string IncludeName(const fs::path& path) const {
    const std::string name = path.generic_string();
    for (const auto& [layer, folder] : folders_) {
      if (StartsWithFolder(name, folder)) return layer + name.substr(folder.string().size());
    }
    return name.substr(name.find('/') + 1);
  }

  // Returns the folder that holds `layer`. A layer that lies beside such folders counts as one.
  std::string GroupOf(const std::string& layer) const {
    const fs::path group = folders_.at(layer).parent_path();
    const bool holds_groups = std::ranges::any_of(folders_, [&](const auto& other) {
      return StartsWithFolder(other.second.parent_path(), group);
    });
    return holds_groups ? folders_.at(layer) : group;
  }

  void CheckCircles() {
    for (const auto& [layer, below] : plan_) {
      for (const std::string& lower : below) {
        if (!folders_.contains(lower) || GroupOf(lower) == GroupOf(layer)) continue;
        std::vector<std::string>& targets = graph_[GroupOf(layer)];
        if (std::ranges::count(targets, GroupOf(lower)) == 0) targets.push_back(GroupOf(lower));
      }
    }
    std::vector<std::string> trail;
    for (const auto& [file, targets] : graph_) Visit(file, trail);
  }

  // Searches depth-first for include cycles. `trail` is the current path, so reaching a file that
  // is already on it closes a cycle.
  void Visit(const std::string& file, std::vector<std::string>& trail) {
    const auto seen = std::find(trail.begin(), trail.end(), file);
    if (seen != trail.end()) {
      std::string circle;
      for (auto it = seen; it != trail.end(); ++it) circle += *it + " > ";
      complaints_.push_back(fmt::format("{}:1: circle of includes: {}{}", *seen, circle, file));
      return;
    }
    const auto node = graph_.find(file);
    if (node == graph_.end() || !visited_.insert(file).second) return;
    trail.push_back(file);
    for (const std::string& target : node->second) Visit(target, trail);
    trail.pop_back();
  }

  const fs::path root_;
  std::map<std::string, std::set<std::string>> plan_;      // the layers that each layer may include
  std::map<std::string, fs::path> folders_;                // the folder of each layer
  std::set<std::string> below_net_;                        // all layers if net does not exist
  std::map<std::string, std::vector<std::string>> graph_;  // what each file or group includes
  std::set<std::string> visited_;
  std::vector<std::string> complaints_;
};

}  // namespace

std::vector<std::string> CheckLayering(const fs::path& root) { return Checker(root).Run(); }

}  // namespace beachdb
