// Shows how a read-only handle follows a writer. The reader would normally be in another process,
// such as a worker of a web server. The example leaves its database in ./harbour.
#include <cstdio>
#include <string>

#include "beachdb/db.h"

namespace {

using beachdb::Db;
using beachdb::Result;
using beachdb::Status;

Result<std::string> HandleRequest(Db& reader, const std::string& key) {
  if (Status refreshed = reader.Refresh(); !refreshed.ok()) return refreshed.error();
  auto value = reader.Get(key);
  if (!value.ok()) return value.error();
  return value->value_or("not found");
}

Status FollowTheTide() {
  auto writer = Db::Open("harbour");
  if (!writer.ok()) return writer.error();
  auto reader = Db::OpenReadOnly("harbour");
  if (!reader.ok()) return reader.error();

  for (const char* level : {"high", "low"}) {
    if (Status put = writer->Put("tide", level); !put.ok()) return put;
    const Result<std::string> reply = HandleRequest(*reader, "tide");
    if (!reply.ok()) return reply.error();
    std::printf("the reader sees: %s\n", reply->c_str());
    if (*reply != level) return beachdb::Error(beachdb::Code::kConflict, "the reader is behind");
  }
  return writer->Close();
}

}  // namespace

int main() {
  const Status status = FollowTheTide();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
