// Defines the iterator interface of memtables, tables, levels and merging iterators. The interface
// is a concept and not a base class, so that the merging iterator can be a template and the
// compiler can inline every call. EntryStream is the forward-only subset, which is enough to build
// a table.
//
// An iterator yields entries in internal key order (kv/internal_key.h), including all versions of a
// key and all tombstones. The views that it returns remain valid until it moves. Seek(key, trailer)
// moves to the first entry at or after that internal key, and SeekForPrev moves to the last entry
// at or before it. After an error, Valid() returns false and status() returns the error.
#pragma once

#include <concepts>
#include <cstdint>
#include <string_view>

#include "beachdb/result.h"

namespace beachdb {

template <typename T>
concept EntryStream = requires(T it, const T cit) {
  { cit.Valid() } -> std::same_as<bool>;
  { cit.user_key() } -> std::same_as<std::string_view>;
  { cit.trailer() } -> std::same_as<std::uint64_t>;
  { cit.value() } -> std::same_as<std::string_view>;
  { cit.status() } -> std::same_as<Status>;
  it.SeekToFirst();
  it.Next();
};

template <typename T>
concept EntryIterator = EntryStream<T> &&
    requires(T it, std::string_view key, std::uint64_t trailer) {
  it.SeekToLast();
  it.Seek(key, trailer);
  it.SeekForPrev(key, trailer);
  it.Prev();
};

}  // namespace beachdb
