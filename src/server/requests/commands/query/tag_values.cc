#include "commands/query/tag_values.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/query/query_task.h"
#include "search/query/word_scan.h"
#include "service/errors.h"

namespace beachdb::service {
namespace {

// Replies with each tag that a document still has. Like a query, it needs the right to read all
// keys that the index can cover, so the tags of a forbidden key stay hidden.
class TagValuesTask final : public QueryTask, private search::WordScan::Reader {
 public:
  TagValuesTask(Call& call, OpenedQuery opened, search::FieldNumber field)
      : QueryTask(call, std::move(opened)),
        field_(field),
        scan_(context(), context().AddClause("TAG"), field, {}) {}

 private:
  Result<bool> Continue(Call& call) override {
    if (!mark_) {
      ASSIGN_OR_RETURN(const bool has_state, context().ReadState());
      if (!has_state) return false;
      mark_ = call.reply.mark();
    }
    reply_ = &call.reply;
    while (!scan_.is_done()) {
      if (context().ShouldYield()) return false;
      RETURN_IF_ERROR(scan_.Continue(*this, UINT64_MAX));
    }
    const std::size_t late = call.reply.mark();
    call.reply.Set(count_).MoveBefore(*mark_, late);
    return true;
  }

  Result<search::WordVerdict> Judge(std::string_view tag) override {
    if (tag.size() > tag_.capacity()) RETURN_IF_ERROR(context().Hold(tag.size() - tag_.capacity()));
    tag_ = tag;
    return search::WordVerdict{true};
  }

  Result<bool> Take(search::DocumentId id) override {
    if (context().HasExpired(id, field_) || context().HasExpired(id, search::Due::kWholeDocument))
      return true;
    reply_->Bytes(tag_);
    ++count_;
    return false;
  }

  const search::FieldNumber field_;
  search::WordScan scan_;
  std::optional<std::size_t> mark_;   // the start of the reply, once the expiries are known
  protocol::Reply* reply_ = nullptr;  // of the present slice
  std::string tag_;
  std::size_t count_ = 0;
};

}  // namespace

Status FtTagVals(Call& call) {
  ASSIGN_OR_RETURN(std::optional<OpenedQuery> opened, OpenQuery(call, {call.args[1], "*", {}}, {}));
  if (!opened) return OkStatus();
  const search::Schema& schema = opened->index.schema;
  const std::optional<search::FieldNumber> field = schema.FindField(call.args[2]);
  if (!field || schema.fields[*field].type != search::FieldType::kTag) {
    return InvalidArgument(fmt::format("{} `{}`: FT.INFO lists the TAG fields",
                                       field ? "Not a tag field" : "No such field",
                                       EscapeBytes(call.args[2])));
  }
  return call.RunInSlices(std::make_unique<TagValuesTask>(call, std::move(*opened), *field));
}

}  // namespace beachdb::service
