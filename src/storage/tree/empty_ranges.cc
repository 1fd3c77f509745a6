#include "tree/empty_ranges.h"

#include <algorithm>

#include "base/rare_branch.h"
#include "kv/batch_format.h"

namespace beachdb {

void EmptyRanges::Note(std::string_view begin, std::string_view end, Seqno snapshot) {
  if (std::max(begin.size(), end.size()) > EmptyRangeList::kBoundMax) {
    RARE_BRANCH("empty_range_bound_too_long");
    return;
  }
  MutexLock lock(mu_);
  note_ = EmptyRange{std::string(begin), std::string(end), snapshot};
  any_.store(true, std::memory_order_relaxed);
}

void EmptyRanges::Adopt(const MemTable& active, Seqno sealed, Seqno visible, Seqno since,
                        const SnapshotList& snapshots) {
  std::optional<EmptyRange> note;
  {
    MutexLock lock(mu_);
    note.swap(note_);
    if (!note && ranges_.size() == 0) any_.store(false, std::memory_order_relaxed);
  }
  if (!note || note->since < sealed) return;
  if (note->since < visible) EndAtFirstPut(*note, active);
  note->since = since;
  ranges_.Insert(*note, snapshots.OldestReadable());
}

// Shortens `note`, a key range that an iterator reported as empty. The range is cut off at the
// first key that was put into it after the iterator took its snapshot. The search is cheap, because
// it visits only entries that the iterator also visited, plus entries that were written later.
void EmptyRanges::EndAtFirstPut(EmptyRange& note, const MemTable& active) const {
  MemTable::Iterator entry = active.NewIterator();
  std::string known_end;
  entry.Seek(note.begin, SeekTrailer(kMaxSeqno));
  while (entry.Valid() && entry.user_key() < note.end) {
    if (EndOf(entry.user_key(), kMaxSeqno, known_end)) {
      entry.Seek(known_end, SeekTrailer(kMaxSeqno));
    } else if (TrailerSeqno(entry.trailer()) > note.since &&
               TrailerKind(entry.trailer()) != Kind::kDelete) {
      if (entry.user_key().size() > EmptyRangeList::kBoundMax)
        RARE_BRANCH("empty_range_ends_at_long_key");
      note.end = entry.user_key().substr(0, EmptyRangeList::kBoundMax);
    } else {
      entry.Next();
    }
  }
}

void EmptyRanges::Fill(std::string_view batch) {
  BatchReader reader(batch);
  for (BatchOp op; reader.Next(op);) {
    if (op.kind == Kind::kPut || IsExpiring(op.kind)) ranges_.TakeOut(op.key);
  }
}

void EmptyRanges::ForgetUpTo(Seqno seqno) {
  if (any()) ranges_.ForgetUpTo(seqno);
}

}  // namespace beachdb
