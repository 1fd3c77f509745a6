// Prints a parsed query for FT.EXPLAIN, in the format of Redis.
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "search/query/query.h"

namespace beachdb::search {
namespace {

class QueryPrinter {
 public:
  QueryPrinter(const Query& query, const Schema& schema) : query_(query), schema_(schema) {}

  std::string Print() && {
    if (!query_.nearest) {
      Print(query_.filter);
    } else {
      Group("VECTOR", {&query_.filter, 1},
            fmt::format(" => {{K={} nearest vectors in {}}}", query_.nearest->count,
                        Target(query_.nearest->to)));
    }
    return std::move(out_);
  }

  void operator()(const clause::Everything& /*everything*/) { Line("<WILDCARD>"); }
  void operator()(const clause::And& all) {
    const Proximity& proximity = all.proximity;
    if (proximity.slop == 0u && proximity.is_in_order) return Group("EXACT", all.children);
    Group("INTERSECT", all.children,
          proximity.applies() ? fmt::format(" => {{ $slop: {}; $inorder: {}; }}",
                                            proximity.slop ? std::int64_t{*proximity.slop} : -1,
                                            proximity.is_in_order)
                              : "");
  }
  void operator()(const clause::Or& any) {
    any.children.empty() ? Line("<empty>") : Group("UNION", any.children);
  }
  void operator()(const clause::Not& negation) { Group("NOT", negation.children); }
  void operator()(const clause::Optional& optional) { Group("OPTIONAL", optional.children); }
  void operator()(const clause::Word& word) {
    const std::string scope = Scope(word.fields);
    if (!word.stem) return Line(scope + Shown(word.word));
    Line(scope + "UNION {");
    Line("  " + Shown(word.word));
    Line("  +" + Shown(*word.stem) + "(expanded)");
    if (word.stem != word.word) Line("  " + Shown(*word.stem) + "(expanded)");
    Line("}");
  }
  void operator()(const clause::Tag& tag) {
    Line(fmt::format("TAG:{} {{{}}}", Name(tag.field), Shown(tag.tag)));
  }
  void operator()(const clause::Pattern& pattern) {
    if (const auto* const glob = std::get_if<clause::Glob>(&pattern.form))
      Line(fmt::format("{}PATTERN{{{}}}", Scope(pattern.fields), Shown(glob->text)));
    if (const auto* const fuzzy = std::get_if<clause::Fuzzy>(&pattern.form))
      Line(fmt::format("{}FUZZY{{{}}}", Scope(pattern.fields), Shown(fuzzy->word)));
    if (const auto* const list = std::get_if<clause::TagList>(&pattern.form))
      Line(fmt::format("TAG:{} {{{} tags}}", Name(pattern.fields[0]), list->tags.size()));
  }
  void operator()(const clause::Range& range) {
    Line(fmt::format("NUMERIC {{{:f} <= {} <= {:f}}}", range.min, Name(range.field), range.max));
  }
  void operator()(const clause::Radius& radius) {
    Line(fmt::format("GEO {}:{{{:f},{:f} --> {:f} m}}", Name(radius.field), radius.longitude,
                     radius.latitude, radius.meters));
  }
  void operator()(const clause::Missing& missing) {
    Line(fmt::format("ISMISSING{{{}}}", Name(missing.field)));
  }
  void operator()(const clause::VectorRange& range) {
    Line(fmt::format("VECTOR {{Vectors within {} in {}}}", range.radius, Target(range.to)));
  }
  void operator()(const clause::Keys& keys) {
    Line(fmt::format("INKEYS {{{} keys}}", keys.keys.size()));
  }

 private:
  static std::string Shown(std::string_view text) {
    return text.empty() ? "\"\"" : EscapeBytes(text);
  }
  std::string Name(FieldNumber field) const { return "@" + Shown(schema_.fields[field].name); }
  std::string Target(const Similarity& to) const {
    if (!to.yields) return Name(to.field);
    return fmt::format("{}, yields distance as `{}`", Name(to.field),
                       Shown(query_.distance_names[*to.yields]));
  }
  // Returns nothing for a clause that searches all TEXT fields.
  std::string Scope(const std::vector<FieldNumber>& fields) const {
    if (fields.empty()) return "@NULL:";
    std::size_t text_fields = 0;
    for (const Field& field : schema_.fields) text_fields += field.type == FieldType::kText ? 1 : 0;
    if (fields.size() == text_fields && schema_.fields[fields[0]].type == FieldType::kText)
      return "";
    std::string scope;
    for (const FieldNumber field : fields) scope += (scope.empty() ? "" : "|") + Name(field);
    return scope + ":";
  }

  void Line(std::string_view text) {
    fmt::format_to(std::back_inserter(out_), "{:{}}{}\n", "", 2 * depth_, text);
  }
  void Group(std::string_view name, std::span<const Clause> children, std::string_view end = {}) {
    Line(fmt::format("{} {{", name));
    ++depth_;
    for (const Clause& child : children) Print(child);
    --depth_;
    Line(fmt::format("}}{}", end));
  }
  void Print(const Clause& clause) {
    std::visit(*this, clause.is);
    if (clause.weight != 1)
      out_.insert(out_.size() - 1, fmt::format(" => {{ $weight: {}; }}", clause.weight));
  }

  const Query& query_;
  const Schema& schema_;
  std::string out_;
  std::size_t depth_ = 0;
};

}  // namespace

std::string Query::Describe(const Schema& schema) const {
  return QueryPrinter(*this, schema).Print();
}

}  // namespace beachdb::search
