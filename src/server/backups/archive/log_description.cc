#include "archive/log_description.h"

#include <optional>
#include <utility>

#include <fmt/format.h>

#include "archive/base_record.h"
#include "archive/shard_logs.h"
#include "archive/text_object.h"
#include "base/hash.h"
#include "base/try.h"
#include "format/file_header.h"

namespace beachdb::archive {
namespace {

constexpr std::string_view kDescriptionLabel = "beachdb-archive-log";

std::optional<SourceKind> ParseSourceKind(std::string_view text) {
  for (const SourceKind source :
       {SourceKind::kServer, SourceKind::kCluster, SourceKind::kBackups}) {
    if (text == SourceKindName(source)) return source;
  }
  return std::nullopt;
}

}  // namespace

std::string_view SourceKindName(SourceKind source) {
  switch (source) {
    case SourceKind::kServer:
      return "server";
    case SourceKind::kCluster:
      return "cluster";
    case SourceKind::kBackups:
      return "backups";
  }
  return {};
}

std::string EncodeLogDescription(const LogDescription& description) {
  std::string text = BeginTextObject(kDescriptionLabel, description.id);
  text += fmt::format("source {}\ndatabase {}\ncreated {}\n", SourceKindName(description.source),
                      description.database, description.created_ms);
  if (description.layout)
    text +=
        fmt::format("layout {}\nreplicas {}\n", description.layout->kinds, description.replicas);
  return EndTextObject(std::move(text));
}

Result<LogDescription> DecodeLogDescription(std::string_view text) {
  ASSIGN_OR_RETURN(TextObjectReader lines, TextObjectReader::Open(text, kDescriptionLabel));
  ASSIGN_OR_RETURN(const std::string_view word, lines.Take("source"));
  const std::optional<SourceKind> source = ParseSourceKind(word);
  if (!source) return lines.Malformed("server, cluster or backups");
  ASSIGN_OR_RETURN(const std::string_view database, lines.Take("database"));
  const Result<DatabaseId> uuid = ParseDatabaseId(database);
  if (!uuid.ok() || FormatDatabaseId(*uuid) != database) return lines.Malformed("a UUID");
  ASSIGN_OR_RETURN(const std::uint64_t created_ms, lines.TakeNumber("created"));
  LogDescription description{lines.log(), *source, std::string(database), created_ms};
  if (IsLogOfChild(lines.log()) && !lines.at_end()) {
    ASSIGN_OR_RETURN(ShardList settings, TakeShardSettings(lines));
    description.layout = std::move(settings.layout);
    description.replicas = settings.replicas;
  }
  if (!lines.at_end()) return lines.Malformed("no further line after this one");
  return description;
}

std::uint64_t TimelineOfBackups(std::string_view database) { return Hash64(database); }

}  // namespace beachdb::archive
