#include "search/write/indexer.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "beachdb/db.h"
#include "search/row.h"

namespace beachdb::search {
namespace {

constexpr std::size_t kFailedKeyBytesMax = 1024;

bool HasDue(const std::vector<Due>& records, const Due& due) {
  return std::ranges::any_of(records, [&due](const Due& other) {
    return other.field == due.field && other.at_ms == due.at_ms;
  });
}

}  // namespace

bool FitsEntryList(const IndexKeys& keys, std::string_view key) {
  return keys.prefix().size() + 1 + key.size() <= kMaxKeySize;
}

Indexer::Indexer(Store& store, const Index& index)
    : store_(store),
      records_(store.records()),
      index_(index),
      keys_(index.keys),
      source_(store, index.schema, Source::ExpiredFields::kShow),
      describer_(records_, index.schema, source_.memory()) {}

Status Indexer::Reindex(std::string_view key, IfTooLarge if_too_large) {
  const std::string list_key = keys_.EntryList(key);
  ASSIGN_OR_RETURN(const bool was_indexed, records_.Get(list_key, former_bytes_));
  ASSIGN_OR_RETURN(const EntryList former,
                   was_indexed ? EntryList::Decode(former_bytes_) : EntryList());
  ASSIGN_OR_RETURN(Description description, Describe(key, former, if_too_large));
  EntryList& entries = description.entries;
  const bool is_indexed = !description.row.empty();
  if (!was_indexed && !is_indexed) return OkStatus();
  if (was_indexed && is_indexed && entries.Encode() == former_bytes_) return OkStatus();

  ASSIGN_OR_RETURN(const Counters before, Counters::Read(records_, keys_));
  Counters counters = before;
  if (!was_indexed) {
    ASSIGN_OR_RETURN(entries.document, AssignId(key, counters));
  }
  counters.documents += static_cast<int>(is_indexed) - static_cast<int>(was_indexed);
  counters.words += entries.words() - former.words();
  counters.postings += entries.postings() - former.postings();
  RETURN_IF_ERROR(WritePostings(former, description));
  RETURN_IF_ERROR(WriteCells(former, description));
  RETURN_IF_ERROR(WriteDueRecords(former, entries, counters));
  if (counters != before) RETURN_IF_ERROR(counters.Write(records_, keys_));

  if (!is_indexed) {
    RETURN_IF_ERROR(records_.Delete(keys_.Row(former.document)));
    return records_.Delete(list_key);
  }
  if (!was_indexed || !description.changed.empty() || entries.fields.size() != former.fields.size())
    RETURN_IF_ERROR(records_.Put({keys_.Row(entries.document), description.row}));
  return records_.Put({list_key, entries.Encode()});
}

Result<Description> Indexer::Describe(std::string_view key, const EntryList& former,
                                      IfTooLarge if_too_large) {
  ASSIGN_OR_RETURN(const bool is_document, source_.Open(key));
  if (!is_document) return Description();
  // The terms of the former list are held as views, and again in the new list.
  RETURN_IF_ERROR(source_.memory().Hold(2 * former.postings() * sizeof(std::string_view)));
  const bool fits = FitsEntryList(keys_, key);
  Result<Description> description =
      fits ? describer_.Describe(key, source_, former)
           : Error(Code::kInvalidArgument, "the key is too long for an index: shorten it");
  if (description.ok() || description.error().code() != Code::kInvalidArgument) return description;
  if (if_too_large == IfTooLarge::kFail && (!fits || describer_.has_met_limit())) {
    return Error(
        Code::kNotSupported,
        fmt::format("ERR the search index '{}' cannot hold the key '{}', because {}",
                    EscapeBytes(index_.name), EscapeBytes(key.substr(0, kFailedKeyBytesMax)),
                    description.error().message()));
  }
  RETURN_IF_ERROR(NoteFailure(key, description.error().message()));
  return Description();
}

// The IDs order the results that tie, so a rebuild keeps them. Until it ends, all new IDs come from
// the counter of the previous version.
Result<DocumentId> Indexer::AssignId(std::string_view key, Counters& counters) {
  if (index_.previous == nullptr) return ++counters.last_document;
  const IndexKeys& old_keys = index_.previous->keys;
  std::string bytes;
  ASSIGN_OR_RETURN(const bool is_listed, records_.Get(old_keys.EntryList(key), bytes));
  DocumentId id = 0;
  if (is_listed) {
    ASSIGN_OR_RETURN(const EntryList list, EntryList::Decode(bytes));
    id = list.document;
  } else {
    ASSIGN_OR_RETURN(Counters old_counters, Counters::Read(records_, old_keys));
    id = ++old_counters.last_document;
    RETURN_IF_ERROR(old_counters.Write(records_, old_keys));
  }
  counters.last_document = std::max(counters.last_document, id);
  return id;
}

Status Indexer::NoteFailure(std::string_view key, std::string reason) {
  ASSIGN_OR_RETURN(const Failures before, Failures::Read(records_, keys_));
  const Failures failures{before.count + 1, std::string(key.substr(0, kFailedKeyBytesMax)),
                          std::move(reason)};
  return failures.Write(records_, keys_);
}

Status Indexer::WritePostings(const EntryList& former, const Description& description) {
  for (const FieldEntry& before : former.fields) {
    const FieldEntry* const now = description.entries.Find(before.number);
    if (now != nullptr && now->digest == before.digest) continue;
    for (const std::string_view term : before.terms) {
      if (now == nullptr || !std::ranges::binary_search(now->terms, term))
        RETURN_IF_ERROR(records_.Delete(keys_.Posting(before.number, term, former.document)));
    }
  }
  for (const auto& [field, postings] : description.changed) {
    const FieldEntry* const before = former.Find(field);
    for (const auto& [term, value] : postings) {
      // A term whose posting has no value, such as a tag, never had one.
      if (value.empty() && before != nullptr && std::ranges::binary_search(before->terms, term))
        continue;
      RETURN_IF_ERROR(
          records_.Put({keys_.Posting(field, term, description.entries.document), value}));
    }
  }
  return OkStatus();
}

Status Indexer::WriteCells(const EntryList& former, const Description& description) {
  const std::vector<Field>& fields = index_.schema.fields;
  const auto writer_of = [&](FieldNumber field) -> CellWriter& {
    return cell_writers_.try_emplace(field, records_, keys_, field, fields[field]).first->second;
  };
  for (const FieldEntry& before : former.fields) {
    const FieldEntry* const now = description.entries.Find(before.number);
    if (now != nullptr && now->digest == before.digest) continue;
    if (before.number < fields.size() && HasCells(index_.schema, fields[before.number]))
      RETURN_IF_ERROR(writer_of(before.number).Remove(former.document));
  }
  for (const auto& [field, postings] : description.changed) {
    if (!HasCells(index_.schema, fields[field])) continue;
    if (const auto codes = postings.find(PlainTerm(TermKind::kVector)); codes != postings.end())
      RETURN_IF_ERROR(writer_of(field).Add(description.entries.document, codes->second));
  }
  return OkStatus();
}

Status Indexer::WriteDueRecords(const EntryList& former, const EntryList& entries,
                                Counters& counters) {
  const std::vector<Due> before = former.DueRecords(), now = entries.DueRecords();
  RETURN_IF_ERROR(records_.Spend(2 * before.size() * now.size()));
  for (const Due& due : before) {
    if (!HasDue(now, due)) RETURN_IF_ERROR(records_.Delete(keys_.DueKey(due)));
  }
  auto from = std::tie(counters.due_from_ms, counters.due_from_document);
  for (const Due& due : now) {
    if (HasDue(before, due)) continue;
    RETURN_IF_ERROR(records_.Put({keys_.DueKey(due), {}}));
    if (std::tie(due.at_ms, due.document) < from) from = std::tie(due.at_ms, due.document);
  }
  return OkStatus();
}

Status Indexer::UpdateCounters(const std::function<void(Counters&)>& change) {
  ASSIGN_OR_RETURN(const Counters before, Counters::Read(records_, keys_));
  Counters counters = before;
  change(counters);
  return counters == before ? OkStatus() : counters.Write(records_, keys_);
}

Status Indexer::ReindexRange(std::string_view from, std::string_view to) {
  const std::string lists = keys_.Of(IndexKeys::Kind::kEntryList);
  return records_.ScanKeys(keys_.EntryList(from),
                           to.empty() ? EndOfPrefix(lists) : keys_.EntryList(to),
                           ScanOrder::kForward, [&](const types::Record& list) -> Result<bool> {
                             RETURN_IF_ERROR(Reindex(list.key.substr(lists.size())));
                             return true;
                           });
}

Status Indexer::ContinueBackfill(const HasTime& has_time) {
  ASSIGN_OR_RETURN(std::optional<Backfill> backfill, Backfill::Read(records_, keys_));
  if (!backfill) return OkStatus();
  const types::Type type = index_.schema.is_on_json ? types::Type::kJson : types::Type::kHash;
  bool is_paused = false;
  const auto visit = [&](const types::Record& record) -> Result<bool> {
    ++backfill->keys_seen;
    backfill->next_key.assign(record.key) += '\0';
    if (record.is_metadata && types::TypeOfMetadata(record.value) == type) {
      if (const Status indexed = Reindex(record.key); !indexed.ok()) {
        return Error(indexed.error().code(),
                     fmt::format("{} (the index '{}' has stopped at the key '{}')",
                                 indexed.error().message(), EscapeBytes(index_.name),
                                 EscapeBytes(record.key)));
      }
    }
    is_paused = !has_time();
    return !is_paused;
  };
  for (const std::string& prefix : index_.schema.DisjointPrefixes()) {
    const std::string from = std::max(prefix, backfill->next_key);
    RETURN_IF_ERROR(store_.ScanKeys(from, EndOfPrefix(prefix), visit));
    if (is_paused) return backfill->Write(records_, keys_);
  }
  return records_.Delete(keys_.Of(IndexKeys::Kind::kBackfill));
}

// The due record of a field stays until the hash's own cleanup has removed that field.
Status Indexer::SweepExpired(const KeyRemover& remove, const HasTime& has_time) {
  constexpr std::size_t kDueRecordsPerStep = 512;
  ASSIGN_OR_RETURN(const Counters start, Counters::Read(records_, keys_));
  // The records are collected first, because Reindex also deletes later ones.
  std::vector<Due> due_records;
  const auto collect = [&](const types::Record& record) -> Result<bool> {
    ASSIGN_OR_RETURN(due_records.emplace_back(), keys_.DueOf(record.key));
    return due_records.size() < kDueRecordsPerStep;
  };
  Due next{store_.now_ms() + 1, 0, 0};
  RETURN_IF_ERROR(records_.ScanKeys(keys_.DueKey(start.due_from()), keys_.DueKey(next),
                                    ScanOrder::kForward, collect));
  if (due_records.size() == kDueRecordsPerStep) next = due_records.back();
  bool is_paused = false;
  for (const Due& due : due_records) {
    if (is_paused || due.field != Due::kWholeDocument || !store_.HasExpired(due.at_ms)) {
      if (std::tie(due.at_ms, due.document) < std::tie(next.at_ms, next.document)) next = due;
      continue;
    }
    RETURN_IF_ERROR(RemoveDocument(due.document, remove));
    is_paused = !has_time();
  }
  return UpdateCounters([&next](Counters& counters) {
    counters.due_from_ms = next.at_ms;
    counters.due_from_document = next.document;
  });
}

Result<bool> Indexer::RemoveDocuments(DocumentId last, const KeyRemover& remove,
                                      const HasTime& has_time) {
  ASSIGN_OR_RETURN(const Counters start, Counters::Read(records_, keys_));
  DocumentId next = last + 1;
  const auto visit = [&](const types::Record& row) -> Result<bool> {
    ASSIGN_OR_RETURN(const DocumentId document, keys_.DocumentOf(row.key));
    RETURN_IF_ERROR(RemoveDocument(document, remove));
    if (has_time()) return true;
    next = document + 1;
    return false;
  };
  RETURN_IF_ERROR(records_.ScanKeys(keys_.Row(start.first_document), keys_.Row(last + 1),
                                    ScanOrder::kForward, visit));
  RETURN_IF_ERROR(UpdateCounters([next](Counters& counters) {
    counters.first_document = std::max(counters.first_document, next);
  }));
  return next > last;
}

Status Indexer::RemoveDocument(DocumentId document, const KeyRemover& remove) {
  std::string bytes;
  ASSIGN_OR_RETURN(const bool has_row, records_.Get(keys_.Row(document), bytes));
  if (!has_row) return DamagedIndex("the row of an expired document");
  ASSIGN_OR_RETURN(const Row row, Row::Decode(bytes));
  RETURN_IF_ERROR(remove(row.key()));
  return Reindex(row.key());
}

}  // namespace beachdb::search
