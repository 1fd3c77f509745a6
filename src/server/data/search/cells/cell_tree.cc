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

// M can only shrink the cells, because the thresholds of a query were chosen for this size.
std::size_t CellMembersOf(const Field& field) {
  return 8 * static_cast<std::size_t>(std::clamp(GraphParameter(field, "M", 16), 1.0, 16.0));
}

void AppendMemberId(std::string& key, MemberId member) {
  types::AppendBigEndian(key, member.document);
  key += types::BigEndian(member.slot).substr(sizeof(std::uint64_t) - sizeof member.slot);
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
      members_max(CellMembersOf(definition)),
      members_per_page(std::max<std::size_t>(kPageBytesMax / member_bytes, 1)),
      prefix_(index_keys.Of(IndexKeys::Kind::kCells) +
              types::BigEndian(number).substr(sizeof(std::uint64_t) - sizeof number)),
      postings_(index_keys.Postings(number, PlainTerm(TermKind::kVector))) {}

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
  return KeyOf(Kind::kCell, cell) + '\1' + static_cast<char>(page);
}

std::string CellTree::RemovalKey(CellId cell, MemberId member) const {
  std::string key = KeyOf(Kind::kCell, cell) + '\0';
  AppendMemberId(key, member);
  return key;
}

std::string CellTree::PlaceKey(MemberId member) const {
  std::string key = KeyOf(Kind::kPlace);
  AppendMemberId(key, member);
  return key;
}

std::string CellTree::CodeKey(MemberId member) const {
  std::string key = KeyOf(Kind::kCode);
  AppendMemberId(key, {member.document, member.slot - member.slot % kMembersPerVector});
  return key;
}

Result<bool> CellTree::ReadNode(types::Records& records, CellId id, CellNode& node) const {
  node.child_bytes = sizeof(CellId) + code_bytes;
  ASSIGN_OR_RETURN(const bool exists, records.Get(KeyOf(Kind::kNode, id), node.bytes));
  if (!exists && id == kRootNode) return false;
  if (!exists || node.bytes.size() <= 1 || (node.bytes.size() - 1) % node.child_bytes != 0)
    return DamagedIndex("a node of the cells");
  return true;
}

Status CellTree::ScanCell(types::Records& records, CellId cell, std::vector<MemberId>& removed,
                          const std::function<Status(std::string_view)>& visit) const {
  removed.clear();
  const std::string prefix = KeyOf(Kind::kCell, cell);
  std::size_t page = 0;
  const auto read = [&](const types::Record& record) -> Result<bool> {
    const std::string_view rest = record.key.substr(prefix.size());
    if (rest.size() == 1 + kMemberHeaderBytes && rest.front() == '\0' && record.value.empty()) {
      // The last eight bytes end with the slot.
      removed.push_back({types::ReadBigEndian(rest.substr(1)),
                         static_cast<std::uint32_t>(types::ReadBigEndian(rest.substr(5)))});
      return true;
    }
    if (rest.size() != 2 || rest.front() != '\1' || rest.back() != static_cast<char>(page++) ||
        record.value.empty() || record.value.size() % member_bytes != 0)
      return DamagedIndex("a page of a cell");
    RETURN_IF_ERROR(visit(record.value));
    return true;
  };
  return records.Scan(prefix, prefix + '\2', ScanOrder::kForward, read);
}

Result<Vector> CellTree::ReadPoint(types::Records& records, MemberId member,
                                   std::string& code) const {
  code.clear();
  RETURN_IF_ERROR(records.Get(
      member.has_own_code() ? CodeKey(member) : types::KeyWithId(postings_, member.document),
      code));
  return PointOf(code);
}

Result<Lengths> CellTree::ReadLengths(types::Records& records) const {
  std::string value;
  ASSIGN_OR_RETURN(const bool exists, records.Get(KeyOf(Kind::kLengths), value));
  if (!exists) return Lengths();
  if (value.size() != sizeof(Lengths)) return DamagedIndex("the lengths of the vectors");
  return LoadFixed<Lengths>(value.data());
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

}  // namespace beachdb::search
