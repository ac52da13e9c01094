// The whole program except main: client, informers, leader election, controller and HTTP endpoints.
#include "operator/controller/run_operator.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <fstream>
#include <future>
#include <thread>

#include "common/base/net.h"
#include "common/status/status_server.h"
#include "operator/cluster/spec/job.h"
#include "operator/controller/check_pages.h"
#include "tests/lib/kube/fake_api_server.h"
#include "tests/lib/temporary_directory.h"

namespace dynamo::op {
namespace {

using kube::Object;
using ::testing::HasSubstr;

TEST(ClusterDomain, IsFoundInTheSearchListOfAPod) {
  EXPECT_EQ(ClusterDomainIn("nameserver 10.0.0.10\nsearch shop.svc.k8s.example svc.k8s.example k8s.example example\n"
                            "options ndots:5\n"),
            "k8s.example");
  EXPECT_EQ(ClusterDomainIn("search svc.example other\n"), "cluster.local");
  EXPECT_EQ(ClusterDomainIn(""), "cluster.local");
}

constexpr int kWatchedKinds = 14;

class RunOperatorTest : public ::testing::Test {
 protected:
  RunOperatorTest() {
    options_.kubeconfig = directory_.path() + "/config";
    options_.watch_namespace = options_.lease_namespace = "shop";
    options_.listen_address = "127.0.0.1";
    options_.port = 0;
    std::ofstream(options_.kubeconfig) << "current-context: c\ncontexts: [{name: c, context: {cluster: c, user: u}}]\n"
                                       << "clusters: [{name: c, cluster: {server: '" << api_.config().where()
                                       << "'}}]\nusers: [{name: u, user: {}}]\n";
  }
  // Runs the operator until `body` returns. `body` receives the URL of the HTTP endpoints.
  void With(const std::function<void(const std::string& url)>& body) {
    std::promise<std::string> started;
    std::promise<std::function<void()>> stop;
    const Logger log(LogLevel::kInfo, [&](LogLevel, std::string_view line) {
      const size_t port = line.find(" port=");
      if (line.starts_with("operator_starting"))
        started.set_value("http://127.0.0.1:" + std::string(line.substr(port + 6)));
    });
    auto end = std::async(std::launch::async, [&] {
      return RunOperator(options_, log, [&](std::function<void()> how) { stop.set_value(std::move(how)); });
    });
    body(started.get_future().get());
    stop.get_future().get()();
    EXPECT_EQ(end.get(), kube::Manager::End::kStopped);
  }
  // False: not within ten seconds.
  static bool Await(const std::function<bool()>& condition) {
    for (int i = 0; i < 1000 && !condition(); ++i) std::this_thread::sleep_for(std::chrono::milliseconds(10));
    return condition();
  }
  static std::string MetricsOf(const std::string& url) {
    const auto answer = httplib::Client(url).Get("/metrics");
    return answer ? answer->body : "";
  }

  TemporaryDirectory directory_;
  testing::FakeApiServer api_;
  RunOptions options_;
};

constexpr char kClusters[] = "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamoclusters";

TEST_F(RunOperatorTest, BecomesLeaderAndReconcilesNewCluster) {
  With([this](const std::string& url) {
    api_.AwaitWatches(kWatchedKinds);
    EXPECT_TRUE(CheckPages(url));
    api_.Do("POST", kClusters, {{"metadata", {{"name", "demo"}}}, {"spec", {{"replicas", 3}, {"version", "1"}}}});
    EXPECT_TRUE(Await([this] { return !api_.List("/apis/apps/v1/namespaces/shop/statefulsets").empty(); }));
    // Counted at the end of the first reconciliation.
    EXPECT_TRUE(
        Await([&url] { return MetricsOf(url).find("controller_runtime_reconcile_total") != std::string::npos; }));
    const std::string metrics = MetricsOf(url);
    for (const char* name : {"leader_election_master_status{name=\"dynamo-operator\"} 1", "workqueue_adds_total",
                             "rest_client_requests_total"}) {
      EXPECT_THAT(metrics, HasSubstr(name));
    }
  });
  const auto lease = api_.Get("/apis/coordination.k8s.io/v1/namespaces/shop/leases/dynamo-operator");
  EXPECT_EQ(kube::StringAt(lease, "spec.holderIdentity"), "");  // The lease was released.
}

TEST_F(RunOperatorTest, StandbyQueuesNothingUntilItLeads) {
  const std::string leases = "/apis/coordination.k8s.io/v1/namespaces/shop/leases";
  api_.Do("POST", leases,
          {{"metadata", {{"name", "dynamo-operator"}}},
           {"spec", {{"holderIdentity", "other"}, {"leaseDurationSeconds", 3600}}}});
  api_.Do("POST", kClusters, {{"metadata", {{"name", "demo"}}}, {"spec", {{"replicas", 3}, {"version", "1"}}}});
  With([&](const std::string& url) {
    api_.AwaitWatches(kWatchedKinds);
    EXPECT_THAT(MetricsOf(url), HasSubstr("workqueue_adds_total{name=\"dynamocluster\"} 0\n"));
    api_.Do("PATCH", leases + "/dynamo-operator", {{"spec", {{"holderIdentity", ""}}}});
    EXPECT_TRUE(Await([this] { return !api_.List("/apis/apps/v1/namespaces/shop/statefulsets").empty(); }));
  });
}

TEST_F(RunOperatorTest, ServesAKindWhoseDefinitionComesLater) {
  std::atomic<bool> defined = false;
  api_.set_intercept([&defined](const testing::FakeRequest& request) -> std::optional<testing::FakeReply> {
    if (defined || !request.path.ends_with("/dynamousers")) return std::nullopt;
    return testing::FakeReply{404, "404 page not found", {}};
  });
  With([&](const std::string& url) {
    EXPECT_TRUE(Await([&url] { return CheckPages(url).has_value(); }));
    const std::string users = "/apis/dynamo.internal/v1alpha1/namespaces/shop/dynamousers";
    api_.Do("POST", users, {{"metadata", {{"name", "shop"}}}, {"spec", {{"cluster", "demo"}}}});
    defined = true;
    EXPECT_TRUE(Await([&] { return api_.Get(users + "/shop").contains("status"); }));
  });
  api_.set_intercept(nullptr);
}

TEST_F(RunOperatorTest, SlowClustersLeaveWorkersToOtherNamespaces) {
  const Object spec{{"replicas", 3}, {"version", "1"}};
  for (const std::string name : {"a", "b", "c", "d"}) {
    const Object labels{{"app.kubernetes.io/name", "dynamo"},
                        {"app.kubernetes.io/instance", name},
                        {"app.kubernetes.io/component", "node"}};
    api_.Do("POST", "/api/v1/namespaces/slow/pods",
            {{"metadata", {{"name", name + "-default-0"}, {"labels", labels}}},
             {"status", {{"phase", "Running"}, {"podIP", "127.0.37.1"}}}});
    api_.Do("POST", "/apis/dynamo.internal/v1alpha1/namespaces/slow/dynamoclusters",
            {{"metadata", {{"name", name}}}, {"spec", spec}});
  }
  std::promise<void> answer;
  std::atomic<int> waiting = 0;
  options_.watch_namespace = "";
  options_.cluster.nodes.connect = [&waiting, answered = answer.get_future().share()](const NodeView&,
                                                                                      std::chrono::milliseconds) {
    return admin::Client([&waiting, answered](const auto&, const auto&, const auto&) -> Result<admin::Client::Reply> {
      ++waiting;
      answered.wait();
      return Fail(Errc::kTimeout, "silent");
    });
  };
  With([&](const std::string&) {
    EXPECT_TRUE(Await([&waiting] { return waiting >= 2; }));
    api_.Do("POST", kClusters, {{"metadata", {{"name", "demo"}}}, {"spec", spec}});
    EXPECT_TRUE(Await([this] { return !api_.List("/apis/apps/v1/namespaces/shop/statefulsets").empty(); }));
    EXPECT_EQ(waiting.load(), 2);
    answer.set_value();
  });
}

TEST_F(RunOperatorTest, IsNotReadyBeforeInformersSync) {
  api_.set_intercept(
      [](const testing::FakeRequest&) -> std::optional<testing::FakeReply> { return testing::FakeReply{500, "", {}}; });
  With([](const std::string& url) {
    const Status well = CheckPages(url);
    ASSERT_FALSE(well);
    EXPECT_THAT(well.error().message, HasSubstr("/readyz: 503"));
    EXPECT_EQ(httplib::Client(url).Get("/healthz")->status, 200);
  });
}

TEST(RunOperator, ReportsWhyItCannotStart) {
  RunOptions options;
  options.kubeconfig = "/nowhere/config";
  const auto end = RunOperator(options, Logger(), [](const std::function<void()>&) {});
  ASSERT_FALSE(end);
  EXPECT_THAT(end.error().message, HasSubstr("/nowhere/config"));
  EXPECT_FALSE(CheckPages("http://127.0.0.1:1"));
}

TEST(StatusServer, ListensOnIpv4AndIpv6) {
  const Metrics metrics;
  const auto pages = StatusServer::Start("::", 0, &metrics, [] { return ""; });
  ASSERT_TRUE(pages) << pages.error().message;
  EXPECT_TRUE(CheckPages(fmt::format("http://127.0.37.1:{}", (*pages)->port())));
  if (KernelHasIpv6()) EXPECT_TRUE(CheckPages(fmt::format("http://[::1]:{}", (*pages)->port())));
}

class StatusServerGuards : public ::testing::Test {
 protected:
  using Socket = boost::asio::ip::tcp::socket;

  Socket Send(const std::string& bytes) {
    Socket socket(io_);
    socket.connect({boost::asio::ip::address_v4::loopback(), static_cast<uint16_t>(pages_->port())});
    boost::asio::write(socket, boost::asio::buffer(bytes));
    return socket;
  }
  static std::string AnswerOn(Socket socket) {
    std::string answer;
    boost::system::error_code closed;
    boost::asio::read(socket, boost::asio::dynamic_buffer(answer), closed);
    return answer;
  }

  const Metrics metrics_;
  const std::unique_ptr<StatusServer> pages_ = *StatusServer::Start("127.0.0.1", 0, &metrics_, [] { return ""; });
  boost::asio::io_context io_;
};

TEST_F(StatusServerGuards, ReadsNoBody) {
  EXPECT_THAT(AnswerOn(Send("POST /metrics HTTP/1.1\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n")),
              ::testing::StartsWith("HTTP/1.1 405"));
}

TEST_F(StatusServerGuards, SendsAPageOnceWhateverRangesAreAskedFor) {
  EXPECT_THAT(AnswerOn(Send("GET /healthz?verbose HTTP/1.1\r\nConnection: close\r\nRange: bytes=0-,0-,0-\r\n\r\n")),
              ::testing::AllOf(::testing::StartsWith("HTTP/1.1 200"), ::testing::EndsWith("\r\n\r\nok\n")));
}

TEST_F(StatusServerGuards, AnswersBesideClientsThatDoNotFinishTheirRequests) {
  std::vector<Socket> slow;
  for (size_t i = 0; i < 100; ++i) slow.push_back(Send("GET /metrics HTTP/1.1\r\n"));
  EXPECT_TRUE(CheckPages(fmt::format("http://127.0.0.1:{}", pages_->port())));
}

// Something else than a node answers on the admin port.
class StrangePodTest : public ::testing::Test {
 protected:
  ~StrangePodTest() override { server_.stop(); }

  // Once, after the routes are set.
  admin::Client Connect(std::chrono::milliseconds timeout = std::chrono::minutes(1)) {
    const int port = server_.bind_to_any_port("127.0.0.1");
    thread_ = std::jthread([this] { server_.listen_after_bind(); });
    while (!server_.is_running()) std::this_thread::yield();
    return ConnectWithLimits(fmt::format("127.0.0.1:{}", port), "", timeout);
  }
  void Answer(const std::string& path, const std::string& body, int status = 200) {
    server_.Get(path, [body, status](const httplib::Request&, httplib::Response& response) {
      response.status = status;
      response.set_content(body, "text/plain");
    });
  }
  void AnswerWithoutEnd(const std::string& path, size_t piece_bytes, std::chrono::milliseconds pause) {
    server_.Get(path, [piece_bytes, pause](const httplib::Request&, httplib::Response& response) {
      response.set_chunked_content_provider("text/plain", [piece_bytes, pause](size_t, httplib::DataSink& sink) {
        std::this_thread::sleep_for(pause);
        return sink.write(std::string(piece_bytes, ' ').data(), piece_bytes);
      });
    });
  }
  template <class T>
  static std::string ErrorOf(const Result<T>& result) {
    return result ? "" : result.error().message;
  }

  httplib::Server server_;
  std::jthread thread_;
};

TEST_F(StrangePodTest, AnswersThatAreTooLargeAreNone) {
  std::string members = R"({"members": [{})";
  for (int i = 0; i < 100'000; ++i) members += ",{}";
  Answer("/members", members + "]}");
  Answer("/identity", "{}" + std::string(100'000, ' '));
  Answer("/hints", std::string(1'000'000, 'x'), 500);
  AnswerWithoutEnd("/metrics", 60'000, {});
  admin::Client client = Connect();
  EXPECT_THAT(ErrorOf(client.GetMembers()), HasSubstr("too large"));
  EXPECT_THAT(ErrorOf(client.GetIdentity()), HasSubstr("too large"));
  EXPECT_THAT(ErrorOf(client.GetMetrics()), HasSubstr("too large"));
  EXPECT_EQ(ErrorOf(client.GetHints()).size(), 16u << 10);
}

TEST_F(StrangePodTest, NodeThatLacksANewTokenIsOnlyUnavailable) {
  Answer("/topology", R"({"error": "token required"})", 401);
  const auto refused = Connect().GetTopology();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Errc::kUnavailable);
  EXPECT_THAT(refused.error().message, HasSubstr("token"));
}

TEST_F(StrangePodTest, AnswerThatIsNeverSilentEndsAtTheTimeout) {
  AnswerWithoutEnd("/topology", 1, std::chrono::milliseconds(5));
  EXPECT_THAT(ErrorOf(Connect(std::chrono::milliseconds(300)).GetTopology()), HasSubstr("timeout"));
}

TEST_F(StrangePodTest, AnswersOfTheLargestClusterFit) {
  admin::Topology ring;
  ring.owners = ring.pending_owners = std::vector<std::string>(4096, std::string(36, 'i'));
  ring.moved_partitions.assign(4096, 4095);
  ring.members.resize(1000);
  for (admin::Member& member : ring.members) member.id = member.name = member.zone = std::string(63, 'n');
  admin::Safety safety;
  safety.partitions.assign(size_t{4096} * 7, {4095, 3, 3, 2, 1});
  Answer("/topology", kube::json::serialize(admin::ToJson(ring)));
  Answer("/safety", kube::json::serialize(admin::ToJson(safety)));
  admin::Client client = Connect();
  EXPECT_EQ(ErrorOf(client.GetTopology()), "");
  EXPECT_EQ(ErrorOf(client.GetSafety("")), "");
}

TEST(RandomUuid, DiffersEachTime) {
  EXPECT_EQ(RandomUuid().size(), 36u);
  EXPECT_NE(RandomUuid(), RandomUuid());
}

TEST(NeedsReconcile, IgnoresStatusUpdates) {
  const kube::Object before{
      {"metadata", {{"uid", "u"}, {"generation", 1}, {"resourceVersion", "7"}, {"annotations", {{"a", "1"}}}}}};
  const auto changed = [&before](const kube::Object& patch) {
    kube::json::value after = before;
    testing::MergeInto(after, patch);
    return NeedsReconcile(std::make_shared<const kube::Object>(before),
                          std::make_shared<const kube::Object>(after.get_object()));
  };
  EXPECT_FALSE(changed({{"metadata", {{"resourceVersion", "8"}}}, {"status", {{"ring", {{"pendingHints", 5}}}}}}));
  EXPECT_TRUE(changed({{"metadata", {{"generation", 2}}}}));
  EXPECT_TRUE(changed({{"metadata", {{"annotations", {{"b", "1"}}}}}}));
  EXPECT_TRUE(changed({{"metadata", {{"annotations", nullptr}}}}));
  EXPECT_TRUE(changed({{"metadata", {{"deletionTimestamp", "now"}}}}));
  EXPECT_TRUE(changed({{"metadata", {{"uid", "another"}}}}));
  EXPECT_TRUE(NeedsReconcile(nullptr, std::make_shared<const kube::Object>(before)));
  EXPECT_TRUE(NeedsReconcile(std::make_shared<const kube::Object>(before), nullptr));
}

TEST(ScheduleConcernedBy, OnlyAChangedResultOfItsBackup) {
  const auto backup = [](const char* reason) {
    const kube::Object ready{{"type", "Ready"}, {"status", "False"}, {"reason", reason}};
    return std::make_shared<const kube::Object>(
        kube::Object{{"metadata", {{"namespace", "shop"}, {"labels", {{kScheduleLabel, "daily"}}}}},
                     {"status", {{"state", "Complete"}, {"conditions", kube::json::array{ready}}}}});
  };
  EXPECT_EQ(ScheduleConcernedBy(backup("NotChecked"), backup("BackupsUnreadable")), "shop/daily");
  EXPECT_EQ(ScheduleConcernedBy(backup("NotChecked"), backup("NotChecked")), "");
}

}  // namespace
}  // namespace dynamo::op
