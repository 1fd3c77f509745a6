#include "replication/shards/generations.h"

#include <string>

#include <gtest/gtest.h>

#include "replication/messages.h"

namespace beachdb::cluster::generations_test {
namespace {

using Type = RaftMessage::Type;

constexpr NodeId kListed = 7;
constexpr NodeId kUnlisted = 8;

std::string Raft(Type type) { return EncodeMessage(RaftFrame{{.type = type}}); }

// Revision 3 has added kListed, and the members now have revision 5.
Membership Members() { return {{Member{kListed, true, {}, 3}}, kShardsVersion, 5}; }

TEST(GenerationsTest, ARemovedGenerationIsDropped) {
  const Generations generations;
  for (const Type type : {Type::kAppend, Type::kAppendResponse, Type::kVote}) {
    EXPECT_TRUE(generations.Accepts(Members(), kListed, 3, Raft(type)));
    EXPECT_FALSE(generations.Accepts(Members(), kListed, 1, Raft(type)));
    EXPECT_FALSE(generations.Accepts(Members(), kUnlisted, 5, Raft(type)));
    EXPECT_FALSE(generations.Accepts(Members(), kUnlisted, 0, Raft(type)));
  }
}

TEST(GenerationsTest, AGenerationIsDroppedOnceALaterOneWasHeard) {
  Generations generations;
  generations.NoteHeard(kListed, 9);
  EXPECT_FALSE(generations.Accepts(Members(), kListed, 3, Raft(Type::kAppend)));
  EXPECT_TRUE(generations.Accepts(Members(), kListed, 9, Raft(Type::kAppend)));
}

TEST(GenerationsTest, AnUnknownGenerationMayLeadButCountsForNoQuorum) {
  const Generations generations;
  for (const NodeId node : {kListed, kUnlisted}) {
    for (const Type type : {Type::kAppend, Type::kHeartbeat, Type::kPreVote, Type::kVote})
      EXPECT_TRUE(generations.Accepts(Members(), node, 6, Raft(type)));
    for (const Type type : {Type::kAppendResponse, Type::kHeartbeatResponse, Type::kPreVoteResponse,
                            Type::kVoteResponse})
      EXPECT_FALSE(generations.Accepts(Members(), node, 6, Raft(type)));
  }
}

TEST(GenerationsTest, RequestsGoToTheListedGenerationAndAnswersToTheLatest) {
  Generations generations;
  generations.NoteHeard(kListed, 9);
  generations.NoteHeard(kUnlisted, 6);
  for (const std::string& request :
       {Raft(Type::kVote), Raft(Type::kAppend), EncodeMessage(SnapshotOffer()),
        EncodeMessage(CommitNotice()), EncodeMessage(ReadReply())}) {
    EXPECT_EQ(generations.AddresseeOf(Members(), kListed, request), 3u);
    EXPECT_EQ(generations.AddresseeOf(Members(), kUnlisted, request), 0u);
  }
  for (const std::string& other : {Raft(Type::kVoteResponse), EncodeMessage(ReadRequest())}) {
    EXPECT_EQ(generations.AddresseeOf(Members(), kListed, other), 9u);
    EXPECT_EQ(generations.AddresseeOf(Members(), kUnlisted, other), 6u);
  }
}

}  // namespace
}  // namespace beachdb::cluster::generations_test
