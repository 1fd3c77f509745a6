#include "commands/query/tag_values.h"

#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "commands/query/query_task.h"
#include "commands/search/open_index.h"
#include "search/analyzer.h"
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
        account_(context().AddClause("TAG")),
        scan_(context(), account_, field, {}) {}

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
    if (tag != tag_) spellings_.clear();
    tag_ = tag;
    return search::WordVerdict{true};
  }

  Result<bool> Take(search::DocumentId id) override {
    if (context().HasExpired(id, field_) || context().HasExpired(id, search::Due::kWholeDocument))
      return true;
    const search::Schema& schema = context().schema();
    if (schema.format == search::IndexFormat::kFoldedCase &&
        !schema.fields[field_].is_case_sensitive && search::IsAmbiguousWhenFolded(tag_))
      return TakeSpellings(id);
    reply_->Bytes(tag_);
    ++count_;
    return false;
  }

  // In an outdated index, one term may stand for several tags, which only the documents show.
  Result<bool> TakeSpellings(search::DocumentId id) {
    const auto take = [this](std::string_view written) -> Status {
      RETURN_IF_ERROR(context().Spend(kEntryWork + written.size()));
      if (search::FoldCase(written) != tag_) return OkStatus();
      const auto [tag, is_new] = spellings_.insert(search::LowerCase(written));
      if (!is_new) return OkStatus();
      reply_->Bytes(*tag);
      ++count_;
      return context().Hold(sizeof(std::string) + tag->size());
    };
    ASSIGN_OR_RETURN(const auto values, context().Read(id, account_).Strings(field_));
    for (const std::string& text : values)
      RETURN_IF_ERROR(search::SplitTags(context().schema().fields[field_], text, take));
    return true;
  }

  const search::FieldNumber field_;
  search::Account& account_;
  search::WordScan scan_;
  std::optional<std::size_t> mark_;   // the start of the reply, once the expiries are known
  protocol::Reply* reply_ = nullptr;  // of the present slice
  std::string tag_;
  std::set<std::string> spellings_;  // of `tag_`, in an outdated index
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
  if (const Status built = schema.fields[*field].RequireBuilt(); !built.ok())
    return AwaitUnbuiltField(call, built.error());
  return call.RunInSlices(std::make_unique<TagValuesTask>(call, std::move(*opened), *field));
}

}  // namespace beachdb::service
