#include "json/edit.h"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "json/json_test_util.h"
#include "json/merge.h"
#include "json/value.h"
#include "tests/support/campaign_seeds.h"

namespace beachdb::json::edit_test {
namespace {

// Returns the edited text, and checks that the splices are ascending and change something.
std::string Finished(Edit& edit, std::string_view document) {
  const std::vector<Splice> splices = *edit.Finish();
  std::size_t end = 0;
  for (const Splice& splice : splices) {
    EXPECT_LE(end, splice.begin);
    EXPECT_NE(document.substr(splice.begin, splice.end - splice.begin), splice.text);
    end = splice.end;
  }
  std::string text = Spliced(document, splices);
  EXPECT_EQ(text.size(), SizeAfter(document.size(), splices));
  return text;
}

// Makes random changes within `value`, also within items that it removes or replaces. Returns the
// tree that should result.
Tree ChangeAtRandom(Random& random, Edit& edit, std::string_view value) {
  Tree tree = Tree::parse(value);
  if (!IsContainer(value)) return tree;
  tree.clear();
  const auto add = [&](std::string_view name, Tree item) {
    (tree.is_object() ? tree[Unquote(name)] : tree.emplace_back()) = std::move(item);
  };
  for (const Item& item : Items(value)) {
    Tree changed = ChangeAtRandom(random, edit, item.value);
    if (random.OneIn(3)) {
      for (std::uint64_t n = 1 + random.Uniform(2); n > 0; --n)
        EXPECT_TRUE(edit.Remove(item.value).ok());
      continue;
    }
    if (random.OneIn(4)) {
      changed = Tree::parse(RandomText(random, 1));
      EXPECT_TRUE(edit.Replace(item.value, changed.dump()).ok());
    }
    add(item.name, std::move(changed));
  }
  if (random.OneIn(2)) {
    EXPECT_TRUE(edit.Append(value, tree.is_object() ? R"("new":7)" : "7").ok());
    add(R"("new")", 7);
  }
  return tree;
}

TEST(JsonEditTest, RandomChangesGiveTheSameResultAsOnATree) {
  for (CampaignSeeds seeds(300); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    const std::string document = Tree::parse(RandomText(random, 3)).dump();
    Unmetered meter;
    Edit edit(document, meter);
    const Tree wanted = ChangeAtRandom(random, edit, document);
    ASSERT_EQ(Finished(edit, document), wanted.dump()) << document;
  }
}

TEST(JsonEditTest, OnlyChangesThatAreNotShadowedCount) {
  constexpr std::string_view kDocument = "[[1],2,3]";
  Unmetered meter;
  Edit edit(kDocument, meter);
  ASSERT_TRUE(edit.Remove(kDocument.substr(2, 1)).ok());
  ASSERT_TRUE(edit.Remove(kDocument.substr(1, 3)).ok());
  ASSERT_TRUE(edit.Remove(kDocument.substr(5, 1)).ok());
  ASSERT_TRUE(edit.Replace(kDocument.substr(7, 1), "3").ok());
  EXPECT_EQ(Finished(edit, kDocument), "[3]");
  EXPECT_EQ(edit.applied(), 3u);
}

// Returns objects with few names, so that a patch meets the members of its target.
Tree RandomObject(Random& random, std::size_t depth) {
  if (depth == 0 || random.OneIn(8))
    return random.OneIn(2) ? Tree() : Tree::parse(RandomText(random, 1));
  Tree object = Tree::object();
  for (std::uint64_t n = random.Uniform(6); n > 0; --n) {
    const std::string name = OneOf(random, {"a", "b", "c", "\"", "\\", "{"});
    object[name] = RandomObject(random, random.Uniform(depth));
  }
  return object;
}

TEST(JsonEditTest, AMergePatchGivesTheSameResultAsOnATree) {
  for (CampaignSeeds seeds(300); const auto seed = seeds.Next();) {
    SCOPED_TRACE("BEACHDB_SEED=" + std::to_string(*seed));
    Random random(*seed);
    Tree tree = RandomObject(random, 4);
    const Tree patch = RandomObject(random, 4);
    const std::string document = tree.dump();
    tree.merge_patch(patch);
    const std::string merged = tree.dump();
    Unmetered meter;
    Edit edit(document, meter);
    ASSERT_TRUE(Merge(edit, document, patch.dump(), meter).ok());
    ASSERT_EQ(Finished(edit, document), merged) << document << " with " << patch;

    Edit again(merged, meter);
    ASSERT_TRUE(Merge(again, merged, patch.dump(), meter).ok());
    ASSERT_TRUE(again.Finish()->empty());

    Tree from_nothing;
    from_nothing.merge_patch(patch);
    ASSERT_EQ(*MergeIntoNothing(patch.dump(), meter), from_nothing.dump());
  }
}

}  // namespace
}  // namespace beachdb::json::edit_test
