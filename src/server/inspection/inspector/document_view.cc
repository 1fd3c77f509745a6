// Implements the route `document`, which returns one page of a node of a JSON document. A request
// passes over the text at most once, and stops at the end of its page.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/try.h"
#include "file_views/json_page.h"
#include "inspector/document_scanner.h"
#include "inspector/views.h"
#include "service/errors.h"
#include "types/json/document.h"
#include "types/snapshot_records.h"

namespace beachdb::inspector {
namespace {

constexpr std::size_t kMemberNameBytes = 1024;
constexpr std::size_t kChildTextBytes = 256;
constexpr std::size_t kNodeTextBytes = 64u << 10;

bool IsContainerStart(char first) { return first == '{' || first == '['; }

std::string_view KindOfNode(char first) {
  if (IsContainerStart(first)) return first == '{' ? "object" : "array";
  if (first == 't' || first == 'f') return "boolean";
  if (first == 'n') return "null";
  return first == '"' ? "string" : "number";
}

bool IsPlainMemberName(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  return !name.empty() && !is_digit(name.front()) && std::ranges::all_of(name, [&](char c) {
    return is_digit(c) || c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  });
}

struct ChildLabel {
  // Passes the name of the next child, if its parent is an object.
  static Result<ChildLabel> Read(DocumentScanner& text, char parent, std::uint64_t index) {
    if (parent == '[') return ChildLabel{std::to_string(index), fmt::format("[{}]", index)};
    // CutBytes looks at the byte after the cut.
    ASSIGN_OR_RETURN(const ScannedValue quoted, text.Pass(kMemberNameBytes + 1));
    if (quoted.bytes > kMemberNameBytes)
      return ChildLabel{std::string(CutBytes(quoted.excerpt, kMemberNameBytes)), std::nullopt};
    const std::string bare = quoted.excerpt.substr(1, quoted.bytes - 2);
    return ChildLabel{quoted.excerpt,
                      IsPlainMemberName(bare) ? '.' + bare : '[' + quoted.excerpt + ']'};
  }

  // Returns whether the child is the first step of `path`.
  bool Begins(std::string_view path) const {
    if (!step || !path.starts_with(*step)) return false;
    return path.size() == step->size() || path[step->size()] == '.' || path[step->size()] == '[';
  }

  std::string name;
  std::optional<std::string> step;  // It is nullopt if the name is too long.
};

// Moves to the child that the first step of `path` names, and removes that step. Returns false if
// there is no such child.
Result<bool> DescendOneStep(DocumentScanner& text, std::string_view& path) {
  ASSIGN_OR_RETURN(const char parent, text.Peek());
  if (!IsContainerStart(parent)) return false;
  ASSIGN_OR_RETURN(bool has_more, text.Enter());
  for (std::uint64_t index = 0; has_more; ++index) {
    ASSIGN_OR_RETURN(const ChildLabel label, ChildLabel::Read(text, parent, index));
    if (label.Begins(path)) {
      path.remove_prefix(label.step->size());
      return true;
    }
    ASSIGN_OR_RETURN(const ScannedValue value, text.Pass());
    has_more = !value.is_last;
  }
  return false;
}

std::string ChildJson(const ChildLabel& label, char first, const ScannedValue& value) {
  JsonObject json;
  json.Bytes("name", label.name);
  label.step ? json.Bytes("step", *label.step) : json.Raw("step", "null");
  json.Add("kind", KindOfNode(first)).Add("bytes", value.bytes);
  if (IsContainerStart(first))
    return json.Add("count", value.children).Raw("text", "null").Add("cut", false).Text();
  return json.Raw("count", "null")
      .Bytes("text", CutBytes(value.excerpt, kChildTextBytes))
      .Add("cut", value.bytes > kChildTextBytes)
      .Text();
}

// The cursor is the position of the page's first child.
Reply ChildrenPage(const Call& call, DocumentScanner& text, char parent) {
  ASSIGN_OR_RETURN(const std::uint64_t cursor, call.Number("cursor", 0));
  ASSIGN_OR_RETURN(const std::uint64_t limit, call.Limit(100, 1000));
  JsonPage page(limit);
  ScanBudget budget(call.subject().clock);
  ASSIGN_OR_RETURN(bool has_more, text.Enter());
  std::uint64_t index = 0;
  for (; has_more && index < cursor; ++index) {
    if (parent == '{') RETURN_IF_ERROR(text.Pass());
    ASSIGN_OR_RETURN(const ScannedValue value, text.Pass());
    has_more = !value.is_last;
  }
  for (; has_more && !page.full() && budget.HasMore(); ++index) {
    budget.CountItem();
    ASSIGN_OR_RETURN(const ChildLabel label, ChildLabel::Read(text, parent, index));
    ASSIGN_OR_RETURN(const char first, text.Peek());
    ASSIGN_OR_RETURN(const ScannedValue value, text.Pass(kChildTextBytes + 1));
    page.Add(ChildJson(label, first, value));
    has_more = !value.is_last;
  }
  return JsonReply(JsonObject()
                       .Add("kind", KindOfNode(parent))
                       .Raw("next", has_more ? JsonQuote(std::to_string(index)) : "null")
                       .Raw("children", page.Array()));
}

// The cursor is an offset in the value's text.
Reply ScalarPage(const Call& call, DocumentScanner& text, char first) {
  ASSIGN_OR_RETURN(const std::uint64_t cursor, call.Number("cursor", 0));
  ASSIGN_OR_RETURN(const ScannedValue value, text.Pass(kNodeTextBytes + 1, cursor));
  const std::string_view piece = CutBytes(value.excerpt, kNodeTextBytes);
  const std::uint64_t end = cursor + piece.size();
  return JsonReply(JsonObject()
                       .Add("kind", KindOfNode(first))
                       .Raw("next", end < value.bytes ? JsonQuote(std::to_string(end)) : "null")
                       .Bytes("text", piece));
}

}  // namespace

Reply DocumentView(const Call& call) {
  ASSIGN_OR_RETURN(const RequestedKey key, call.Key());
  std::string_view path = call.Text("path").empty() ? "$" : call.Text("path");
  if (!path.starts_with('$'))
    return service::InvalidArgument("path: expected $, followed by the steps of earlier replies");
  path.remove_prefix(1);
  types::SnapshotRecords records(call.db());
  ASSIGN_OR_RETURN(const std::optional<types::Collection> collection, records.Open(key.stored));
  if (!collection || collection->metadata.type != types::Type::kJson)
    return server::HttpError(404, "no such JSON document");
  std::string_view unread = collection->metadata.payload;
  std::string piece;
  DocumentScanner text([&] { return types::ReadNextPiece(*collection, unread, piece); });
  while (!path.empty()) {
    ASSIGN_OR_RETURN(const bool exists, DescendOneStep(text, path));
    if (!exists) return server::HttpError(404, "the document has no node at this path");
  }
  ASSIGN_OR_RETURN(const char first, text.Peek());
  return IsContainerStart(first) ? ChildrenPage(call, text, first) : ScalarPage(call, text, first);
}

}  // namespace beachdb::inspector
