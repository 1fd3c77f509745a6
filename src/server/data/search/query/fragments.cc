#include "search/query/fragments.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "search/query/query_text.h"

namespace beachdb::search {
namespace {

// The words [first, end) of a text.
struct Fragment {
  std::size_t first = 0;
  std::size_t end = 0;
  std::size_t terms = 0;  // the number of distinct terms that match in it
};

// Returns the runs of matching words with the most distinct terms, in the order of the text. Each
// spans at most `length` words.
std::vector<Fragment> BestFragments(std::span<const TextWord> words, std::size_t length,
                                    std::uint64_t count) {
  std::vector<Fragment> fragments;
  std::set<std::size_t> terms;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (!words[i].term) continue;
    if (fragments.empty() || i - fragments.back().first >= length) {
      fragments.push_back({i});
      terms.clear();
    }
    terms.insert(*words[i].term);
    fragments.back().end = i + 1;
    fragments.back().terms = terms.size();
  }
  std::ranges::sort(fragments, [](const Fragment& a, const Fragment& b) {
    return a.terms != b.terms ? a.terms > b.terms : a.first < b.first;
  });
  fragments.resize(std::min<std::uint64_t>(fragments.size(), count));
  std::ranges::sort(fragments, {}, &Fragment::first);
  return fragments;
}

// Extends each fragment on both sides to `length` words, as far as its neighbours allow.
void AddContext(std::vector<Fragment>& fragments, std::size_t length, std::size_t words) {
  std::size_t lowest = 0;
  for (std::size_t i = 0; i < fragments.size(); ++i) {
    Fragment& fragment = fragments[i];
    const std::size_t highest = i + 1 < fragments.size() ? fragments[i + 1].first : words;
    const std::size_t spare = length - (fragment.end - fragment.first);
    const std::size_t first = fragment.first - std::min(spare / 2, fragment.first - lowest);
    fragment.end = std::min(first + length, highest);
    fragment.first = fragment.end - std::min(length, fragment.end - lowest);
    lowest = fragment.end;
  }
}

class MarkupWriter {
 public:
  MarkupWriter(std::string_view text, std::span<const TextWord> words, const Markup& markup)
      : text_(text), words_(words), markup_(markup) {
    out_.reserve(MarkedUpBytesMax(text, words, markup));
  }

  std::string Write() && {
    markup_.summary ? WriteSummary(*markup_.summary) : WriteWords(0, text_.size(), words_);
    return std::move(out_);
  }

 private:
  void WriteSummary(const Markup::Summary& summary) {
    if (words_.empty() || summary.fragments == 0) return;
    const std::size_t length = std::clamp<std::uint64_t>(summary.words, 1, words_.size());
    std::vector<Fragment> fragments = BestFragments(words_, length, summary.fragments);
    if (fragments.empty()) {
      const std::size_t count = std::min<std::uint64_t>(summary.fragments, words_.size());
      return WriteFragment({0, std::min(count * length, words_.size())});
    }
    AddContext(fragments, length, words_.size());
    for (const Fragment& fragment : fragments) {
      WriteFragment(fragment);
      out_ += summary.separator;
    }
  }

  // At the two ends of the text, a fragment keeps the punctuation.
  void WriteFragment(const Fragment& fragment) {
    const auto words = words_.subspan(fragment.first, fragment.end - fragment.first);
    std::size_t begin = fragment.first == 0 ? 0 : words.front().begin;
    std::size_t end = fragment.end == words_.size() ? text_.size() : words.back().end;
    while (begin < words.front().begin && IsQuerySpace(text_[begin])) ++begin;
    while (end > words.back().end && IsQuerySpace(text_[end - 1])) --end;
    WriteWords(begin, end, words);
  }

  void WriteWords(std::size_t begin, std::size_t end, std::span<const TextWord> words) {
    for (const TextWord& word : words) {
      if (!word.term || !markup_.tags) continue;
      WritePlain(text_.substr(begin, word.begin - begin));
      out_ += markup_.tags->open;
      out_ += text_.substr(word.begin, word.end - word.begin);
      out_ += markup_.tags->close;
      begin = word.end;
    }
    WritePlain(text_.substr(begin, end - begin));
  }

  // A summary has one space in place of each run of spaces and line breaks.
  void WritePlain(std::string_view plain) {
    for (std::size_t i = 0; i < plain.size(); ++i) {
      if (!markup_.summary || !IsQuerySpace(plain[i])) {
        out_ += plain[i];
      } else if (i == 0 || !IsQuerySpace(plain[i - 1])) {
        out_ += ' ';
      }
    }
  }

  const std::string_view text_;
  const std::span<const TextWord> words_;
  const Markup& markup_;
  std::string out_;
};

}  // namespace

std::string MarkUp(std::string_view text, std::span<const TextWord> words, const Markup& markup) {
  return MarkupWriter(text, words, markup).Write();
}

std::size_t MarkedUpBytesMax(std::string_view text, std::span<const TextWord> words,
                             const Markup& markup) {
  const auto matches = static_cast<std::size_t>(
      std::ranges::count_if(words, [](const TextWord& word) { return word.term.has_value(); }));
  std::size_t bytes = text.size();
  if (markup.tags) bytes += matches * (markup.tags->open.size() + markup.tags->close.size());
  if (markup.summary) {
    bytes += std::min<std::uint64_t>(matches, markup.summary->fragments) *
             markup.summary->separator.size();
  }
  return bytes;
}

}  // namespace beachdb::search
