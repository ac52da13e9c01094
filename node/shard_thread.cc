#include "node/shard_thread.h"

#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "common/base/environment.h"
#include "node/resources/descriptors.h"

namespace dynamo {

// The transport flushes before the storage commits, so that replicas receive a write while this
// node commits its own. Messages that the commit causes are sent in the next round of the loop,
// which follows at once.
void ShardThread::Init(ShardIndex self, std::vector<ShardLoop*> loops, RocksdbStore* store,
                       const TcpTransportOptions& options, const BackupStorageSettings& backups, Metrics* metrics,
                       const Logger& log) {
  transport_ = std::make_unique<TcpTransport>(loop_.executor(), &clock_, metrics, log, options);
  storage_ = std::make_unique<RocksdbStorage>(&scope_, store);
  link_ = std::make_unique<ThreadShardLink>(self, std::move(loops));
  backups_ = std::make_unique<ThreadBackupStorages>(&scope_, &clock_, backups, EnvironmentVariable);
  loop_.AtEndOfWakeUp([this] { transport_->Flush(); });
  loop_.AtEndOfWakeUp([this] { storage_->Commit(); });
}

void ShardThread::InitSites(TcpTransportOptions options, const Logger& log) {
  options.between_sites = true;
  options.connections_in_max = SiteConnectionsMax(link_->count());
  options.channel.connect_timeout = std::chrono::seconds(3);
  for (auto* transport : {&to_sites_, &to_sites_bulk_}) {
    *transport = std::make_unique<TcpTransport>(loop_.executor(), &clock_, &site_metrics_, log, options);
    loop_.AtEndOfWakeUp([transport] { (*transport)->Flush(); });
  }
}

void ShardThread::StopTransports() {
  for (TcpTransport* transport : {transport_.get(), to_sites_.get(), to_sites_bulk_.get()}) {
    if (transport != nullptr) transport->Stop();
  }
}

ShardEnv ShardThread::Env(Metrics* metrics, const Logger& log) {
  ShardEnv env;
  env.scope = &scope_;
  env.clock = &clock_;
  env.random = &random_;
  env.transport = transport_.get();
  env.to_sites = to_sites_.get();
  env.to_sites_bulk = to_sites_bulk_.get();
  env.storage = storage_.get();
  env.link = link_.get();
  env.backups = backups_.get();
  env.metrics = metrics;
  env.log = log;
  return env;
}

}  // namespace dynamo
