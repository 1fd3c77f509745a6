// Shows composite keys made of strings and integers. They sort by their parts, so you need no
// padding or separators. The example stores tide heights by place and hour, and leaves its database
// in ./tides.
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>

#include "beachdb/db.h"
#include "beachdb/key.h"

namespace {

using beachdb::Code;
using beachdb::Db;
using beachdb::DecodeKey;
using beachdb::EncodeKey;
using beachdb::Error;
using beachdb::Iterator;
using beachdb::Result;
using beachdb::Status;

// Prints the iterator's records, and returns how many there were.
Result<int> Print(const char* what, Iterator it) {
  std::printf("%s:\n", what);
  int count = 0;
  for (it.SeekToFirst(); it.Valid(); it.Next(), ++count) {
    // List one type for each part of the key. If the key does not match, DecodeKey returns an error
    // that names the part.
    const auto parts = DecodeKey<std::string, std::int64_t>(it.key());
    if (!parts.ok()) return parts.error();
    const auto& [place, hour] = *parts;
    std::printf("  %s, hour %lld: %s\n", place.c_str(), static_cast<long long>(hour),
                std::string(it.value()).c_str());
  }
  if (!it.status().ok()) return it.status().error();
  return count;
}

Status Expect(int want, Result<int> found) {
  if (!found.ok()) return found.error();
  return *found == want ? beachdb::OkStatus() : Error(Code::kConflict, "not what was stored");
}

Status Tides() {
  auto db = Db::Open("tides");
  if (!db.ok()) return db.error();
  beachdb::WriteBatch batch;
  for (const int hour : {-6, 0, 9, 10, 100}) {
    if (auto put = batch.Put(EncodeKey("Brest", hour), "6 m"); !put.ok()) return put;
  }
  // "Bres" is a prefix of the string "Brest", but the encoded keys do not get mixed up.
  if (auto put = batch.Put(EncodeKey("Bres", 9), "none"); !put.ok()) return put;
  if (auto written = db->Write(batch); !written.ok()) return written;

  const std::string brest = EncodeKey("Brest");
  if (auto all = Expect(5, Print("one place", db->NewIterator({.prefix = brest}))); !all.ok()) {
    return all;
  }
  auto day = db->NewIterator({.lower = EncodeKey("Brest", 0), .upper = EncodeKey("Brest", 24)});
  if (auto some = Expect(3, Print("its first day", std::move(day))); !some.ok()) return some;

  // This range holds all keys whose first part is "Brest", because no part starts with 0xff.
  if (auto gone = db->DeleteRange(brest, brest + '\xff'); !gone.ok()) return gone;
  return Expect(1, Print("the rest", db->NewIterator()));
}

}  // namespace

int main() {
  const Status status = Tides();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
