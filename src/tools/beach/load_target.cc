#include "tools/beach/load_target.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "kv/batch_format.h"
#include "kv/expiry.h"
#include "rdb_keys/stored_libraries.h"
#include "service/keyspace.h"
#include "tools/beach/indexes.h"
#include "tools/beach/large_strings.h"
#include "tools/beach/records.h"
#include "tools/beach/server_records.h"
#include "tools/import/load_input.h"
#include "types/collection.h"
#include "types/records.h"
#include "types/snapshot_records.h"
#include "types/transfer/chunk.h"

namespace beachdb::tools {
namespace {

// Collects writes in one batch, and reads a database as if that batch had been written. `beach
// load` builds collections with it, so that a crash never leaves a metadata record and its body
// inconsistent.
//
// Lifetime: the database must outlive this object, and must not be written in the meantime.
class BatchRecords final : public types::Records {
 public:
  // `seed` determines the hash seeds of new bodies.
  BatchRecords(const Db& db, std::uint64_t seed) : stored_(db), random_(seed) {}

  // Reads do not see the operations that the caller adds to the batch directly.
  WriteBatch& batch() { return batch_; }
  // Returns the collection that was last saved under `name`, which must outlive the result.
  Result<types::Collection> Reopen(std::string_view name);

  Result<bool> Get(std::string_view key, std::string& value) override;
  Status Scan(std::string_view from, std::string_view to, ScanOrder order,
              const types::RecordVisitor& visit) override;
  Status Put(const types::Record& record) override;
  Status Delete(std::string_view key) override;
  Status DeleteRange(std::string_view from, std::string_view to) override;
  Status Spend(std::uint64_t /*units*/) override { return OkStatus(); }
  Status Hold(std::size_t /*bytes*/) override { return OkStatus(); }
  Random& random() override { return random_; }
  types::InlineLimits inline_limits() const override { return {}; }

 private:
  types::SnapshotRecords stored_;
  WriteBatch batch_;
  std::map<std::string, std::optional<std::string>, std::less<>> written_;  // nullopt if deleted
  Random random_;
};

Result<types::Collection> BatchRecords::Reopen(std::string_view name) {
  std::string metadata;
  ASSIGN_OR_RETURN(const bool exists, Get(name, metadata));
  if (!exists) return Error(Code::kCorruption, "its earlier parts are not in the database");
  return types::Collection::Open(*this, {name, metadata});
}

Result<bool> BatchRecords::Get(std::string_view key, std::string& value) {
  const auto found = written_.find(key);
  if (found == written_.end()) return stored_.Get(key, value);
  if (found->second) value = *found->second;
  return found->second.has_value();
}

// The scan seeks in written_ again at each step, because the visitor may write.
Status BatchRecords::Scan(std::string_view from, std::string_view to, ScanOrder order,
                          const types::RecordVisitor& visit) {
  const bool forward = order == ScanOrder::kForward;
  // The keys in [low, high) are still to be visited.
  std::string low(from);
  std::string high(to);
  bool wants_more = true;
  const auto pass = [&](const std::string& key) { forward ? low = key + '\0' : high = key; };
  // Visits the written records up to and including `last`, or all of them if `last` is empty.
  const auto visit_written = [&](std::string_view last) -> Status {
    while (wants_more && low < high) {
      const auto begin = written_.lower_bound(low);
      const auto end = written_.lower_bound(high);
      if (begin == end) break;
      const auto [key, value] = *(forward ? begin : std::prev(end));
      if (!last.empty() && (forward ? key > last : key < last)) break;
      pass(key);
      if (value) {
        ASSIGN_OR_RETURN(wants_more, visit({key, *value}));
      }
    }
    return OkStatus();
  };
  RETURN_IF_ERROR(stored_.Scan(from, to, order, [&](const types::Record& record) -> Result<bool> {
    RETURN_IF_ERROR(visit_written(record.key));
    if (!wants_more || written_.contains(record.key)) return wants_more;
    pass(std::string(record.key));
    ASSIGN_OR_RETURN(wants_more, visit(record));
    return wants_more;
  }));
  return visit_written("");
}

Status BatchRecords::Put(const types::Record& record) {
  RETURN_IF_ERROR(record.is_metadata
                      ? batch_.PutMarked(record.key, record.value, record.expires_at_ms)
                      : batch_.Put(record.key, record.value));
  written_[std::string(record.key)] = record.value;
  return OkStatus();
}

Status BatchRecords::Delete(std::string_view key) {
  RETURN_IF_ERROR(batch_.Delete(key));
  written_[std::string(key)] = std::nullopt;
  return OkStatus();
}

Status BatchRecords::DeleteRange(std::string_view from, std::string_view to) {
  return Scan(from, to, ScanOrder::kForward, [this](const types::Record& record) -> Result<bool> {
    RETURN_IF_ERROR(Delete(record.key));
    return true;
  });
}

template <typename Predicate>
bool HasOperation(const WriteBatch& batch, Predicate matches) {
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (matches(op)) return true;
  }
  return false;
}

bool PutsLibrary(const BatchOp& op) {
  return op.kind == Kind::kPut && rdb_keys::IsLibraryTextKey(op.key);
}

bool PutsIndex(const BatchOp& op) {
  return op.kind == Kind::kPut && op.key.starts_with(rdb_keys::kIndexRecordPrefix);
}

Status StoreChunk(BatchRecords& records, const BatchOp& op) {
  ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(ValueBehindExpiry(op.value)));
  // As after any put, the server's sweeper reclaims the body of a collection that is replaced.
  types::Collection collection(records, op.key, chunk.type);
  if (chunk.part != 0) {
    ASSIGN_OR_RETURN(collection, records.Reopen(op.key));
  }
  collection.expires_at_ms = chunk.more ? 0 : ExpiresAt(op.value);
  return types::AddChunk(std::move(collection), chunk);
}

// Sends strings with BEACH.WRITE and everything else as pipelined commands, in the given order.
class ServerWriter {
 public:
  explicit ServerWriter(Remote& server) : server_(server) {}

  Status Add(const BatchOp& op) {
    // A server allows the empty key but a WriteBatch does not, so the batch has a placeholder.
    const bool is_empty_key = op.key == kStoredEmptyKey;
    if (op.kind == Kind::kPutMarked) return AddChunk(is_empty_key ? "" : op.key, op.value);
    if (PutsLibrary(op)) return Queue({"FUNCTION", "LOAD", "REPLACE", op.value});
    if (op.kind == Kind::kPut && IsScriptRecord(op.key)) {
      // SCRIPT LOAD creates the other records of the script.
      return op.key.starts_with(kScriptTextPrefix) ? Queue({"SCRIPT", "LOAD", op.value})
                                                   : OkStatus();
    }
    if (is_empty_key && op.kind == Kind::kPut) return Queue({"SET", "", op.value});
    if (is_empty_key && IsExpiring(op.kind)) {
      return Queue(
          {"SET", "", ValueBehindExpiry(op.value), "PXAT", Keep(EndOf(op.kind, op.value).Ms())});
    }
    if (!commands_.empty()) RETURN_IF_ERROR(Flush());
    return CopyOperation(op, strings_);
  }

  Status Flush() {
    if (!strings_.empty()) RETURN_IF_ERROR(server_.WriteAcrossSlots(strings_));
    strings_.Clear();
    if (commands_.empty()) return OkStatus();
    const std::vector<Answer> answers = server_.client().Pipeline(commands_);
    for (std::size_t i = 0; i < answers.size(); ++i) {
      const Status& status = answers[i].status;
      if (status.ok()) continue;
      return commands_[i][0] == kImport ? AboutCollection(commands_[i][1], status.error()) : status;
    }
    commands_.clear();
    return OkStatus();
  }

 private:
  static constexpr std::string_view kImport = "BEACH.IMPORT";

  Status AddChunk(std::string_view key, std::string_view stored) {
    const std::string_view bytes = ValueBehindExpiry(stored);
    ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(bytes));
    RETURN_IF_ERROR(Queue({kImport, key, Keep(chunk.more ? 0 : ExpiresAt(stored)), bytes}));
    // The next chunk must not be stored if this one fails.
    return chunk.more ? Flush() : OkStatus();
  }
  Status Queue(Client::Words command) {
    // This limits the replies that the server has to keep while the client is still sending.
    constexpr std::size_t kCommandsMax = 1000;
    commands_.push_back(std::move(command));
    return commands_.size() < kCommandsMax ? OkStatus() : Flush();
  }
  std::string_view Keep(std::uint64_t number) {
    return numbers_.emplace_back(std::to_string(number));
  }

  Remote& server_;
  WriteBatch strings_;  // precedes commands_
  std::vector<Client::Words> commands_;
  std::deque<std::string> numbers_;
};

Error AboutKeyIn(int database, std::string_view key, const Error& error) {
  return error.WithContext("the key '" + EscapeBytes(key) + "' in database " +
                           std::to_string(database) + ": ");
}

// Sends commands to one database as one pipeline, so that they share their syncs. Returns the
// answer to the last one.
Result<Answer> SendToDatabase(Client& client, int database, std::vector<Client::Words> commands) {
  if (commands.empty()) return Answer();
  const std::string number = std::to_string(database);
  const Client::Words selections[] = {{"SELECT", number}, {"SELECT", "0"}};
  // If the pipeline's SELECT were refused, its other commands would write to the wrong database.
  if (database != 0) RETURN_IF_ERROR(client.Pipeline(selections).front().status);
  commands.insert(commands.begin(), selections[0]);
  commands.push_back(selections[1]);
  const std::vector<Answer> answers = client.Pipeline(commands);
  for (std::size_t i = 0; i < answers.size(); ++i) {
    const Status& status = answers[i].status;
    if (status.ok()) continue;
    if (commands[i][0] == "SELECT") return status.error();
    return AboutKeyIn(database, commands[i][1], status.error());
  }
  return answers[answers.size() - 2];
}

// Sends the rest of the command SET after its first piece. The TTL comes last, because an APPEND
// after the expiry would create the key again.
Status CompleteString(Client& client, int database, const Client::Words& set,
                      const std::vector<std::string_view>& pieces) {
  const std::string_view key = set[1];
  std::size_t size = pieces.front().size();
  for (std::size_t i = 1; i < pieces.size(); ++i) {
    ASSIGN_OR_RETURN(const Answer length,
                     SendToDatabase(client, database, {{"APPEND", key, pieces[i]}}));
    size += pieces[i].size();
    if (length.integer == static_cast<std::int64_t>(size)) continue;
    return AboutKeyIn(database, key,
                      Error(Code::kInvalidArgument,
                            "it was changed or evicted while it was being loaded: load it again"));
  }
  if (set.size() > 3)
    RETURN_IF_ERROR(SendToDatabase(client, database, {{"PEXPIREAT", key, set.back()}}));
  return OkStatus();
}

// Sends the command SET, in pieces if necessary. It deletes a string that it cannot complete.
Status SendLargeString(Client& client, int database, const Client::Words& set) {
  const std::string_view key = set[1];
  // If the server does not tell its limits, the string is sent whole.
  ASSIGN_OR_RETURN(const SizeLimits limits, SizeLimits::Of(client.Call(SizeLimits::Request())));
  const auto pieces = PiecesOfString(set[2], limits);
  if (!pieces.ok()) return AboutKeyIn(database, key, pieces.error());
  const bool is_whole = pieces->size() == 1;
  RETURN_IF_ERROR(SendToDatabase(client, database,
                                 {is_whole ? set : Client::Words{"SET", key, pieces->front()}}));
  if (is_whole) return OkStatus();
  Status completed = CompleteString(client, database, set, *pieces);
  if (completed.ok() || SendToDatabase(client, database, {{"DEL", key}}).ok()) return completed;
  return Error(completed.error().code(),
               fmt::format("{}; the value of '{}' is incomplete until you load it again",
                           completed.error().message(), EscapeBytes(key)));
}

Status WriteToDatabase(Client& client, int database, const std::vector<BatchOp>& puts) {
  std::vector<Client::Words> commands;
  std::deque<std::string> times;
  for (const BatchOp& op : puts) {
    const std::string_view key = service::ClientKey(op.key);
    Client::Words set = {"SET", key, op.value};
    if (op.kind != Kind::kPut) {
      const std::string_view bytes = ValueBehindExpiry(op.value);
      const std::string_view time =
          times.emplace_back(std::to_string(EndOf(op.kind, op.value).Ms()));
      if (op.kind == Kind::kPutMarked) {
        ASSIGN_OR_RETURN(const types::Chunk chunk, types::Chunk::Decode(bytes));
        commands.push_back({"BEACH.IMPORT", key, chunk.more ? "0" : time, bytes});
        continue;
      }
      set = {"SET", key, bytes, "PXAT", time};
    }
    if (op.value.size() <= kStringPieceBytes) {
      commands.push_back(std::move(set));
    } else {
      RETURN_IF_ERROR(SendToDatabase(client, database, std::exchange(commands, {})));
      RETURN_IF_ERROR(SendLargeString(client, database, set));
    }
  }
  RETURN_IF_ERROR(SendToDatabase(client, database, std::move(commands)));
  return OkStatus();
}

Status VisitIndexes(const WriteBatch& batch, const std::function<Status(IndexDefinition&)>& visit) {
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (!PutsIndex(op)) continue;
    ASSIGN_OR_RETURN(IndexDefinition index, IndexDefinition::Decode(op.value));
    RETURN_IF_ERROR(visit(index));
  }
  return OkStatus();
}

// Like a key without a prefix, an index of database 0 goes to the selected database.
Status CreateIndexesOnServer(Remote& server, int selected, const WriteBatch& batch,
                             Consent& consent) {
  return VisitIndexes(batch, [&](IndexDefinition& index) {
    if (index.database == 0) index.database = selected;
    return CreateIndexOnServer(server, selected, index, consent);
  });
}

// Returns whether the operation stores a key of one of the databases 1 to 15, as a directory does.
bool PutsIntoOtherDatabase(const BatchOp& op) {
  return (op.kind == Kind::kPut || IsExpiring(op.kind)) && service::IsClientKey(op.key) &&
         service::DatabaseOf(op.key) != 0;
}

}  // namespace

Status CopyOperation(const BatchOp& op, WriteBatch& batch) {
  if (op.kind == Kind::kPut) return batch.Put(op.key, op.value);
  if (op.kind == Kind::kPutExpiring)
    return batch.PutExpiring(op.key, ValueBehindExpiry(op.value), ExpiresAt(op.value));
  if (op.kind == Kind::kPutExpiringMs)
    return batch.PutExpiringMs(op.key, ValueBehindExpiry(op.value), ExpiresAt(op.value));
  if (op.kind == Kind::kDelete) return batch.Delete(op.key);
  if (op.kind == Kind::kDeleteRange) return batch.DeleteRange(op.key, op.value);
  return Error(Code::kInvalidArgument, "a batch with collections cannot have preconditions");
}

Status WriteToAllDatabases(Remote& server, const WriteBatch& batch, Consent& consent) {
  std::map<int, std::vector<BatchOp>> puts;
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (PutsLibrary(op)) {
      const Status loaded = server.client().Call({"FUNCTION", "LOAD", "REPLACE", op.value}).status;
      if (!loaded.ok()) return loaded.error().WithContext("a library of functions: ");
    } else if (!PutsIndex(op)) {
      puts[service::DatabaseOf(op.key)].push_back(op);
    }
  }
  for (const auto& [database, database_puts] : puts)
    RETURN_IF_ERROR(WriteToDatabase(server.client(), database, database_puts));
  return CreateIndexesOnServer(server, 0, batch, consent);
}

Status DeleteFunctionIndex(Db& db) {
  ASSIGN_OR_RETURN(const std::optional<std::string> marker, db.Get(rdb_keys::kLibraryIndexBegin));
  if (marker != "") return OkStatus();
  return db.DeleteRange(rdb_keys::kLibraryIndexBegin, rdb_keys::kLibraryIndexEnd);
}

Status WriteToDirectory(Db& db, const WriteBatch& batch, Consent& consent) {
  if (HasOperation(batch, PutsLibrary)) RETURN_IF_ERROR(DeleteFunctionIndex(db));
  if (!HasOperation(batch,
                    [](const BatchOp& op) { return op.kind == Kind::kPutMarked || PutsIndex(op); }))
    return db.Write(batch);
  BatchRecords records(db, std::random_device()());
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (PutsIndex(op)) continue;
    if (op.kind != Kind::kPutMarked) {
      RETURN_IF_ERROR(CopyOperation(op, records.batch()));
    } else if (const Status stored = StoreChunk(records, op); !stored.ok()) {
      return AboutCollection(op.key, stored.error());
    }
  }
  RETURN_IF_ERROR(db.Write(records.batch()));
  return VisitIndexes(batch, [&](const IndexDefinition& index) {
    return CreateIndexInDirectory(db, index, consent);
  });
}

Status WriteToServer(Remote& server, int selected, const WriteBatch& batch, Consent& consent) {
  // Only database 0 reserves the prefixes of the databases. Elsewhere they are part of the key.
  const auto is_elsewhere = [selected](const BatchOp& op) {
    return selected == 0 && PutsIntoOtherDatabase(op);
  };
  const auto needs_command = [&](const BatchOp& op) {
    return op.kind == Kind::kPutMarked || op.key == kStoredEmptyKey || IsScriptRecord(op.key) ||
           is_elsewhere(op) || PutsIndex(op);
  };
  const auto is_guard = [](const BatchOp& op) { return op.kind == Kind::kGuard; };
  if (!HasOperation(batch, needs_command) || HasOperation(batch, is_guard))
    return server.WriteAcrossSlots(batch);
  ServerWriter writer(server);
  std::map<int, std::vector<BatchOp>> elsewhere;
  BatchReader reader(batch.bytes());
  for (BatchOp op; reader.Next(op);) {
    if (is_elsewhere(op)) {
      elsewhere[service::DatabaseOf(op.key)].push_back(op);
    } else if (!PutsIndex(op)) {
      RETURN_IF_ERROR(writer.Add(op));
    }
  }
  RETURN_IF_ERROR(writer.Flush());
  for (const auto& [database, puts] : elsewhere)
    RETURN_IF_ERROR(WriteToDatabase(server.client(), database, puts));
  return CreateIndexesOnServer(server, selected, batch, consent);
}

}  // namespace beachdb::tools
