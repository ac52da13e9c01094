#include "node/api/net/client_register.h"

#include <gtest/gtest.h>

#include <string>

namespace dynamo {
namespace {

using std::chrono::seconds;

constexpr ClientRegister::Time kBegan{};

TEST(ClientRegister, CountsAClientAsPresentUntilItsLastConnectionEnds) {
  ClientRegister clients(kBegan);
  const auto first = clients.Enter(Lack::kLogin, {"10.0.0.5", "redis"});
  const auto second = clients.Enter(Lack::kLogin, {"10.0.0.5", "redis"});
  clients.Leave(Lack::kLogin, first, kBegan + seconds(1));
  EXPECT_EQ(clients.Report(kBegan + seconds(9)).anonymous.at(0).absent_ms, 0u);

  clients.Leave(Lack::kLogin, second, kBegan + seconds(10));
  const admin::UnsecuredClients report = clients.Report(kBegan + seconds(12));
  EXPECT_EQ(report.watched_ms, 12'000u);
  ASSERT_EQ(report.anonymous.size(), 1u);
  EXPECT_EQ(report.anonymous[0].absent_ms, 2000u);
  EXPECT_TRUE(report.plaintext.empty());
}

TEST(ClientRegister, ReportsTheLatestOfAnyNumberOfClients) {
  ClientRegister clients(kBegan);
  const auto stays = clients.Enter(Lack::kTls, {"stays", "http"});
  for (int i = 1; i <= 1000; ++i)
    clients.Leave(Lack::kTls, clients.Enter(Lack::kTls, {std::to_string(i), "http"}), kBegan + seconds(i));
  const auto latest = clients.Report(kBegan + seconds(1001)).plaintext;
  ASSERT_EQ(latest.size(), ClientRegister::kReportedMax);
  EXPECT_EQ(latest[0].address, stays.first);
  EXPECT_EQ(latest[1].address, "1000");
}

TEST(ClientRegister, MissesNoClientWhileItIsFull) {
  ClientRegister clients(kBegan);
  for (size_t i = 0; i < ClientRegister::kClientsMax; ++i) clients.Enter(Lack::kLogin, {std::to_string(i), "pb"});
  const auto late = clients.Enter(Lack::kLogin, {"late", "pb"});
  for (size_t i = 0; i < ClientRegister::kClientsMax; ++i)
    clients.Leave(Lack::kLogin, {std::to_string(i), "pb"}, kBegan);
  const auto latest = clients.Report(kBegan + seconds(5)).anonymous.at(0);
  EXPECT_EQ(latest.address, "other addresses");
  EXPECT_EQ(latest.address, late.first);
  EXPECT_EQ(latest.absent_ms, 0u);
}

}  // namespace
}  // namespace dynamo
