// Adds vectors to their cells and removes them, in the batch of their document. A full cell splits
// in that same batch, so no other state exists, and the work of a split is bounded.
//
// A removal writes only a marker, so that many of them fit on a full disk. The pages of a cell are
// written again once half of its members are removed, or when it needs their space.
//
// Thread safety: none. Lifetime: a writer serves one command.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "search/cells/cell_order.h"
#include "search/cells/cell_tree.h"

namespace beachdb::search {

class CellWriter {
 public:
  CellWriter(types::Records& records, const IndexKeys& keys, FieldNumber number, const Field& field)
      : records_(records), tree_(keys, number, field) {}

  // Adds the vectors with these eight-bit codes. REQUIRES: the document has no members, and its
  // posting holds these codes.
  Status Add(DocumentId document, std::string_view codes);
  // Removes the members of a document. A cell or node goes with its last member or child.
  Status Remove(DocumentId document);

 private:
  Status AddVector(MemberId first, std::string_view code);
  // `rotated` is the rotated point of the member.
  Status AddMember(CellId cell, const Vector& centroid, MemberId member, const Vector& rotated);
  Status Plant(MemberId first, const Vector& point);
  Status NoteLength(const Vector& point);
  // Reads the members of a cell that are not removed into `members_`, and fills `removed_`.
  Status ReadCell(CellId cell);
  // Splits the cell that ReadCell has read.
  Status SplitCell(CellId cell, MemberId added);
  // Replaces all records of the cell that ReadCell has read.
  Status RewriteCell(CellId cell, std::string_view members);
  Status WritePages(CellId cell, std::string_view members);
  // Replaces the child `id` of its parent with two children, and splits a parent that overflows.
  // The first of the two keeps the ID.
  Status ReplaceChild(CellId id, const std::array<std::string, 2>& children);
  // Splits `node_`, which has this ID.
  Status SplitNode(CellId id);
  Status RemoveMember(CellId cell, MemberId member);
  Status RemoveChild(CellId id);

  struct Link {
    CellId parent = 0;
    std::size_t position = 0;  // of the child
  };
  // Reads the parent of a cell or node into `node_`.
  Result<Link> ReadParent(CellId id);
  // Returns the bytes of a child whose centroid lies at the mean of some points.
  std::string ChildAt(CellId id, const Vector& mean) const;
  // Both points are rotated.
  void AppendMember(MemberId member, const Vector& point, const Vector& centroid,
                    std::string& out) const;
  Result<Vector> CentroidOf(std::string_view child) const;
  Status HoldPoints(std::size_t elements);
  // Writes a node, or deletes it if `bytes` is empty.
  Status PutNode(CellId id, std::string_view bytes);
  Result<CellId> NewId();
  Status PutId(std::string_view key, CellId id);

  types::Records& records_;
  const CellTree tree_;
  NodeCache cache_;
  CellNode node_;
  std::string members_;
  std::string last_page_;  // with its removed members
  std::vector<MemberId> removed_;
  std::size_t pages_ = 0;  // of the cell that ReadCell has read
  std::string code_;
  bool holds_points_ = false;
};

}  // namespace beachdb::search
