#include "tools/dynamoctl/triggers/trigger.h"

#include <ostream>

#include "common/admin/log_window.h"
#include "common/admin/metrics_text.h"
#include "common/admin/trigger_metrics.h"
#include "common/base/descriptor_limit.h"
#include "common/base/steady_now.h"
#include "common/base/stop_signals.h"
#include "common/status/status_server.h"
#include "tools/dynamoctl/output_text.h"

namespace dynamo::ctl {
namespace {

// A restart of a node or of the receiver takes less.
constexpr Duration kProblemCountsAfter = std::chrono::seconds(30);
constexpr Duration kCountFailedEvery = std::chrono::seconds(10);

// `out` outlives it.
Logger LogInto(std::ostream* out) {
  return {LogLevel::kInfo, [out, mutex = std::make_shared<std::mutex>()](LogLevel level, std::string_view line) {
            std::string text = MessageText(line);
            std::ranges::replace(text, '\n', ' ');
            const std::lock_guard lock(*mutex);
            *out << fmt::format("time={} level={} event={}\n", admin::MomentText(SystemTime() / 1000),
                                kLogLevels.at(static_cast<size_t>(level)).second, text)
                 << std::flush;
          }};
}

// The first signal asks for a stop, and a later one ends the process. The command timeout sends its signal twice at
// once.
std::stop_token StopBySignals() {
  const sigset_t signals = HoldStopSignals();
  std::stop_source stop;
  std::thread([signals, stop]() mutable {
    int signal = 0;
    sigwait(&signals, &signal);
    stop.request_stop();
    for (const TimePoint first = SteadyNow(); SteadyNow() < first + std::chrono::milliseconds(200);)
      sigwait(&signals, &signal);
    std::_Exit(1);
  }).detach();
  return stop.get_token();
}

class RunningTrigger final : public StreamConsumer {
 public:
  // `trigger` outlives it.
  RunningTrigger(const Trigger* trigger, Logger log) : trigger_(*trigger), problems_(std::move(log)) {}

  Status Run(const std::stop_token& stop) {
    Result<std::unique_ptr<StatusServer>> pages;
    if (trigger_.metrics_port != 0)
      pages = StatusServer::Start(trigger_.metrics_address, trigger_.metrics_port, &metrics_,
                                  [this] { return WhyNotReady(); });
    if (!pages) return Fail(std::move(pages.error()));
    std::jthread measuring, counting;
    if (*pages != nullptr) {
      measuring = std::jthread([this](const std::stop_token& end) { KeepMeasuring(end); });
      counting = std::jthread([this](const std::stop_token& end) { KeepCountingFailed(end); });
    }
    const Status read = reader_.Run(stop);
    if (read) {
      problems_.log().Info("trigger_stopped delivered={} filtered={} failed={}", context_.delivered->value(),
                           context_.filtered->value(), context_.failed->value());
    }
    return read;
  }

  std::unique_ptr<ShardSink> NewSink(const StreamListing& stream, std::stop_token stop) override {
    return std::make_unique<ShardLanes>(&context_, stream, std::move(stop));
  }

  Status OnGap(const std::string& cause) override {
    lost_.Add();
    problems_.log().Error("records_lost cause={}", Quoted(cause));
    return {};
  }

 private:
  Counter& RecordsThatAre(const char* outcome) {
    Labels labels = labels_;
    labels.emplace_back("outcome", outcome);
    return metrics_.counter("dynamo_trigger_records_total",
                            "Number of records that the trigger is done with. Each gap counts as one lost record.",
                            labels);
  }

  std::string WhyNotReady() const {
    const std::string idle = reader_.WhyIdle();
    const bool has_worked = idle.empty() && context_.delivered->value() > 0;
    const std::string problem = problems_.Lasting(has_worked ? kProblemCountsAfter : Duration(0));
    return problem.empty() ? idle : problem;
  }

  void KeepMeasuring(const std::stop_token& end) {
    Gauge& age = metrics_.gauge(admin::kTriggerAgeMetric, "Age of the oldest record that the trigger has not finished.",
                                labels_);
    Gauge& gap = metrics_.gauge(admin::kTriggerGapMetric,
                                "When the trigger last found that records are missing; 0: never.", labels_);
    do {
      age.Set(std::chrono::duration_cast<std::chrono::seconds>(reader_.lag()).count());
      gap.Set(static_cast<int64_t>(reader_.last_gap_us() / 1'000'000));
    } while (SleepUnlessStopped(std::chrono::milliseconds(500), end));
  }

  // Other processes send and delete these records.
  void KeepCountingFailed(const std::stop_token& end) {
    Gauge& stored =
        metrics_.gauge(admin::kTriggerFailedMetric, "Number of stored failed records, up to about 10,000.", labels_);
    stored.Set(admin::kAbsentGauge);
    FailedRecords failed(&trigger_.state_table, std::chrono::seconds(0));
    do {
      if (const Result<uint64_t> count = failed.Count()) stored.Set(static_cast<int64_t>(*count));
    } while (SleepUnlessStopped(kCountFailedEvery, end));
  }

  const Trigger& trigger_;
  const Labels labels_{{"table", trigger_.stream.table.table}, {"trigger", trigger_.name}};
  Metrics metrics_;
  Problems problems_;
  Checkpoints checkpoints_{&trigger_.state_table};
  Counter& lost_ = RecordsThatAre("lost");
  TriggerContext context_{&trigger_.rules,
                          &trigger_.state_table,
                          &checkpoints_,
                          &problems_,
                          &RecordsThatAre("delivered"),
                          &RecordsThatAre("filtered"),
                          &RecordsThatAre("failed")};
  StreamReader reader_{trigger_.stream, &checkpoints_, this, &problems_};
};

}  // namespace

Status RunTrigger(const Trigger& trigger, std::ostream* log) {
  RaiseDescriptorLimit();
  const std::stop_token stop = StopBySignals();
  return RunningTrigger(&trigger, LogInto(log)).Run(stop);
}

}  // namespace dynamo::ctl
