#include "predecessor/earlier_database.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>
#include <vector>

#include "base/failpoint.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/member_files.h"
#include "predecessor/private_server.h"
#include "predecessor/saved_position.h"
#include "rdb_keys/index_definition.h"
#include "server_base/data_directory.h"
#include "server_base/option_keys.h"
#include "types/snapshot_records.h"

namespace beachdb::predecessor {
namespace {

using rdb_keys::IndexDefinition;
using rdb_keys::IndexDefinitions;

// The engine's lines about opening and closing would read as if the server had started.
Options QuietEngineOptions(service::Service& node) {
  Options options = service::EngineOptions(
      node.settings, node.environment, [&node](LogLevel level, std::string_view line) {
        node.logger.Log(level == LogLevel::kInfo ? LogLevel::kDebug : level, line);
      });
  options.log_owner = LogOwner::kDatabase;
  return options;
}

Result<IndexDefinitions> IndexesOf(const Db& db) {
  types::SnapshotRecords records(db);
  return rdb_keys::ReadIndexDefinitions(records);
}

bool ShareAName(const IndexDefinition& a, const IndexDefinition& b) {
  const auto names_b = [&](const std::string& name) {
    return name == b.name || std::ranges::count(b.aliases, name) > 0;
  };
  return a.database == b.database && (names_b(a.name) || std::ranges::any_of(a.aliases, names_b));
}

// A definition of the earlier database replaces each loaded one that has its name or alias.
Status CreateIndexes(service::Service& node, const IndexDefinitions& wanted,
                     const IndexDefinitions& loaded, const std::string& directory) {
  const auto server = std::make_unique<PrivateServer>(node, directory);
  RETURN_IF_ERROR(server->Open());
  for (const IndexDefinition& index : loaded) {
    if (std::ranges::none_of(wanted, [&](const auto& other) { return ShareAName(index, other); }))
      continue;
    const std::string_view words[] = {"FT.DROPINDEX", index.name};
    RETURN_IF_ERROR(server->Add(static_cast<std::size_t>(index.database), words, 0));
  }
  for (const IndexDefinition& index : wanted) {
    for (const Client::Words& words : index.Commands())
      RETURN_IF_ERROR(server->Add(static_cast<std::size_t>(index.database), words, 0));
  }
  return server->Finish();
}

Status SyncMove(FileSystem& fs, const std::string& directory) {
  // FAILPOINT: earlier_database_sync
  return SyncStep("earlier_database_sync", [&] { return fs.SyncDirectory(directory); });
}

}  // namespace

bool IsPartOfDatabase(const std::string& name) {
  return IsEngineFile(name) || name == kEngineName || IsEngineFolderName(name) ||
         name == kSavedPositionName;
}

Status MoveDatabase(FileSystem& fs, const std::string& from, const std::string& to) {
  RETURN_IF_ERROR(fs.CreateDirectory(to));
  RETURN_IF_ERROR(SyncMove(fs, from));
  ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(from));
  std::erase_if(names, [](const std::string& name) { return !IsPartOfDatabase(name); });
  for (const std::string& name : names) {
    const std::string source = JoinPath(from, name);
    const std::string target = JoinPath(to, name);
    ASSIGN_OR_RETURN(const bool has_arrived, fs.Exists(target));
    if (has_arrived) continue;
    // A rename between two directories need not be atomic in a power cut, so a link is preferred.
    Status moved = Error(Code::kNotSupported, "a directory has no links");
    if (!IsEngineFolderName(name)) moved = fs.Link(source, target);
    if (!moved.ok() && moved.error().code() == Code::kNotSupported)
      moved = fs.Rename(source, target);
    RETURN_IF_ERROR(moved);
  }
  RETURN_IF_ERROR(SyncMove(fs, to));
  for (const std::string& name : names) RETURN_IF_ERROR(RemoveTree(fs, JoinPath(from, name)));
  return SyncMove(fs, from);
}

Result<Db> ReadClosedDatabase(service::Service& node, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::string path, EnginePath(node.environment.file_system(), directory));
  return Db::OpenReadOnly(path, QuietEngineOptions(node));
}

Status PassOnDefinitions(service::Service& node, const Db& earlier, const std::string& directory) {
  WriteBatch options;
  Iterator records = earlier.NewIterator();
  for (records.Seek(kStoredOptionPrefix); records.Valid() && IsStoredOptionKey(records.key());
       records.Next())
    RETURN_IF_ERROR(options.Put(records.key(), records.value()));
  RETURN_IF_ERROR(records.status());
  // A command may have changed the users, so they need the feature bit that such a change sets.
  ASSIGN_OR_RETURN(const auto revision, earlier.Get(kUsersKey));
  if (revision.has_value()) {
    RETURN_IF_ERROR(options.PutMarked(kUserPrefix, "\xe0", 0));
    RETURN_IF_ERROR(options.Delete(kUserPrefix));
  }
  ASSIGN_OR_RETURN(Db built, Db::Open(directory, QuietEngineOptions(node)));
  RETURN_IF_ERROR(built.Write(options, {Durability::kSync}));
  ASSIGN_OR_RETURN(const IndexDefinitions loaded, IndexesOf(built));
  RETURN_IF_ERROR(built.Flush());
  RETURN_IF_ERROR(built.Close());

  ASSIGN_OR_RETURN(IndexDefinitions wanted, IndexesOf(earlier));
  std::erase_if(wanted, [&](const auto& index) { return std::ranges::count(loaded, index) > 0; });
  return wanted.empty() ? OkStatus() : CreateIndexes(node, wanted, loaded, directory);
}

}  // namespace beachdb::predecessor
