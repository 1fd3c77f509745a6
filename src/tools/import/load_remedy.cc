#include "tools/import/load_remedy.h"

#include <algorithm>

#include <nlohmann/json.hpp>

namespace beachdb::tools {
namespace {

struct Sign {
  bool (*fits)(std::string_view line);
  std::string_view remedy;
};

bool Has(std::string_view line, std::string_view part) {
  return line.find(part) != std::string_view::npos;
}

// Advice for TSV lines that do not have exactly one tab. The first matching entry is used.
constexpr Sign kTsvSigns[] = {
    {[](std::string_view l) { return l == "*2"; },
     "this is an append-only file of Redis, which only a new server loads: start `beachd "
     "--redis-dir` with its directory"},
    {[](std::string_view l) { return l.starts_with('{'); }, "--format jsonl reads JSON lines"},
    {[](std::string_view l) { return l.starts_with('['); },
     "try `jq -c '.[]' FILE | beach load - --format jsonl`"},
    {[](std::string_view l) { return l.starts_with("VERSION="); },
     "if this is the output of mdb_dump without -p, try `sed -n '/^HEADER=END/,/^DATA=END/s/^ //p' "
     "FILE | "
     "paste - - | beach load - --format hex`"},
    {[](std::string_view l) { return l.starts_with("0x") && Has(l, " ==> 0x"); },
     "try `sed -n 's/ ==> /\\t/p' FILE | beach load - --format hex`"},
    {[](std::string_view l) { return l.starts_with("0x") && Has(l, " : 0x"); },
     "try `sed -n 's/ : /\\t/p' FILE | beach load - --format hex`"},
    {[](std::string_view l) { return Has(l, " ==> "); },
     "try `sed -n 's/ ==> /\\t/p' FILE | beach load - --format tsv`"},
    {[](std::string_view l) { return l.starts_with("```"); },
     "try `grep -v '^```' FILE | beach load - --format tsv`"},
    {[](std::string_view l) { return l.starts_with('#') || l.starts_with("//"); },
     "`grep -v '^[#/]' FILE | beach load - --format tsv` leaves such lines out"},
    {[](std::string_view l) { return std::count(l.begin(), l.end(), '\t') > 1; },
     "--format csv reads tables; choose their columns with --key and --value"},
    {[](std::string_view l) { return Has(l, ",") || Has(l, ";"); },
     "--format csv reads tables with commas or semicolons"},
    {[](std::string_view l) { return Has(l, " : "); },
     "try `sed 's/ : /\\t/' FILE | beach load - --format tsv`"},
    {[](std::string_view l) { return Has(l, "="); },
     "try `sed 's/=/\\t/' FILE | beach load - --format tsv`"},
    {[](std::string_view l) { return Has(l, " "); },
     "try `sed 's/ /\\t/' FILE | beach load - --format tsv`"},
};
constexpr std::string_view kBackslashes =
    "if the backslashes are literal, try `sed 's/\\\\/\\\\\\\\/g' FILE | beach load - --format "
    "tsv`";

// Advice for lines that are not a JSON object. The first matching entry is used.
constexpr Sign kJsonSigns[] = {
    {[](std::string_view l) { return l.starts_with('['); },
     "try `jq -c '.[]' FILE | beach load - --format jsonl`"},
    {[](std::string_view l) { return l.starts_with("//") || l.starts_with('#'); },
     "`grep -v '^[#/]' FILE | beach load - --format jsonl` leaves such lines out"},
    {[](std::string_view l) { return l.starts_with("```"); },
     "try `grep -v '^```' FILE | beach load - --format jsonl`"},
    {[](std::string_view l) { return l.starts_with('{') && !l.ends_with('}'); },
     "if the object spans several lines, try `jq -c . FILE | beach load - --format jsonl`"},
    {[](std::string_view l) { return l.starts_with('{'); }, ""},
    {[](std::string_view l) { return Has(l, "\t"); }, "--format tsv reads KEY<tab>VALUE"},
    {[](std::string_view l) { return Has(l, ",") || Has(l, ";"); },
     "--format csv reads tables with commas or semicolons"},
};

template <std::size_t n>
std::string_view RemedyOf(const Sign (&signs)[n], std::string_view line) {
  for (const Sign& sign : signs) {
    if (sign.fits(line)) return sign.remedy;
  }
  return {};
}

std::string_view OfTsv(std::string_view line) {
  if (std::count(line.begin(), line.end(), '\t') != 1) return RemedyOf(kTsvSigns, line);
  return Has(line, "\\") ? kBackslashes : "";
}

std::string_view OfJson(std::string_view line) {
  const auto object = nlohmann::json::parse(line.begin(), line.end(), nullptr, false);
  if (!object.is_object()) return RemedyOf(kJsonSigns, line);
  if (!object.contains("key") || !object.contains("value")) {
    return "--key and --value name the fields; if one object holds all records, try `jq -c "
           "'to_entries[]' FILE | beach load - --format jsonl`";
  }
  const std::size_t known = 2 + object.count("expires_at") + object.count("expires_at_ms");
  return object.size() > known ? "--key key --value value ignores the other fields" : "";
}

}  // namespace

std::string RemedyFor(LoadFormat format, std::string_view line) {
  constexpr std::size_t kLooked = 64u << 10;  // Only this many bytes of the line are inspected.
  line = line.substr(0, kLooked);
  while (line.ends_with('\r') || line.ends_with(' ')) line.remove_suffix(1);
  std::string_view remedy;
  if (format == LoadFormat::kTsv) remedy = OfTsv(line);
  if (format == LoadFormat::kJsonl) remedy = OfJson(line);
  return remedy.empty() ? std::string() : "; " + std::string(remedy);
}

}  // namespace beachdb::tools
