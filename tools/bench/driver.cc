#include "tools/bench/driver.h"

#include <poll.h>
#include <sys/epoll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

namespace dynamo::bench {
namespace {

using Clock = std::chrono::steady_clock;

uint64_t MicrosBetween(Clock::time_point from, Clock::time_point to) {
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(to - from).count());
}

struct Request {
  bool read = false;
  std::string frame;
  Clock::time_point due;
};

// A connection with at most one request in progress.
struct Client {
  Stream stream;
  std::string in;
  std::optional<Request> request;
};

}  // namespace

struct Driver::State {
  std::unique_ptr<Protocol> protocol;
  int epoll = -1;
  std::vector<Client> clients;
  std::vector<size_t> idle;
  // Of the current run.
  Tally tally;
  std::function<std::optional<Request>()> source;
  std::optional<Clock::time_point> next_due;  // Of an open loop that has sent all that is due.

  ~State() {
    if (epoll >= 0) ::close(epoll);
  }

  Status Send(size_t index, Request request) {
    Client& client = clients[index];
    client.request = std::move(request);
    return client.stream.Send(client.request->frame);
  }

  // On a connection that has no other request.
  Result<std::string> Ask(Stream& stream, const std::string& request) const {
    if (Status sent = stream.Send(request); !sent) return Fail(std::move(sent.error()));
    std::string response;
    while (protocol->ResponseSize(response, /*read=*/true) == 0) {
      if (Status received = stream.Receive(&response); !received) return Fail(std::move(received.error()));
    }
    return response;
  }

  Status OnReadable(size_t index) {
    Client& client = clients[index];
    if (Status received = client.stream.Receive(&client.in); !received) return received;
    if (!client.request) return {};
    const size_t size = protocol->ResponseSize(client.in, client.request->read);
    if (size == 0) return {};
    Finish(client, size);
    idle.push_back(index);
    return {};
  }

  void Finish(Client& client, size_t size) {
    const uint64_t us = MicrosBetween(client.request->due, Clock::now());
    if (auto error = protocol->ErrorIn(std::string_view(client.in).substr(0, size))) {
      ++tally.errors;
      if (tally.first_error.empty()) tally.first_error = std::move(*error);
    } else {
      (client.request->read ? tally.reads : tally.writes).Record(us);
    }
    client.in.erase(0, size);
    client.request.reset();
  }

  bool busy() const { return idle.size() < clients.size(); }

  // Sends the next requests on idle connections.
  Status Feed() {
    while (!idle.empty()) {
      std::optional<Request> next = source();
      if (!next) return {};
      const size_t index = idle.back();
      idle.pop_back();
      if (auto sent = Send(index, std::move(*next)); !sent) return sent;
    }
    return {};
  }

  // Sleeps until a response arrives or the next request is due. epoll_wait alone counts in milliseconds.
  int Wait(epoll_event* events, int count) {
    const std::optional<Clock::time_point> due = std::exchange(next_due, std::nullopt);
    if (!due) return ::epoll_wait(epoll, events, count, 100);
    const int64_t ns = std::clamp<int64_t>(std::chrono::nanoseconds(*due - Clock::now()).count(), 0, 100'000'000);
    const timespec timeout{0, ns};
    pollfd any{epoll, POLLIN, 0};
    return ::ppoll(&any, 1, &timeout, nullptr) > 0 ? ::epoll_wait(epoll, events, count, 0) : 0;
  }

  // Runs until `done` returns true and no request is in progress.
  Result<Tally> Drive(const std::function<bool()>& done, const Progress& progress) {
    tally = {};
    const auto start = Clock::now();
    auto next_report = start + std::chrono::seconds(1);
    uint64_t reported = 0;
    while (!done() || busy()) {
      if (!done()) {
        if (auto fed = Feed(); !fed) return Fail(fed.error());
      }
      epoll_event events[256];
      const int ready = Wait(events, 256);
      for (int i = 0; i < ready; ++i) {
        if (auto read = OnReadable(events[i].data.u64); !read) return Fail(read.error());
      }
      if (Clock::now() >= next_report) {
        const uint64_t total = tally.operations();
        progress(total, total - reported);
        reported = total;
        next_report += std::chrono::seconds(1);
      }
    }
    tally.seconds = static_cast<double>(MicrosBetween(start, Clock::now())) * 1e-6;
    return std::move(tally);
  }
};

Driver::Driver(std::unique_ptr<State> state) : state_(std::move(state)) {}
Driver::~Driver() = default;

Result<std::unique_ptr<Driver>> Driver::Connect(std::unique_ptr<Protocol> protocol,
                                                const std::vector<Endpoint>& endpoints, int connections, SSL_CTX* tls) {
  auto state = std::make_unique<State>();
  state->protocol = std::move(protocol);
  state->epoll = ::epoll_create1(EPOLL_CLOEXEC);
  for (int i = 0; i < connections; ++i) {
    const Endpoint& endpoint = endpoints[static_cast<size_t>(i) % endpoints.size()];
    Result<Stream> stream = Stream::Connect(endpoint);
    if (!stream) return Fail(stream.error());
    const auto ask = [&](const std::string& request) { return state->Ask(*stream, request); };
    Status ready = tls == nullptr ? Status{} : state->protocol->AskForTls(ask);
    if (ready && tls != nullptr) ready = stream->Secure(tls, endpoint);
    if (ready) ready = state->protocol->Greet(ask);
    if (!ready) return Fail(ready.error());
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = state->clients.size();
    ::epoll_ctl(state->epoll, EPOLL_CTL_ADD, stream->socket(), &event);
    state->idle.push_back(state->clients.size());
    state->clients.push_back({std::move(*stream), {}, std::nullopt});
  }
  return std::unique_ptr<Driver>(new Driver(std::move(state)));
}

Result<Tally> Driver::Load(Workload& workload, const Progress& progress) {
  uint64_t next = 0;
  const uint64_t keys = workload.config().keys;
  state_->source = [&]() -> std::optional<Request> {
    if (next == keys) return std::nullopt;
    return Request{false, state_->protocol->Put(KeyName(next++), workload.NextValue()), Clock::now()};
  };
  return state_->Drive([&] { return next == keys; }, progress);
}

Result<Tally> Driver::Run(Workload& workload, double seconds, double rate_per_second, const Progress& progress) {
  const auto start = Clock::now();
  const auto end = start + std::chrono::microseconds(static_cast<int64_t>(seconds * 1e6));
  uint64_t arrived = 0;
  const auto make = [&](Clock::time_point due) {
    const Workload::Operation operation = workload.Next();
    const Protocol& protocol = *state_->protocol;
    const std::string key = KeyName(operation.key);
    return Request{operation.read, operation.read ? protocol.Get(key) : protocol.Put(key, workload.NextValue()), due};
  };
  state_->source = [&, rate_per_second]() -> std::optional<Request> {
    if (rate_per_second == 0) return make(Clock::now());
    const auto due =
        start + std::chrono::microseconds(static_cast<int64_t>(1e6 * static_cast<double>(arrived) / rate_per_second));
    if (due > Clock::now()) {
      state_->next_due = due;
      return std::nullopt;
    }
    ++arrived;
    return make(due);
  };
  return state_->Drive([&] { return Clock::now() >= end; }, progress);
}

}  // namespace dynamo::bench
