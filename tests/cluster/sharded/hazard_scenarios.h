// The scenarios of 05_hazards_test.cc. Each tries to reach a rare situation, and checks that the
// clients notice nothing. It counts the situations that only it can see in SimCluster::hazards.
#pragma once

#include "tests/cluster/sharded/sharded_cluster.h"

namespace beachdb::cluster_test {

// split_hazards.cc
void ChangeTheRootAroundItsSeal(ShardedCluster& sim);
void MoveAroundASeal(ShardedCluster& sim);
void SealWatchesAndBlockedCommands(ShardedCluster& sim);
void SealReadsAfterTheirBarriers(ShardedCluster& sim);
void SealForwardsWithLostMessages(ShardedCluster& sim);
void InstallASealedParent(ShardedCluster& sim);
void InstallTheEmptiedRoot(ShardedCluster& sim);
void ReturnAfterTwoSplits(ShardedCluster& sim);
void ExpireForeignCollections(ShardedCluster& sim);
void FillDisksAtTheSeal(ShardedCluster& sim);
void FillDisksDuringAPurge(ShardedCluster& sim);
void PurgeWithLittleSpace(ShardedCluster& sim);

// move_hazards.cc
void ReturnWhileOldMessagesAreDelayed(ShardedCluster& sim);
void DeliverAnOutdatedStep(ShardedCluster& sim);
void LosePowerWhenARemovalIsApplied(ShardedCluster& sim);
void LosePowerWhenAReplicaIsDeleted(ShardedCluster& sim);
void LoseTheDigestOfAForward(ShardedCluster& sim);
void LoseTheLeaderOfAForward(ShardedCluster& sim);
void ChangeTheSourceOfAForward(ShardedCluster& sim);

// recovery_hazards.cc
void RecoverBehindAnObserver(ShardedCluster& sim);

}  // namespace beachdb::cluster_test
