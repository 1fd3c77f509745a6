// Brings back the search indexes, their aliases and the libraries of functions that an accident has
// deleted or changed. It leaves alone those that the accident has created.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "history/differences.h"
#include "undo/decision.h"
#include "undo/live_server.h"

namespace beachdb::undo {

struct Definition {
  enum class Kind : std::uint8_t { kIndex, kAlias, kLibrary };

  std::string_view kind_name() const;
  std::string StoredKey() const;

  bool operator==(const Definition&) const = default;

  Kind kind = Kind::kIndex;
  int database = 0;  // A library belongs to all databases, and has 0.
  std::string name;
  // The arguments of an index, the index of an alias, or the text of a library.
  std::vector<std::string> words = {};
};

struct DefinitionChange {
  Definition before;
  std::optional<Definition> after;
  std::vector<std::string> prefixes;  // of the keys that the index covers; a library has none
};

// The indexes precede their aliases.
using DefinitionChanges = std::map<std::pair<Definition::Kind, std::string>, DefinitionChange>;

// Adds the definitions that one shard had before the accident, and has not kept as they were.
Status AddChangedDefinitions(const history::CatalogStates& shard, DefinitionChanges& changes);

// Gives the server the earlier definition, unless it differs from that of the accident's end, or
// `is_written_later` is set. The errors are those of KeyRecovery.
Result<KeyResult> RecoverDefinition(LiveServer& server, const DefinitionChange& change,
                                    bool is_written_later, bool is_dry_run);

}  // namespace beachdb::undo
