// Checks, under the random faults and changes of members, that no request for data succeeds with a
// right whose revocation was acknowledged before the request began. Odd seeds have shards.
#include <cctype>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "commands/clients/acl_parser.h"
#include "tests/cluster/sharded/sharded_campaign.h"
#include "tests/cluster/simulated/random_faults.h"
#include "tests/cluster/simulated/random_operator.h"
#include "tests/support/sample_size.h"

namespace beachdb::cluster_test::revocation_campaign_test {
namespace {

class RevocationRun final : public ShardedCampaignRun {
 public:
  RevocationRun(std::uint64_t seed, EventCounts& counts)
      : ShardedCampaignRun(seed, counts), has_shards_(seed % 2 == 1) {}

 private:
  enum class Revoked : std::uint8_t { kNothing, kPassword, kRights };

  void Body() override {
    DrawCluster();
    // The operator needs no login, and only the users of this test may run STRLEN and APPEND.
    node(0).access.users = service::ParseAclFile("user default on nopass ~* +@all -strlen -append",
                                                 service::FirstChannels::kAll)
                               .value();
    Form(3);
    WaitUntil("the users are stored", [&] { return ServiceOf(0).users.revision().number != 0; });
    if (has_shards_) Shard();
    GrowTo(size());
    ASSERT_EQ(Ask(0, "ACL SETUSER u0"), "OK");
    revoked_[0] = Revoked::kRights;

    RandomFaults& faults = faults_.emplace(*this, random.Next(), run.counts);
    RandomOperator admin(*this, faults, random.Next(), run.counts,
                         {.voters_min = 3, .voters_max = 8, .replace_command = "REMOVE"});
    if (has_shards_) StartResharding();
    std::vector<std::unique_ptr<net::Thread>> threads(3 + 2 * static_cast<std::size_t>(size()));
    for (std::size_t i = 0; i < threads.size(); ++i) {
      threads[i] = Spawn([this, revokes = i < 3] {
        while (!is_over_) revokes ? GrantAndRevoke() : Probe();
      });
    }
    for (std::uint64_t left = run.Between(10, 30); left > 0; --left) faults.InjectOne();
    admin.Stop();
    faults.EndAll();
    is_over_ = true;
    const auto all_run = [&] {
      faults.Tend();
      for (int i = 0; i < size(); ++i) {
        if (!IsRunning(i) && !faults.IsWiped(i)) return false;
      }
      return admin.done();
    };
    WaitUntil("the operator is done and all nodes run", all_run, 3 * kRetirementTimeout);
    AwaitVoters(admin.voters());
    StopResharding();
    ExpectBalance(admin.voters());
    EXPECT_EQ(Ask(admin.DrawMember(), "ACL DELUSER u0"), "1");
  }

  std::string AskAnyNode(const std::string& line) {
    Pass(run.Between(10, 500));
    return Connect(run.DrawNode(), 12 * kSecond).Ask(line);
  }

  // A grant whose outcome is unknown could still follow the revocation, so that user is given up.
  void GrantAndRevoke() {
    const int user = ++last_user_;
    if (AskAnyNode(fmt::format("ACL SETUSER u{} on >pw ~* +@all", user)) != "OK") return;
    revoked_[user] = Revoked::kNothing;
    constexpr const char* kRevocations[] = {"SETUSER u{} <pw >other", "SETUSER u{} resetkeys",
                                            "SETUSER u{} -@string", "DELUSER u{}"};
    const std::uint64_t kind = random.Uniform(std::size(kRevocations));
    const std::string reply =
        AskAnyNode("ACL " + fmt::format(fmt::runtime(kRevocations[kind]), user));
    if (reply != "OK" && reply != "1") return;
    Note(fmt::format("revoked: {} for u{}", kRevocations[kind], user));
    revoked_[user] = kind == 0 ? Revoked::kPassword : Revoked::kRights;
    ++run.counts["revocations"];
  }

  void Probe() {
    Pass(run.Between(10, 200));
    auto recent = revoked_.rbegin();
    std::advance(recent, random.Uniform(std::min<std::size_t>(revoked_.size(), 4)));
    const int user = recent->first, via = run.DrawNode();
    const bool lacks_password = revoked_[user] != Revoked::kNothing;
    RespClient client = Connect(via, 2 * kSecond);
    // After a failed login, the client is the user "default", which has never had the right.
    client.Ask(fmt::format("AUTH u{} pw", user) + (random.OneIn(4) ? "" : "\nREADONLY"));
    for (int left = 40; left > 0 && !is_over_; --left, Pass(run.Between(20, 400))) {
      const bool is_forbidden = lacks_password || revoked_[user] == Revoked::kRights;
      const std::string key = tags[random.Uniform(tags.size())];
      const std::string reply =
          client.Ask(random.OneIn(8) ? "APPEND " + key + " x" : "STRLEN " + key);
      if (reply.starts_with('(')) return;
      const bool has_succeeded = std::isdigit(reply.front()) != 0;
      ++run.counts[is_forbidden ? "forbidden_requests" : has_succeeded ? "served" : "failed"];
      ASSERT_FALSE(is_forbidden && has_succeeded) << "node " << via << " has served u" << user;
      if (reply.starts_with("-NOPERM") && random.OneIn(3)) return;
    }
  }

  const bool has_shards_;
  bool is_over_ = false;
  int last_user_ = 0;
  std::map<int, Revoked> revoked_;      // has the users whose grant was acknowledged
  std::optional<RandomFaults> faults_;  // The nodes' disks may call it until the nodes have ended.
};

TEST(RevocationCampaignTest, NoRequestSucceedsWithARevokedRight) {
  RunShardedCampaign("revocation_simulation", 0, SampleSize(4, 2),
                     [](std::uint64_t seed, EventCounts& counts) {
                       return std::make_unique<RevocationRun>(seed, counts);
                     });
}

}  // namespace
}  // namespace beachdb::cluster_test::revocation_campaign_test
