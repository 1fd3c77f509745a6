// Compares all data in BeachDB with the data in Redis.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "tests/server/model/model_run.h"
#include "tests/server/model/reply_match.h"

namespace beachdb::server_model {
namespace {

// A Lua script that deletes the keys and fields that have expired by the time ARGV[1], and returns
// the remaining keys of each database as BEACH.NEXT does: {key, value, expiry time} for a string,
// and {key, nil, expiry time, type} for a collection. The value of a HyperLogLog matches anything,
// because its bytes are not specified.
constexpr const char* kStateScript = R"(local all = {}
  local function expire_fields(key)
    local fields = redis.call('HKEYS', key)
    for first = 1, #fields, 1000 do
      local page = {unpack(fields, first, math.min(first + 999, #fields))}
      -- An older Redis returns an error, which has no elements.
      for i, at in ipairs(redis.pcall('HPEXPIRETIME', key, 'FIELDS', #page, unpack(page))) do
        if at > 0 and at <= tonumber(ARGV[1]) then redis.call('HDEL', key, page[i]) end end
    end
  end
  for db = 0, 15 do
    redis.call('SELECT', db)
    for _, key in ipairs(redis.call('KEYS', '*')) do
      if redis.call('TYPE', key).ok == 'hash' then expire_fields(key) end end
    local keys, records = redis.call('KEYS', '*'), {}
    table.sort(keys)
    for _, key in ipairs(keys) do
      local at, kind = redis.call('PEXPIRETIME', key), redis.call('TYPE', key).ok
      local value = kind == 'string' and redis.call('GET', key)
      if value and value:sub(1, 4) == 'HYLL' then value = {ok = 'any'} end
      if at > 0 and at <= tonumber(ARGV[1]) then redis.call('DEL', key)
      else records[#records + 1] = {key, value, math.max(at, 0), not value and kind or nil} end
    end
    all[db + 1] = records
  end return all)";

}  // namespace

void ModelRun::CompareState(Depth depth) {
  const Response state = referee_.Ask({"EVAL", kStateScript, "0", std::to_string(now_ms_)});
  ASSERT_EQ(state.items.size(), 16u) << state.bytes;
  Pair reader{Connect(Wire::Framing::kResp), peer_.Connect()};
  for (std::size_t db = 0; db < 16; ++db) {
    const std::vector<Response>& records = state.items[db].items;
    if (records.empty() && db > 1 && depth == Depth::kSample && !random_.OneIn(8)) continue;
    Exchange(reader, {ForBoth({"SELECT", std::to_string(db)})});
    const std::string page_size = std::to_string(1 + random_.Uniform(records.size() + 2));
    if (random_.OneIn(3)) CompareKeys(reader.ours, records, page_size);
    CompareRecords(reader.ours, records, page_size);
    for (const Response& record : records) {
      if (depth == Depth::kSample && !random_.OneIn(3)) continue;
      const std::string& key = record.items[0].bytes;
      if (record.items[1].text == "+any") Exchange(reader, {ForBoth({"PFCOUNT", key})});
      if (record.items.size() == 4) CompareCollection(reader, key, record.items[3].bytes, depth);
    }
  }
}

// Reads a database in pages, in a random direction.
void ModelRun::CompareRecords(Wire& reader, std::vector<Response> records,
                              const std::string& page_size) {
  Words open = {"BEACH.OPEN", "", ""};
  if (random_.OneIn(2)) {
    open.emplace_back("REV");
    std::reverse(records.begin(), records.end());
  }
  const std::string scan = Ask(reader, open).bytes;
  std::size_t seen = 0;
  for (std::size_t pages = 0; pages <= records.size(); ++pages) {
    const Response page = Ask(reader, {"BEACH.NEXT", scan, page_size});
    if (page.items.size() > std::stoul(page_size)) Expect(page.text, "a shorter page");
    if (page.items.empty()) break;
    for (const Response& record : page.items) {
      if (seen == records.size()) return Expect(record.text, "no further record");
      const Response& expected = records[seen++];
      if (!RepliesMatch(record, expected, {})) return Expect(record.text, expected.text);
    }
  }
  if (seen < records.size()) Expect("no further record", records[seen].text);
  if (records.empty()) Expect(Ask(reader, {"BEACH.CLOSE", scan}).text, ":0");
}

void ModelRun::CompareKeys(Wire& reader, const std::vector<Response>& records,
                           const std::string& count) {
  std::string ours, expected, cursor = "0";
  for (const Response& record : records) expected += record.items[0].text;
  for (int pages = 0; pages == 0 || (cursor != "0" && pages < 1000); ++pages) {
    const Response page = Ask(reader, {"SCAN", cursor, "COUNT", count});
    ASSERT_EQ(page.items.size(), 2u) << page.bytes;
    cursor = page.items[0].bytes;
    for (const Response& key : page.items[1].items) ours += key.text;
  }
  Expect(ours, expected);
  const std::string any = Ask(reader, {"RANDOMKEY"}).text;
  if (expected.find(any) == std::string::npos) Expect(any, records.empty() ? "$nil" : "a key");
}

void ModelRun::CompareCollection(Pair& reader, const std::string& key, const std::string& type_name,
                                 Depth depth) {
  const CollectionType& type =
      std::find_if(AllFamilies().begin(), AllFamilies().end(), [&](const Family& family) {
        return family.type.name == type_name;
      })->type;
  const Response length = Exchange(reader, {generator_.Draw(type.length, key)})[0];
  if (length.failed()) return;
  if (depth == Depth::kSample && std::stoul(length.bytes) > 64 && !random_.OneIn(4)) return;
  const Response contents = Exchange(reader, {generator_.Draw(type.contents, key)})[0];
  if (type.scan.empty() || !random_.OneIn(depth == Depth::kSample ? 4 : 1)) return;
  const std::string count = std::to_string(1 + contents.items.size() / (1 + random_.Uniform(8)));
  ComparePages(reader.ours, {type.scan, key, "0", "COUNT", count}, contents);
}

// Checks that the pages of HSCAN, SSCAN or ZSCAN hold each element of `contents` once.
void ModelRun::ComparePages(Wire& reader, const Words& scan, const Response& contents) {
  Words next = scan;
  Response all{"["};
  for (int pages = 0; pages == 0 || (next[2] != "0" && pages < 1000); ++pages) {
    const Response page = Ask(reader, next);
    ASSERT_EQ(page.items.size(), 2u) << page.bytes;
    next[2] = page.items[0].bytes;
    all.text += page.items[1].text;
    all.items.insert(all.items.end(), page.items[1].items.begin(), page.items[1].items.end());
  }
  if (!RepliesMatch(all, contents, {scan[0] == "SSCAN" ? Match::kAnyOrder : Match::kAnyPairOrder}))
    Expect(all.text, contents.text);
}

}  // namespace beachdb::server_model
