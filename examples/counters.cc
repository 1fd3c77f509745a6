// Shows atomic counters and appends. The example leaves its database in ./counters.
#include <cinttypes>
#include <cstdint>
#include <cstdio>

#include "beachdb/db.h"

namespace {

using beachdb::Db;
using beachdb::RequestKind;
using beachdb::Result;
using beachdb::Status;
using beachdb::WriteRequest;

Status Run() {
  auto db = Db::Open("counters");
  if (!db.ok()) return db.error();

  const Result<std::int64_t> visits = db->Add("visits", 1);
  if (!visits.ok()) return visits.error();
  const Result<std::uint64_t> length = db->Append("visitors", "anna\n");
  if (!length.ok()) return length.error();
  std::printf("visit %" PRId64 ", and a list of %" PRIu64 " bytes\n", *visits, *length);

  WriteRequest requests[] = {{.kind = RequestKind::kAdd, .key = "visits", .delta = 1},
                             {.kind = RequestKind::kAppend, .key = "visitors", .suffix = "bert\n"}};
  db->WriteMixed(requests);
  for (const WriteRequest& request : requests) {
    if (!request.result.ok()) return request.result;
    std::printf("%" PRId64 "\n", request.number);
  }
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Run();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
