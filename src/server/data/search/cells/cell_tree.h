// The records of the cells of one HNSW field. A cell holds similar vectors, and a tree of centroids
// leads to it. See docs/internals/formats/vector-cells.md.
//
//   Key, after v field(2)       Value
//   c                           the latest ID of a cell or node
//   m cell(8) page(1)           members: each is document(8) slot(4) and a sign code
//   n node(8)                   level(1), and children: each is id(8) and the code of its centroid
//   p document(8) slot(4)       the cell of this member
//   u id(8)                     the node whose child this cell or node is
//
// Invariants:
//   1. Each vector of the field has two members, in two different cells, which their place records
//      name.
//   2. The root has the ID 0, and exists unless there is no vector. The children of a node of level
//      0 are cells, and those of any other node are nodes of the level below.
//   3. No page, cell or node is empty, or larger than its limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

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

// A JSON path can give a document several vectors.
struct MemberId {
  friend auto operator<=>(const MemberId&, const MemberId&) = default;

  DocumentId document = 0;
  std::uint32_t slot = 0;  // twice the position of the vector, plus 0 or 1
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
  enum class Kind : char { kLastId = 'c', kPage = 'm', kNode = 'n', kPlace = 'p', kParent = 'u' };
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
  std::string PlaceKey(MemberId member) const;

  // Returns false if the node is the root of an empty tree.
  Result<bool> ReadNode(types::Records& records, CellId id, CellNode& node) const;
  // Leaves `members` empty if the page does not exist.
  Status ReadPage(types::Records& records, CellId cell, std::size_t page,
                  std::string& members) const;
  // Returns the ID in a record of the kind kPlace, kParent or kLastId, or nullopt if it is absent.
  static Result<std::optional<CellId>> FindId(types::Records& records, std::string_view key);

  const FieldNumber field;
  const VectorFormat format;
  const std::size_t code_bytes;
  const std::size_t member_bytes;
  const std::size_t children_max;
  const std::size_t pages_max;
  const std::size_t members_per_page;

 private:
  const std::string prefix_;
};

// Reads the points of stored vectors from their postings. It keeps the latest posting, so the
// postings must not change while it lives. The arguments of the constructor must outlive it.
class PointReader {
 public:
  PointReader(const IndexKeys& keys, const CellTree& tree) : keys_(keys), tree_(tree) {}

  Result<Vector> Read(types::Records& records, MemberId member);

 private:
  const IndexKeys& keys_;
  const CellTree& tree_;
  DocumentId document_ = 0;
  std::string codes_;
};

}  // namespace beachdb::search
