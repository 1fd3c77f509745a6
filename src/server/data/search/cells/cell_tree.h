// The records of the cells of one HNSW field. A cell holds similar vectors, and a tree of centroids
// leads to it. See docs/internals/formats/vector-cells.md.
//
//   Key, after v field(2)       Value
//   c                           the latest ID of a cell or node
//   l                           the lengths of the vectors, for the inner product (see Lengths)
//   m cell(8) 0 member(12)      nothing: this member of the cell is removed
//   m cell(8) 1 page(1)         members: each is document(8) slot(4) and a sign code
//   n node(8)                   level(1), and children: each is id(8) and the code of its centroid
//   o member(12)                the code of one of several vectors, by its first member
//   p member(12)                the cell of this member
//   u id(8)                     the node whose child this cell or node is
//
// Invariants:
//   1. Each vector of the field has two members, in two different cells, which their place records
//      name.
//   2. The root has the ID 0, and exists unless there is no vector. The children of a node of level
//      0 are cells, and those of any other node are nodes of the level below.
//   3. No cell or node is empty, or larger than its limit. Only the last page of a cell has space.
//   4. Fewer than half of the members in the pages of a cell are removed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/coding.h"
#include "beachdb/result.h"
#include "search/index_keys.h"
#include "search/schema.h"
#include "types/records.h"

namespace beachdb::search {

// Cells and nodes share these numbers.
using CellId = std::uint64_t;
inline constexpr CellId kRootNode = 0;

bool HasCells(const Schema& schema, const Field& field);
// Returns a parameter of HNSW, such as "M", or `otherwise` if the schema omits it.
double GraphParameter(const Field& field, std::string_view name, double otherwise);

inline constexpr std::uint32_t kMembersPerVector = 2;

// The only vector of a document has the slots 0 and 1. If a JSON path selects several, their slots
// begin at 2, and each has its own record with its code. A split then need not read their posting.
struct MemberId {
  friend auto operator<=>(const MemberId&, const MemberId&) = default;

  bool has_own_code() const { return slot >= kMembersPerVector; }

  DocumentId document = 0;
  std::uint32_t slot = 0;
};

// Describes the lengths of all vectors that were added since the field was last empty.
struct Lengths {
  double count = 0;
  double sum = 0;
  double longest = 0;
};

struct CellNode {
  std::size_t size() const { return (bytes.size() - 1) / child_bytes; }
  std::size_t level() const { return static_cast<unsigned char>(bytes.front()); }
  std::string_view child(std::size_t i) const {
    return std::string_view(bytes).substr(1 + i * child_bytes, child_bytes);
  }
  CellId id(std::size_t i) const { return LoadFixed64(child(i).data()); }
  std::string_view centroid(std::size_t i) const { return child(i).substr(sizeof(CellId)); }

  std::string bytes;  // the value of the record
  std::size_t child_bytes = 0;
};

// The functions that read return kCorruption for a malformed record. The object holds no records,
// so it may outlive a time slice.
class CellTree {
 public:
  enum class Kind : char {
    kLastId = 'c',
    kLengths = 'l',
    kCell = 'm',
    kNode = 'n',
    kCode = 'o',
    kPlace = 'p',
    kParent = 'u'
  };
  static constexpr std::size_t kMemberHeaderBytes = 12;

  CellTree(const IndexKeys& index_keys, FieldNumber number, const Field& definition);

  // Returns the point that stands for an eight-bit code in the tree. Its length is 1 for kCosine.
  Result<Vector> PointOf(std::string_view code) const;
  // Returns the metric by which a query compares points, which is never kCosine.
  Metric metric() const { return format.metric == Metric::kCosine ? Metric::kL2 : format.metric; }
  static MemberId IdOf(const char* member) {
    return {LoadFixed64(member), LoadFixed32(member + sizeof(DocumentId))};
  }

  // Returns the key of a single record, or the prefix of all records of the kind.
  std::string KeyOf(Kind kind) const { return prefix_ + static_cast<char>(kind); }
  std::string KeyOf(Kind kind, std::uint64_t id) const;
  std::string PageKey(CellId cell, std::size_t page) const;
  std::string RemovalKey(CellId cell, MemberId member) const;
  std::string PlaceKey(MemberId member) const;
  std::string CodeKey(MemberId member) const;

  // Returns false if the node is the root of an empty tree.
  Result<bool> ReadNode(types::Records& records, CellId id, CellNode& node) const;
  // Fills `removed` in ascending order, and then visits the pages of the cell.
  Status ScanCell(types::Records& records, CellId cell, std::vector<MemberId>& removed,
                  const std::function<Status(std::string_view members)>& visit) const;
  // Reads the eight-bit code of a member's vector into `code`, and returns its point.
  Result<Vector> ReadPoint(types::Records& records, MemberId member, std::string& code) const;
  Result<Lengths> ReadLengths(types::Records& records) const;
  // Returns the ID in a record of the kind kPlace, kParent or kLastId, or nullopt if it is absent.
  static Result<std::optional<CellId>> FindId(types::Records& records, std::string_view key);

  const FieldNumber field;
  const VectorFormat format;
  const std::size_t code_bytes;
  const std::size_t member_bytes;
  const std::size_t children_max;
  const std::size_t members_max;  // of a cell, including the removed ones
  const std::size_t members_per_page;

 private:
  const std::string prefix_;
  const std::string postings_;  // the prefix of the postings that hold the codes
};

}  // namespace beachdb::search
