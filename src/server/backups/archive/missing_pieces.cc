#include "archive/missing_pieces.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/try.h"

namespace beachdb::archive {
namespace {

Result<std::set<std::string>> ListPieceNames(const LogCatalog& catalog) {
  std::set<std::string> names;
  ObjectLister lister(catalog.store(), PiecesFolder(catalog.log()));
  for (;;) {
    ASSIGN_OR_RETURN(const std::optional<objects::ObjectInfo> object, lister.Next());
    if (!object) return names;
    names.insert(object->name);
  }
}

std::optional<MissingPiece> FirstMissingPiece(const BaseRecord& record,
                                              const std::set<std::string>& names) {
  for (const BaseFile& file : record.files) {
    for (std::uint64_t piece = 0; piece < file.pieces(); ++piece) {
      std::string name = PieceName(record.log, file.folder, file.name, piece);
      if (!names.contains(name)) return MissingPiece{record.log, record.number, std::move(name)};
    }
  }
  return std::nullopt;
}

}  // namespace

Result<std::vector<MissingPiece>> FindMissingPieces(objects::ObjectStore& store,
                                                    std::span<const LogSurvey> logs) {
  std::vector<MissingPiece> missing;
  for (const LogSurvey& log : logs) {
    if (log.description.source == SourceKind::kBackups) continue;
    const LogCatalog catalog(store, log.description.id);
    // Pruning deletes a record before its pieces, so this order finds no false loss.
    ASSIGN_OR_RETURN(const std::set<std::string> names, ListPieceNames(catalog));
    for (const BaseSummary& base : log.bases) {
      ASSIGN_OR_RETURN(const std::optional<BaseRecord> record, catalog.ReadBase(base.number));
      if (!record) continue;
      if (auto piece = FirstMissingPiece(*record, names)) missing.push_back(*std::move(piece));
    }
  }
  return missing;
}

}  // namespace beachdb::archive
