#include "tree/read_debt.h"

#include <gtest/gtest.h>

namespace beachdb::read_debt_test {
namespace {

constexpr std::uint64_t kMilli = 1'000'000;

// Adds `nanos` of debt as dead entries, whose cost does not depend on the size of the runs.
void Pay(ReadDebt& debt, std::uint64_t nanos) { debt.Charge({.dead = (nanos + 59) / 60}); }
// Adds `nanos` of debt as gets, whose cost is reduced for small runs.
void PayForRuns(ReadDebt& debt, std::uint64_t nanos) {
  debt.Charge({.runs = 1, .gets = nanos / 40});
}

TEST(ReadDebtTest, IsDueOnceAsMuchWasPaidAsTheMergeCosts) {
  ReadDebt debt;
  int told = 0;
  debt.OnDue([&] { ++told; });
  Pay(debt, 100 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns) << "there is nothing to merge";
  debt.SetPrices({.all = MergePrices::Of(1'000'000, 160'000'000, false), .runs = 3});  // 160 ms
  Pay(debt, 50 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  EXPECT_EQ(told, 0);
  Pay(debt, 15 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
  EXPECT_EQ(told, 1);
  Pay(debt, 15 * kMilli);
  EXPECT_EQ(told, 2) << "the merge may have had to wait";
  debt.Forgive();
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  Pay(debt, 159 * kMilli);
  EXPECT_EQ(told, 2);
}

TEST(ReadDebtTest, ReadsPressWhileTheyPayAndUntilTheMergeAfterThat) {
  ReadDebt debt;
  EXPECT_FALSE(debt.Presses()) << "there is nothing to merge";
  debt.SetPrices({.all = 80 * kMilli, .runs = 1});
  Pay(debt, 11 * kMilli);
  EXPECT_TRUE(debt.Presses());
  debt.Forgive();
  EXPECT_TRUE(debt.Presses()) << "they were there a moment ago";
  debt.Forgive();
  EXPECT_FALSE(debt.Presses()) << "nobody reads any more";
}

TEST(ReadDebtTest, ManyRunsAreDueAsSoonAsReadsPress) {
  ReadDebt debt;
  int told = 0;
  debt.OnDue([&] { ++told; });
  debt.SetPrices({.all = 80 * kMilli, .runs = 4});
  Pay(debt, 4 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  Pay(debt, 2 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
  EXPECT_EQ(told, 1) << "who only reads has nobody else to set the merge going";
  debt.SetPrices({.all = 80 * kMilli, .runs = 3});
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
}

TEST(ReadDebtTest, RunsThatAreSmallBesideTheLevelBelowCostAQuarter) {
  ReadDebt debt;
  debt.OnDue([] {});
  debt.SetPrices({.all = 80 * kMilli, .runs = 1, .share = 0.01});
  PayForRuns(debt, 316 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  PayForRuns(debt, 8 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
  debt.Forgive();
  Pay(debt, 81 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns) << "what is dead costs a scan as much wherever it lies";
  debt.Forgive();
  debt.SetPrices({.all = 80 * kMilli, .runs = 1, .share = 0.5});
  PayForRuns(debt, 81 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
}

TEST(ReadDebtTest, AStepPaysAsOftenAsItComesToLevel0) {
  ReadDebt debt;
  debt.OnDue([] {});
  debt.SetPrices({.all = 80 * kMilli, .runs = 1, .share = 0.5});
  debt.Charge({.steps = 1'590'000});
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  debt.Charge({.steps = 20'000});
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
  debt.Forgive();
  debt.SetPrices({.all = 80 * kMilli, .runs = 1, .share = 0.125});
  debt.Charge({.steps = 6'390'000});
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  debt.Charge({.steps = 20'000});
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
}

TEST(ReadDebtTest, SmallRunsAreMergedWithEachOtherOnTheWayToTheWholeMerge) {
  ReadDebt debt;
  int told = 0;
  debt.OnDue([&] { ++told; });
  debt.SetPrices({.all = 80 * kMilli, .small = 20 * kMilli, .runs = 2});
  Pay(debt, 19 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kFewerRuns);
  Pay(debt, 2 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kFewerRuns);
  EXPECT_EQ(told, 1);
  debt.Forgive(1, 2);  // This leaves a debt of 14 ms.
  EXPECT_NE(debt.Asks(), ReadsAsk::kFewerRuns);
  Pay(debt, 21 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kFewerRuns) << "new ones have come";
  Pay(debt, 44 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns) << "a third was paid for a run that is gone";
  Pay(debt, 2 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns) << "the rest counts for both";
  debt.Forgive();
  EXPECT_NE(debt.Asks(), ReadsAsk::kFewerRuns);
  Pay(debt, 21 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kFewerRuns);
}

TEST(ReadDebtTest, RunsThatAreGoneNeverTakeMoreThanWasPaid) {
  ReadDebt debt;
  debt.OnDue([] {});
  debt.SetPrices({.all = 80 * kMilli, .runs = 2});
  Pay(debt, 70 * kMilli);
  debt.Forgive(5, 2);  // This leaves a debt of 20 ms.
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  Pay(debt, 59 * kMilli);
  EXPECT_NE(debt.Asks(), ReadsAsk::kNoRuns);
  Pay(debt, 2 * kMilli);
  EXPECT_EQ(debt.Asks(), ReadsAsk::kNoRuns);
}

TEST(ReadDebtTest, AMergeIsPricedByEntriesBytesAndCompression) {
  EXPECT_EQ(MergePrices::Of(0, 0, true), 10 * kMilli);
  EXPECT_EQ(MergePrices::Of(1'000'000, 0, false), 80 * kMilli);
  EXPECT_EQ(MergePrices::Of(0, 100'000'000, false), 60 * kMilli);
  EXPECT_EQ(MergePrices::Of(0, 100'000'000, true), 210 * kMilli);
}

TEST(ReadDebtTest, ManySmallChargesAreLookedAtNowAndThen) {
  ReadDebt debt;
  int told = 0;
  debt.OnDue([&] { ++told; });
  debt.SetPrices({.all = 10 * kMilli, .runs = 1});
  int charges = 0;
  for (; told == 0 && charges < 100'000; ++charges) debt.Charge({.runs = 1, .seeks = 1});
  EXPECT_GE(charges, 39'000);
  EXPECT_LT(charges, 45'000);
}

}  // namespace
}  // namespace beachdb::read_debt_test
