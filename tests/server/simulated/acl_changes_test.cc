// Overlapping prefixes, and changes of the ACL while commands wait or subscriptions are open.
#include <string>
#include <vector>

#include "tests/server/simulated/scenario.h"

namespace beachdb::server_test::acl_changes_test {
namespace {

using namespace scenario;  // NOLINT(*-using-namespace)

SIM_TEST(AclChangesTest, OverlappingPrefixesListEachKeyOnceAndInOrder) {
  Ask("MSET a 1 ab 1 abc 1 ac 1 b 1 c 1 ca 1");
  struct Row {
    std::vector<std::string> reads, writes;
    std::string keys;
  };
  for (const Row& row : std::vector<Row>{{{"a", "ab"}, {}, R"(["a" "ab" "abc" "ac"])"},
                                         {{"abc"}, {"a", "ab"}, R"(["a" "ab" "abc" "ac"])"},
                                         {{"ab"}, {"ab"}, R"(["ab" "abc"])"},
                                         {{"c", "ac"}, {"ab"}, R"(["ab" "abc" "ac" "c" "ca"])"},
                                         {{""}, {"b"}, R"(["a" "ab" "abc" "ac" "b" "c" "ca"])"},
                                         {{}, {}, "[]"}}) {
    SetShopRights(*this, row.reads, row.writes);
    EXPECT_EQ(Ask("AUTH shop till\nKEYS *\nSCAN 0 COUNT 100"),
              "OK, " + row.keys + ", [\"0\" " + row.keys + "]");
  }
}

SIM_TEST(AclChangesTest, AWaitingWriteIsCheckedAgainstTheNewRights) {
  Ask("MSET old:a 1 kept:a 1");
  for (const std::string lines :
       {"SET old:a 2", "MSET kept:a 2 old:a 2", "RENAME kept:a old:a", "COPY old:a kept:b",
        "BEACH.DELRANGE '' '' PREFIX old:", "PUBLISH old:c x", "WATCH old:a",
        "MULTI\nSET old:a 2\nEXEC", "MULTI\nSET kept:a 2\nGET old:a\nEXEC"}) {
    SCOPED_TRACE(lines);
    SetShopRights(*this, {}, {"old:", "kept:"});
    RespClient root = ConnectAfter(*this, "AUTH root"),
               shop = ConnectAfter(*this, "AUTH shop till");
    BlockWrites(*this, root);
    shop.Send(lines + "\nQUIT");
    Pass(5);
    SetShopRights(*this, {}, {"kept:"});
    log.Release();
    EXPECT_THAT(shop.Read(5), HasSubstr("-NOPERM"));
    EXPECT_EQ(root.Send("MGET old:a kept:a kept:b").Read(2), R"(0, ["1" "1" nil])");
  }
}

SIM_TEST(AclChangesTest, EveryStepOfABatchNeedsItsOwnRight) {
  Ask("MSET secret 1 price 1");
  SetShopRights(*this, {"price"}, {"cart"});
  Client shop = Native({.user = "shop", .password = "till"});
  for (const std::string key : {"secret", "secret-and-absent", "price", "cart"}) {
    const auto denied = [&](const BatchBuilder& steps) {
      BatchBuilder batch = steps;
      return shop.Write(batch.Put("cart", "1").batch()).ToString().find("NOPERM") !=
             std::string::npos;
    };
    SCOPED_TRACE(key);
    EXPECT_EQ(denied(BatchBuilder().RequireAbsent(key)), key.starts_with("secret"));
    EXPECT_EQ(denied(BatchBuilder().RequireEqual(key, "1")), key.starts_with("secret"));
    EXPECT_EQ(denied(BatchBuilder().Put(key, "1")), key != "cart");
    EXPECT_EQ(denied(BatchBuilder().Delete(key)), key != "cart");
    EXPECT_EQ(denied(BatchBuilder().DeleteRange(key, key + "z")), key != "cart");
  }
}

SIM_TEST(AclChangesTest, ASubscriberReceivesOnlyWhatItMayReadAtTheTimeOfDelivery) {
  for (const std::string subscribe : {"SUBSCRIBE news", "PSUBSCRIBE news*"}) {
    SetShopRights(*this, {"news"}, {});
    RespClient root = ConnectAfter(*this, "AUTH root");
    RespClient shop = ConnectAfter(*this, "AUTH shop till\n" + subscribe);
    SetShopRights(*this, {"other"}, {});
    root.Ask("PUBLISH news hidden");
    SetShopRights(*this, {"news"}, {});
    root.Ask("PUBLISH news visible");
    EXPECT_THAT(shop.Read(), testing::EndsWith("\"visible\"]")) << subscribe;
  }
}

SIM_TEST(AclChangesTest, OnlyAChangedPasswordOrARemovedUserEndsALogin) {
  SetShopRights(*this, {""}, {});
  RespClient root = ConnectAfter(*this, "AUTH root"), shop = ConnectAfter(*this, "AUTH shop till");
  EXPECT_EQ(AskBrief(shop, "AUTH default wrong\nGET a\nSET a 1"), "-WRONGPASS, nil, -NOPERM");
  SetShopRights(*this, {}, {""});
  EXPECT_EQ(shop.Ask("SET a 1"), "OK");
  access.users.pop_back();
  server->ReplaceAccess(access);
  EXPECT_EQ(AskBrief(shop, "GET a\nAUTH shop till"), "-NOAUTH, -WRONGPASS");
  EXPECT_EQ(root.Ask("GET a"), "\"1\"");
}

}  // namespace
}  // namespace beachdb::server_test::acl_changes_test
