#include "http/http_pool.h"

#include <algorithm>

#include "base/try.h"

namespace beachdb::server {

HttpPool::~HttpPool() {
  {
    MutexLock lock(mu_);
    stopping_ = true;
  }
  changed_.NotifyAll();
  threads_.clear();
}

Status HttpPool::Start(const char* name, std::size_t threads) {
  while (threads_.size() < threads) {
    ASSIGN_OR_RETURN(auto thread, network_.Start(name, [this] {
      while (const HttpJobRef job = Take()) run_(job);
    }));
    threads_.push_back(std::move(thread));
  }
  return OkStatus();
}

void HttpPool::Add(HttpJobRef job) {
  const std::string host(job->host());
  MutexLock lock(mu_);
  auto client = std::find_if(clients_.begin(), clients_.end(),
                             [&](const ClientQueue& queue) { return queue.host == host; });
  if (client == clients_.end()) client = clients_.insert(client, {host, {}});
  client->jobs.push_back(std::move(job));
  changed_.NotifyAll();
}

void HttpPool::Cancel(const HttpJobRef& job) {
  MutexLock lock(mu_);
  for (ClientQueue& client : clients_) std::erase(client.jobs, job);
  clients_.remove_if([](const ClientQueue& client) { return client.jobs.empty(); });
}

HttpJobRef HttpPool::Take() {
  MutexLock lock(mu_);
  while (clients_.empty() && !stopping_) network_.Wait(mu_, changed_);
  if (stopping_) return nullptr;
  std::deque<HttpJobRef>& jobs = clients_.front().jobs;
  HttpJobRef job = std::move(jobs.front());
  jobs.pop_front();
  if (jobs.empty()) {
    clients_.pop_front();
  } else {
    clients_.splice(clients_.end(), clients_, clients_.begin());
  }
  return job;
}

}  // namespace beachdb::server
