#include "search/cells/cell_tree.h"

#include <algorithm>
#include <utility>

#include "base/try.h"
#include "search/source.h"
#include "search/vector/codes.h"
#include "search/vector/sign_codes.h"
#include "types/body_keys.h"

namespace beachdb::search {
namespace {

// A smaller record stays out of the value tables, and is cheap to write again.
constexpr std::size_t kPageBytesMax = 2000;

std::size_t DivideRoundingUp(std::size_t a, std::size_t b) { return (a + b - 1) / b; }

// Larger cells are slower at every size that was measured, so M can only shrink them.
std::size_t CellMembersOf(const Field& field) {
  return 8 * static_cast<std::size_t>(std::clamp(GraphParameter(field, "M", 16), 1.0, 16.0));
}

}  // namespace

bool HasCells(const Schema& schema, const Field& field) {
  return schema.format != IndexFormat::kFoldedCase && field.is_indexed &&
         field.algorithm == "HNSW" && CodeKindOf(schema, field) == CodeKind::kRounded;
}

double GraphParameter(const Field& field, std::string_view name, double otherwise) {
  for (const auto& [given, value] : field.graph_parameters) {
    if (given == name) otherwise = ParseFieldNumber(value).value_or(otherwise);
  }
  return otherwise;
}

CellTree::CellTree(const IndexKeys& index_keys, FieldNumber number, const Field& definition)
    : field(number),
      format(definition.vector),
      code_bytes(CodeBytes(format.dimensions)),
      member_bytes(kMemberHeaderBytes + SignCodeBytes(format.dimensions)),
      children_max(CellMembersOf(definition) / 2),
      pages_max(DivideRoundingUp(CellMembersOf(definition),
                                 std::max<std::size_t>(kPageBytesMax / member_bytes, 1))),
      members_per_page(DivideRoundingUp(CellMembersOf(definition), pages_max)),
      prefix_(index_keys.Of(IndexKeys::Kind::kCells) +
              types::BigEndian(number).substr(sizeof(std::uint64_t) - sizeof number)) {}

Result<Vector> CellTree::PointOf(std::string_view code) const {
  // Below this length, no sum of squares overflows.
  constexpr double kLengthMax = 0x1p200;
  std::optional<DecodedCode> decoded = DecodeCode(code, format.dimensions);
  if (!decoded) return DamagedIndex("a vector code");
  const double length =
      format.metric == Metric::kCosine ? 1 : std::min(decoded->length, kLengthMax);
  for (double& element : decoded->direction) element *= length;
  return std::move(decoded->direction);
}

std::string CellTree::KeyOf(Kind kind, std::uint64_t id) const {
  std::string key;
  key.reserve(prefix_.size() + 1 + kMemberHeaderBytes);
  types::AppendBigEndian(key.append(prefix_) += static_cast<char>(kind), id);
  return key;
}

std::string CellTree::PageKey(CellId cell, std::size_t page) const {
  return KeyOf(Kind::kPage, cell) + static_cast<char>(page);
}

std::string CellTree::PlaceKey(MemberId member) const {
  return KeyOf(Kind::kPlace, member.document) + types::BigEndian(member.slot).substr(4);
}

Result<bool> CellTree::ReadNode(types::Records& records, CellId id, CellNode& node) const {
  node.child_bytes = sizeof(CellId) + code_bytes;
  ASSIGN_OR_RETURN(const bool exists, records.Get(KeyOf(Kind::kNode, id), node.bytes));
  if (!exists && id == kRootNode) return false;
  if (!exists || node.bytes.size() <= 1 || (node.bytes.size() - 1) % node.child_bytes != 0)
    return DamagedIndex("a node of the cells");
  return true;
}

Status CellTree::ReadPage(types::Records& records, CellId cell, std::size_t page,
                          std::string& members) const {
  ASSIGN_OR_RETURN(const bool exists, records.Get(PageKey(cell, page), members));
  if (!exists) members.clear();
  return members.size() % member_bytes == 0 ? OkStatus() : DamagedIndex("a page of a cell");
}

Result<std::optional<CellId>> CellTree::FindId(types::Records& records, std::string_view key) {
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, records.Get(key, value));
  if (!exists) return std::optional<CellId>();
  std::string_view rest = value;
  CellId id = 0;
  if (!GetVarint64(rest, id) || !rest.empty()) return DamagedIndex("the ID of a cell");
  return std::optional(id);
}

Result<Vector> PointReader::Read(types::Records& records, MemberId member) {
  if (document_ != member.document) {
    const std::string key =
        keys_.Posting(tree_.field, PlainTerm(TermKind::kVector), member.document);
    ASSIGN_OR_RETURN(const bool exists, records.Get(key, codes_));
    if (!exists) codes_.clear();
    document_ = member.document;
  }
  const std::size_t begin =
      std::min(member.slot / kMembersPerVector * tree_.code_bytes, codes_.size());
  return tree_.PointOf(std::string_view(codes_).substr(begin, tree_.code_bytes));
}

}  // namespace beachdb::search
