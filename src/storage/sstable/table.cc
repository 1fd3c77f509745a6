#include "sstable/table.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/epoch.h"
#include "base/exit_safe.h"
#include "base/hash.h"
#include "base/rare_branch.h"
#include "base/try.h"
#include "kv/expiry.h"
#include "sstable/index_cursor.h"

namespace beachdb {
namespace {

const Error& BlockNotInMemory() {
  static const NeverDestroyed<const Error> kError(Code::kBusy, "the key's block is not in memory");
  return *kError;
}

}  // namespace

template <typename Notes>
Table::Answer Table::GetCached(std::string_view key, Seqno snapshot, TableHit* hit,
                               std::uint32_t* number, Notes notes) {
  const std::uint64_t trailer = StoredTrailer(SeekTrailer(snapshot));
  if (blocks_.parts() != nullptr) [[unlikely]]
    return GetCachedInParts(key, trailer, hit, number, notes);
  const std::uint32_t i = blocks_.FindResident(key, trailer);
  CachedBlock* const block = blocks_.cache().Lookup(blocks_.slots_[i]);
  if (block == nullptr) {
    *number = i;
    return Answer::kNotCached;
  }
  DataBlock::Prefetch(block->data(), search_bytes_);
  notes.Enter(i, blocks_.size(), BlockSource::kCache);
  notes.Search(blocks_.ResidentPlace(i).handle, DataBlock(block->data()), key, trailer);
  return Search(block, key, trailer, hit) ? Answer::kFound : Answer::kAbsent;
}

// This function is not inlined, so that it adds nothing to the stack frame of resident lookups.
template <typename Notes>
[[gnu::noinline]] Table::Answer Table::GetCachedInParts(std::string_view key, std::uint64_t trailer,
                                                        TableHit* hit, std::uint32_t* number,
                                                        Notes notes) {
  const TableParts& parts = *blocks_.parts();
  const std::optional<BlockPlace> place = parts.FindCached(key, trailer);
  if (!place.has_value()) {
    blocks_.cache().CountMiss();
    *number = kNoBlock;
    return Answer::kNotCached;
  }
  *number = place->number;
  CachedBlock* const block = blocks_.Lookup(place->number);
  if (block == nullptr) return Answer::kNotCached;
  notes.Enter(place->number, blocks_.size(), BlockSource::kCache);
  notes.Search(place->handle, DataBlock(block->data()), key, trailer);
  if (Search(block, key, trailer, hit)) return Answer::kFound;
  hit->filter = parts.AskCachedFilter(Hash64(key));
  return Answer::kAbsent;
}

template <typename Notes>
Result<bool> Table::GetFromFile(std::uint32_t number, std::string_view key, Seqno snapshot,
                                bool fill_cache, TableHit* hit, Notes notes, LoadLimit* limit) {
  const FileLookup lookup{.key = key,
                          .trailer = StoredTrailer(SeekTrailer(snapshot)),
                          .fill_cache = fill_cache,
                          .limit = limit};
  return GetUncached(number, lookup, hit, notes);
}

Table::Answer Table::GetFromPageCache(std::uint32_t number, std::string_view key, Seqno snapshot,
                                      bool fill_cache, TableHit* hit, LoadLimit* limit) {
  const FileLookup lookup{.key = key,
                          .trailer = StoredTrailer(SeekTrailer(snapshot)),
                          .fill_cache = fill_cache,
                          .memory_only = true,
                          .limit = limit};
  const Result<bool> found = GetUncached(number, lookup, hit, NoBlockNotes());
  if (!found.ok()) return Answer::kNotCached;
  return *found ? Answer::kFound : Answer::kAbsent;
}

template <typename Notes>
Result<bool> Table::GetUncached(std::uint32_t number, const FileLookup& lookup, TableHit* hit,
                                Notes notes) {
  if (blocks_.parts() != nullptr) return GetInParts(lookup, hit, notes);
  // The number is unknown if the table was partitioned at the time of GetCached, and has been
  // reopened since.
  if (number == kNoBlock) number = blocks_.FindResident(lookup.key, lookup.trailer);
  return ReadAndSearch(blocks_.ResidentPlace(number), lookup, hit, notes);
}

template <typename Notes>
Result<bool> Table::GetInParts(const FileLookup& lookup, TableHit* hit, Notes notes) {
  TableParts& parts = *blocks_.parts();
  const PartRead read{.memory_only = lookup.memory_only, .limit = lookup.limit};
  const std::uint64_t hash = Hash64(lookup.key);
  FilterAnswer filter = parts.AskCachedFilter(hash);
  const bool unfiltered = filter == FilterAnswer::kUnknown;
  if (unfiltered && parts.PrefersFilter()) {
    ASSIGN_OR_RETURN(filter, parts.AskFilter(hash, read));
  }
  bool found = false;
  if (filter != FilterAnswer::kAbsent) {
    IndexCursor index(blocks_);
    ASSIGN_OR_RETURN(const BlockPlace place, index.Find(lookup.key, lookup.trailer, read));
    ASSIGN_OR_RETURN(found, ReadAndSearch(place, lookup, hit, notes));
  }
  if (!found) hit->filter = filter;
  if (unfiltered && found) parts.NoteFound();
  if (unfiltered && !found) parts.NoteAbsent();
  return found;
}

template <typename Notes>
Result<bool> Table::ReadAndSearch(const BlockPlace& place, const FileLookup& lookup, TableHit* hit,
                                  Notes notes) {
  BlockRef block;
  if (blocks_.parts() != nullptr) {
    // The block may be cached even though the index part that lists it was not.
    const EpochGuard guard;
    block = BlockRef(blocks_.Peek(place.number));
  }
  notes.Enter(place.number, blocks_.size(), block ? BlockSource::kCache : BlockSource::kFile);
  if (!block) {
    RETURN_IF_ERROR(LoadLimit::Take(lookup.limit, place.handle.size));
    if (lookup.memory_only) {
      block = blocks_.ReadWithoutWaiting(place, lookup.limit);
      if (!block) return BlockNotInMemory();
      if (lookup.fill_cache) block = blocks_.Offer(place, std::move(block), CachePriority::kNormal);
    } else {
      ASSIGN_OR_RETURN(block, lookup.fill_cache ? blocks_.Load(place, lookup.limit)
                                                : blocks_.Read(place, lookup.limit));
    }
  }
  notes.Search(place.handle, DataBlock(block.block()->data()), lookup.key, lookup.trailer);
  const bool found = Search(block.block(), lookup.key, lookup.trailer, hit);
  // Store the block reference in hit->pin only if the key was found. After a miss, the caller
  // reuses `hit` for the next table. If hit->pin still referred to this block, the caller would
  // wrongly assume that it keeps the next table's value in memory.
  if (found) hit->pin = std::move(block);
  if (!found) RARE_BRANCH("get_reads_block_in_vain");
  return found;
}

template <typename Notes>
Result<bool> Table::Get(std::string_view key, Seqno snapshot, bool fill_cache, TableHit* hit,
                        Notes notes) {
  std::uint32_t number = 0;
  {
    const EpochGuard guard;
    const Answer answer = GetCached(key, snapshot, hit, &number, notes);
    if (answer != Answer::kNotCached) return answer == Answer::kFound;
  }
  return GetFromFile(number, key, snapshot, fill_cache, hit, notes);
}

template Result<bool> Table::Get(std::string_view, Seqno, bool, TableHit*, NoBlockNotes);
template Result<bool> Table::Get(std::string_view, Seqno, bool, TableHit*, BlockNotes);
template Table::Answer Table::GetCached(std::string_view, Seqno, TableHit*, std::uint32_t*,
                                        NoBlockNotes);
template Table::Answer Table::GetCached(std::string_view, Seqno, TableHit*, std::uint32_t*,
                                        BlockNotes);
template Result<bool> Table::GetFromFile(std::uint32_t, std::string_view, Seqno, bool, TableHit*,
                                         NoBlockNotes, LoadLimit*);
template Result<bool> Table::GetFromFile(std::uint32_t, std::string_view, Seqno, bool, TableHit*,
                                         BlockNotes, LoadLimit*);

// Searches `block` for the newest version of `key` whose trailer is at most `trailer`, and returns
// whether there is one. No other block needs to be searched. If the table has the wanted version,
// the index always selects the block that holds it (index_block.h).
bool Table::Search(CachedBlock* block, std::string_view key, std::uint64_t trailer,
                   TableHit* hit) const {
  const DataBlock data(block->data());
  return FindIn(data, data.Aim(key), key, trailer, block, hit);
}

bool Table::FindIn(const DataBlock& data, std::uint32_t aim, std::string_view key,
                   std::uint64_t trailer, CachedBlock* block, TableHit* hit) const {
  DataBlock::Entry entry;
  if (!data.Find(aim, key, trailer, &entry)) return false;
  hit->trailer = entry.trailer + base_trailer_;
  hit->value = entry.value;
  hit->block = block;
  return true;
}

std::uint64_t Table::BytesBetween(std::string_view begin, std::string_view end) const {
  const auto offset = [this](std::string_view key) {
    if (key > properties_.largest_key) return blocks_.data_end();
    if (const TableParts* parts = blocks_.parts()) {
      return parts->directory().run(parts->directory().PartOfKey(key, UINT64_MAX)).bytes.offset;
    }
    return blocks_.ResidentPlace(blocks_.FindResident(key, UINT64_MAX)).handle.offset;
  };
  return offset(end) - offset(begin);
}

Result<Endings> Table::FindEndings() {
  IndexCursor index(blocks_);
  std::vector<std::uint64_t> ends;
  const auto look = [&](std::uint32_t step) -> Status {
    for (std::uint32_t i = 0; i < blocks_.size(); i += step) {
      ASSIGN_OR_RETURN(const BlockPlace place, index.AtNumber(i, kUncachedPartRead));
      ASSIGN_OR_RETURN(const BlockRef block, blocks_.Read(place));
      const DataBlock data(block.block()->data());
      for (std::uint32_t j = 0; j < data.size(); ++j) {
        const DataBlock::Entry entry = data.At(j);
        if (HasTtl(TrailerKind(entry.trailer), entry.value))
          ends.push_back(EndSecond(entry.trailer, entry.value));
      }
    }
    return OkStatus();
  };
  constexpr std::uint32_t kFirstLooks = 16;
  const std::uint32_t step = std::max(1u, blocks_.size() / kFirstLooks);
  RETURN_IF_ERROR(look(step));
  if (!ends.empty() && step > 1) {
    ends.clear();
    RETURN_IF_ERROR(look(1));
  }
  return EndingsOf(ends);
}

}  // namespace beachdb
