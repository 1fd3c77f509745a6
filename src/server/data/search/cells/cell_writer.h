// Adds vectors to their cells and removes them, in the batch of their document. A full cell splits
// in that same batch, so no other state exists, and the work of a split is bounded.
//
// Thread safety: none. Lifetime: a writer serves one command.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include "search/cells/cell_tree.h"

namespace beachdb::search {

class CellWriter {
 public:
  CellWriter(types::Records& records, const IndexKeys& keys, FieldNumber number, const Field& field)
      : records_(records), keys_(keys), tree_(keys, number, field) {}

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
  Status SplitCell(CellId cell, MemberId added);
  // Writes the members, and deletes the further pages of a cell that has had `old_pages`.
  Status WritePages(CellId cell, std::string_view members, std::size_t old_pages);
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
  Result<CellId> NewId();
  Status PutId(std::string_view key, CellId id);

  types::Records& records_;
  const IndexKeys& keys_;
  const CellTree tree_;
  std::deque<CellNode> path_;  // the nodes that an insertion has searched
  CellNode node_;
  std::string page_;
  bool holds_points_ = false;
};

}  // namespace beachdb::search
