#include "json/edit.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/try.h"
#include "json/value.h"

namespace beachdb::json {

Status Edit::Add(Action action, std::string_view range, std::string_view text) {
  RETURN_IF_ERROR(meter_.Spend(kValueWork + text.size()));
  RETURN_IF_ERROR(meter_.Hold(text.size()));
  RETURN_IF_ERROR(MakeRoom(changes_, 1, meter_));
  const auto begin = static_cast<std::size_t>(range.data() - document_.data());
  changes_.push_back({action, {begin, begin + range.size(), std::string(text)}});
  return OkStatus();
}

Status Edit::Replace(std::string_view range, std::string_view text) {
  return Add(Action::kReplace, range, text);
}

Status Edit::Remove(std::string_view value) {
  auto begin = static_cast<std::size_t>(value.data() - document_.data());
  const std::size_t end = begin + value.size();
  if (document_[begin - 1] == ':') {
    // Each quote within the name follows a backslash, and its opening quote does not.
    begin -= 2;
    do {
      begin = document_.rfind('"', begin - 1);
    } while (document_[begin - 1] == '\\');
    RETURN_IF_ERROR(meter_.Spend(end - begin - value.size()));
  }
  return Add(Action::kRemove, document_.substr(begin, end - begin), {});
}

Status Edit::Append(std::string_view container, std::string_view items) {
  return Add(Action::kAppend, container.substr(container.size() - 1, 0), items);
}

// Sorts the changes, drops those that have no effect, and joins the removals of adjacent items.
void Edit::DropShadowed() {
  std::stable_sort(changes_.begin(), changes_.end(), [](const Change& a, const Change& b) {
    return std::pair(a.splice.begin, b.splice.end) < std::pair(b.splice.begin, a.splice.end);
  });
  std::size_t kept = 0;
  for (Change& change : changes_) {
    Change* const last = kept == 0 ? nullptr : &changes_[kept - 1];
    const std::size_t begin = change.splice.begin;
    if (last != nullptr && (begin < last->splice.end || begin == last->splice.begin)) continue;
    if (change.action != Action::kAppend) ++applied_;
    if (last != nullptr && last->action == Action::kRemove && change.action == Action::kRemove &&
        begin == last->splice.end + 1) {
      last->splice.end = change.splice.end;
    } else if (&changes_[kept++] != &change) {
      changes_[kept - 1] = std::move(change);
    }
  }
  changes_.resize(kept);
}

Result<std::vector<Splice>> Edit::Finish() {
  RETURN_IF_ERROR(meter_.Spend(changes_.size() * std::bit_width(changes_.size()) * kValueWork));
  RETURN_IF_ERROR(meter_.Hold(changes_.size() * sizeof(Change)));
  DropShadowed();
  std::vector<Splice> splices;
  splices.reserve(changes_.size());
  for (auto& [action, splice] : changes_) {
    if (action == Action::kRemove) {
      if (document_[splice.end] == ',') {
        ++splice.end;
      } else if (document_[splice.begin - 1] == ',') {
        --splice.begin;
      }
    } else if (action == Action::kAppend) {
      const bool follows_removal =
          !splices.empty() && splices.back().end == splice.begin && splices.back().text.empty();
      const std::size_t items_end = follows_removal ? splices.back().begin : splice.begin;
      if (!IsContainer(document_.substr(items_end - 1))) splice.text.insert(0, 1, ',');
    }
    if (document_.substr(splice.begin, splice.end - splice.begin) != splice.text)
      splices.push_back(std::move(splice));
  }
  return splices;
}

std::size_t SizeAfter(std::size_t size, std::span<const Splice> splices) {
  for (const Splice& splice : splices)
    size = size - (splice.end - splice.begin) + splice.text.size();
  return size;
}

std::string Spliced(std::string_view text, std::span<const Splice> splices) {
  std::string result;
  result.reserve(SizeAfter(text.size(), splices));
  std::size_t copied = 0;
  for (const Splice& splice : splices) {
    result.append(text.substr(copied, splice.begin - copied)).append(splice.text);
    copied = splice.end;
  }
  result.append(text.substr(copied));
  return result;
}

}  // namespace beachdb::json
