// Shows transactions with a bank. Four threads transfer money between accounts, and the total never
// changes. The example leaves its database in ./bank.
#include <cstdint>
#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include "beachdb/db.h"

namespace {

using beachdb::Code;
using beachdb::Db;
using beachdb::Error;
using beachdb::Iterator;
using beachdb::OkStatus;
using beachdb::Result;
using beachdb::Status;
using beachdb::Transaction;

constexpr int kAccounts = 5;

std::string Account(int number) { return "account/" + std::to_string(number % kAccounts); }

// Moves `amount` between two accounts, or does nothing if the first account has too little.
Status Transfer(Db& db, const std::string& from, const std::string& to, std::int64_t amount) {
  return db.Transact([&](Transaction& txn) -> Status {
    const Result<std::int64_t> left = txn.Add(from, -amount);
    if (!left.ok()) return left.error();
    if (*left < 0) {
      txn.Rollback();
      return OkStatus();
    }
    const Result<std::int64_t> received = txn.Add(to, amount);
    return received.ok() ? OkStatus() : received.error();
  });
}

// Stores the sum of all accounts. The commit fails if an account has changed or has been opened.
Status Audit(Db& db) {
  Transaction txn = db.BeginTransaction();
  std::int64_t total = 0;
  Iterator it = txn.NewIterator({.prefix = "account/"});
  for (it.SeekToFirst(); it.Valid(); it.Next()) total += std::stoll(std::string(it.value()));
  if (!it.status().ok()) return it.status();
  if (Status put = txn.Put("total", std::to_string(total)); !put.ok()) return put;
  return txn.Commit();
}

Status Run() {
  auto db = Db::Open("bank");
  if (!db.ok()) return db.error();
  for (int i = 0; i < kAccounts; ++i) {
    if (Status put = db->Put(Account(i), "100"); !put.ok()) return put;
  }

  std::vector<Status> results(4);
  std::vector<std::thread> tellers;
  tellers.reserve(results.size());
  for (Status& result : results) {
    tellers.emplace_back([&db, &result] {
      for (int i = 0; i < 25 && result.ok(); ++i) {
        result = Transfer(*db, Account(i), Account(2 * i + 1), 30);
      }
    });
  }
  for (std::thread& teller : tellers) teller.join();
  for (const Status& result : results) {
    if (!result.ok()) return result;
  }

  if (Status audited = Audit(*db); !audited.ok()) return audited;
  const auto total = db->Get("total");
  if (!total.ok()) return total.error();
  std::printf("total: %s\n", total->value_or("none").c_str());
  if (*total != "500") return Error(Code::kInvalidArgument, "the bank has lost track of money");
  return db->Close();
}

}  // namespace

int main() {
  const Status status = Run();
  if (!status.ok()) std::fprintf(stderr, "%s\n", status.ToString().c_str());
  return status.ok() ? 0 : 1;
}
