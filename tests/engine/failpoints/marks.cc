#include "tests/engine/failpoints/marks.h"

#include <algorithm>
#include <fstream>
#include <initializer_list>
#include <regex>
#include <set>
#include <sstream>
#include <string_view>

#include <fmt/format.h>

#include "base/failpoint_list.h"

namespace beachdb {
namespace {

namespace fs = std::filesystem;

// Lists the calls that need no failpoint, each with the reason.
constexpr struct {
  std::string_view file;
  std::string_view call;
} kNotASite[] = {
    {"storage/write/write_path.cc", "log->Sync("},     // LogWriter::Sync has its own failpoints
    {"storage/write/write_path.cc", "active->Sync("},  // also calls LogWriter::Sync
    // A reader repeats the writer's wal_sync, and no step depends on that.
    {"storage/engine/followed_sync.cc", "older->Sync("},
    {"storage/engine/followed_sync.cc", "newest->Sync("},
    {"storage/wal/log_writer.cc", "fs.RemoveFile("},  // best-effort cleanup after an error
    {"storage/wal/log_writer.cc", "file.Truncate("},  // undoes a partial allocation on a full disk
    {"storage/tree/space_reserve.cc", "file->Truncate("},  // the reserve file holds no data
    {"storage/tree/space_reserve.cc", "file)->Truncate("},
    {"storage/tree/space_reserve.cc", "fs_.RemoveFile("},
    {"server/raft/raft_store/spare_files.cc", "file.Sync("},  // a spare file holds no data
    {"server/raft/raft_store/spare_files.cc", "file->Truncate("},
    {"server/raft/raft_store/spare_files.cc", "fs.RemoveFile("},
    // Settle syncs only the end mark, after raft_log_sync has made the records durable.
    {"server/raft/raft_store/log_file_writer.cc", "file_->Sync("},
    // The file raft.end may lag behind the log, so no step depends on its syncs.
    {"server/raft/raft_store/log_end_file.cc", "file_->Sync("},
    {"server/raft/raft_store/log_end_file.cc", "fs.SyncDirectory("},
    {"server/raft/raft_store/raft_log.cc",
     "writer_->Sync("},  // LogFileWriter::Sync has a failpoint
    {"server/cluster/replication/raft/raft_group.cc",
     "log_->Sync("},                                             // also calls LogFileWriter::Sync
    {"server/server_base/data_directory.cc", "fs.RemoveFile("},  // the files are no longer needed
    {"server/raft/snapshots/download.cc", "fs_.RemoveFile("},    // the file is fetched again
    {"server/raft/raft_store/offline.cc", "fs_.RemoveFile("},    // offline_step_sync follows
    {"server/raft/raft_store/offline.cc", "fs_.Rename("},
    {"server/raft/snapshots/old_engines.cc", "fs.Rename("},            // engine_move_sync follows
    {"server/backups/archive/timeline_file.cc", "fs.RemoveFile("},     // the file may return
    {"server/raft/raft_store/node_log.cc", "log_->Sync("},             // calls LogFileWriter::Sync
    {"server/server_base/data_directory.cc", "file->Truncate("},       // member_file_sync follows
    {"server/backups/archive/restore/expiry_clock.cc", "fs.Rename("},  // the copy is made again
    {"server/backups/archive/restore/expiry_clock.cc", "fs.SyncDirectory("},
    {"server/cluster/sharding/sleep_supervisor.cc", "file->Sync("},  // the probe holds no data
    {"server/cluster/sharding/sleep_supervisor.cc", "fs.RemoveFile("},
    {"server/backups/predecessor/load_steps.cc", "fs_.SyncDirectory("},  // repeats an earlier sync
    // These two calls stand in for a hard link, and a sync of the directory follows.
    {"server/backups/predecessor/earlier_database.cc", "fs.Rename("},
    {"server/backups/predecessor/append_only_folder.cc", "target->Sync("},
};

std::string Trimmed(const std::string& text) {
  const std::size_t first = text.find_first_not_of(" \t");
  if (first == std::string::npos) return {};
  return text.substr(first, text.find_last_not_of(" \t") - first + 1);
}

const FailpointInfo* Find(const std::string& name) {
  for (const FailpointInfo& info : kFailpoints) {
    if (info.name == name) return &info;
  }
  return nullptr;
}

std::string FunctionOf(FailpointKind kind) {
  switch (kind) {
    case FailpointKind::kCrash:
      return "CrashPoint";
    case FailpointKind::kError:
      return "ErrorPoint";
    case FailpointKind::kStep:
      return "Step";
    case FailpointKind::kSync:
      return "SyncStep";
  }
  return {};
}

// Returns the offset just after the parenthesis that closes the one at `open`.
std::size_t EndOfCall(const std::string& text, std::size_t open) {
  int depth = 0;
  for (std::size_t at = open; at < text.size(); ++at) {
    if (text[at] == '(') ++depth;
    if (text[at] == ')' && --depth == 0) return at + 1;
  }
  return text.size();
}

// Checks the failpoints of one source file.
class FileCheck {
 public:
  FileCheck(const SourceFile& file, std::map<std::string, int>& sites,
            std::vector<std::string>& faults)
      : file_(file), sites_(sites), faults_(faults) {
    std::istringstream in(file.text);
    for (std::string line; std::getline(in, line);) lines_.push_back(line);
  }

  void Run() {
    FindMarks();
    FindCalls();
    for (const auto& [name, line] : marks_) Fault(line, "the mark " + name + " has no call");
    FindBareSteps();
  }

 private:
  void Fault(std::size_t line, const std::string& what) {
    faults_.push_back(fmt::format("{}:{}: {}", file_.path, line, what));
  }

  void FindMarks() {
    static const std::regex kMark(R"(// FAILPOINT: ([a-z0-9_]+)$)");
    std::smatch match;
    for (std::size_t i = 0; i < lines_.size(); ++i) {
      if (std::regex_search(lines_[i], match, kMark)) {
        marks_.emplace(match[1], i + 1);
      } else if (lines_[i].find("FAILPOINT") != std::string::npos) {
        Fault(i + 1, "a mark reads `// FAILPOINT: <name>` and ends the line");
      }
    }
  }

  // Calls `visit` with each match of `wanted`, its offset in the text and its line number. Regular
  // expressions are slow, so only lines that contain one of `words` are searched.
  template <typename Visit>
  void ForEachMatch(const std::regex& wanted, std::initializer_list<std::string_view> words,
                    Visit visit) const {
    std::size_t begin = 0;  // offset of the current line
    for (std::size_t i = 0; i < lines_.size(); begin += lines_[i++].size() + 1) {
      const std::string& line = lines_[i];
      if (std::none_of(words.begin(), words.end(),
                       [&](std::string_view word) { return line.find(word) != std::string::npos; }))
        continue;
      for (std::sregex_iterator it(line.begin(), line.end(), wanted), none; it != none; ++it) {
        visit(*it, begin + static_cast<std::size_t>(it->position()), i + 1);
      }
    }
  }

  // Finds and removes the marker for `name` that belongs to the call on `line`. The marker must be
  // at most four lines above or two lines below. Returns false if there is none.
  bool TakeMark(const std::string& name, std::size_t line) {
    const auto [begin, end] = marks_.equal_range(name);
    for (auto it = begin; it != end; ++it) {
      // in lines; allows for a statement that wraps before the call
      constexpr std::size_t kAbove = 4;
      if (it->second > line + 2 || it->second + kAbove < line) continue;
      marks_.erase(it);
      return true;
    }
    return false;
  }

  void FindCalls() {
    static const std::regex kCall(
        R"re(\b(CrashPoint|ErrorPoint|Step|SyncStep|WriteFileSynced)\()re");
    static const std::regex kName(R"re("([a-z0-9_]+)")re");
    ForEachMatch(kCall, {"Point(", "Step(", "Synced("},
                 [&](const std::smatch& match, std::size_t offset, std::size_t line) {
                   const std::size_t end = EndOfCall(file_.text, file_.text.find('(', offset));
                   covered_.emplace_back(offset, end);
                   const std::string call = file_.text.substr(offset, end - offset);
                   // Other classes also have a method named Step. A call without a string argument
                   // is not a failpoint.
                   if (match[1] == "Step" && call.find('"') == std::string::npos) return;
                   std::smatch name;
                   if (!std::regex_search(call, name, kName)) {
                     return Fault(line, match[1].str() + " without the name of a failpoint");
                   }
                   std::string function = match[1];
                   // WriteFileSynced calls SyncStep
                   if (function == "WriteFileSynced") function = "SyncStep";
                   CheckSite(name[1], function, line);
                 });
  }

  void CheckSite(const std::string& name, const std::string& function, std::size_t line) {
    if (!TakeMark(name, line)) Fault(line, fmt::format("want `// FAILPOINT: {}` here", name));
    ++sites_[name];
    const FailpointInfo* info = Find(name);
    if (info == nullptr) return Fault(line, name + " is not in base/failpoint_list.h");
    if (info->file != file_.path) {
      Fault(line, fmt::format("the list says that {} is in {}", name, info->file));
    }
    if (FunctionOf(info->kind) != function) {
      Fault(line, fmt::format("{} is of the kind {}: call {}, not {}", name,
                              FailpointKindName(info->kind), FunctionOf(info->kind), function));
    }
  }

  void FindBareSteps() {
    static const std::regex kStep(
        R"(([\w)]+(\.|->))?(Sync|SyncDirectory|Rename|RemoveFile|Truncate|WriteFileSynced)\()");
    ForEachMatch(
        kStep, {"Sync", "Rename(", "RemoveFile(", "Truncate("},
        [&](const std::smatch& match, std::size_t offset, std::size_t line) {
          const std::string call = match.str();
          if (!match[1].matched) return;  // a declaration, or a call of a local function
          const bool named = std::any_of(covered_.begin(), covered_.end(), [&](const auto& range) {
            return range.first <= offset && offset < range.second;
          });
          const bool excepted = std::any_of(
              std::begin(kNotASite), std::end(kNotASite),
              [&](const auto& known) { return known.file == file_.path && known.call == call; });
          const bool comment = Trimmed(lines_[line - 1]).starts_with("//");
          const bool whole_call_named =
              call.find("WriteFileSynced") != std::string::npos;  // checked by FindCalls
          if (named || excepted || comment || whole_call_named) return;
          Fault(line, fmt::format("{}...): a step of the order without a name; wrap it in Step or "
                                  "SyncStep (base/failpoint.h)",
                                  call));
        });
  }

  const SourceFile& file_;
  std::map<std::string, int>& sites_;
  std::vector<std::string>& faults_;
  std::vector<std::string> lines_;
  // Maps the name of each marker that has not been matched to a call yet to its line.
  std::multimap<std::string, std::size_t> marks_;
  std::vector<std::pair<std::size_t, std::size_t>> covered_;
};

}  // namespace

std::vector<SourceFile> ReadEngineSources(const fs::path& root) {
  static const std::regex kTest(R"(_test(_[a-z]+)?\.(cc|h)$)");
  static const std::set<std::string> kOutside = {"common/base/", "common/io/", "common/sim/",
                                                 "tools/"};
  std::vector<SourceFile> sources;
  for (const auto& entry : fs::recursive_directory_iterator(root / "src")) {
    const std::string path = fs::relative(entry.path(), root / "src").generic_string();
    if (!path.ends_with(".cc") && !path.ends_with(".h")) continue;
    const auto holds_it = [&](const std::string& folder) { return path.starts_with(folder); };
    if (std::regex_search(path, kTest) || std::any_of(kOutside.begin(), kOutside.end(), holds_it))
      continue;
    std::ifstream in(entry.path());
    std::ostringstream text;
    text << in.rdbuf();
    sources.push_back({path, text.str()});
  }
  std::sort(sources.begin(), sources.end(),
            [](const SourceFile& a, const SourceFile& b) { return a.path < b.path; });
  return sources;
}

std::vector<std::string> CheckMarks(const std::vector<SourceFile>& sources) {
  std::vector<std::string> faults;
  std::map<std::string, int> sites;
  for (const SourceFile& file : sources) FileCheck(file, sites, faults).Run();
  for (const FailpointInfo& info : kFailpoints) {
    const int found = sites[std::string(info.name)];
    if (found != 1) {
      faults.push_back(fmt::format("{}: {} has {} sites, want 1", info.file, info.name, found));
    }
  }
  return faults;
}

}  // namespace beachdb
