// A backup handler that records jobs and returns what a test sets.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/env/handler/backup_handler.h"

namespace dynamo {

class FakeBackups : public BackupHandler {
 public:
  Result<BackupProgress> StartJob(std::string operation_id, BackupJob job) override {
    if (job.url == "file:///full") return Fail(Errc::kOverloaded, "another job is running");
    BackupProgress& started = jobs.emplace_back();
    started.operation_id = std::move(operation_id);
    started.job = std::move(job);
    return started;
  }
  Result<BackupProgress> CancelJob() override {
    if (jobs.empty()) return Fail(Errc::kNotFound, "no job is running");
    jobs.back().cancelled = true;
    return jobs.back();
  }
  std::optional<BackupProgress> Job(const std::string& operation_id) const override {
    for (const BackupProgress& job : jobs) {
      if (job.operation_id == operation_id) return job;
    }
    return std::nullopt;
  }
  std::vector<BackupProgress> Jobs() const override { return jobs; }
  Async<Result<BackupListing>> List(std::string url) override {
    listed.push_back(std::move(url));
    co_return BackupListing{{{"monday", 1'000'000, 2'000'000, 5, 500, 50, true, true, ""},
                             {"tuesday", 0, 0, 0, 0, 0, false, false, "manifests/tuesday: damaged"}}};
  }

  std::vector<BackupProgress> jobs;
  std::vector<std::string> listed;
};

}  // namespace dynamo
