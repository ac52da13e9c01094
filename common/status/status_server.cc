#include "common/status/status_server.h"

#include <fmt/format.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>
#include <deque>
#include <thread>
#include <utility>

#include "common/admin/metrics_text.h"
#include "common/base/net.h"

namespace dynamo {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
using asio::ip::tcp;
using Page = beast::http::response<beast::http::string_body>;

constexpr size_t kConnectionsMax = 32;  // A further one ends the oldest.
constexpr uint32_t kHeadBytesMax = 16 << 10;
constexpr auto kExchangeTimeout = std::chrono::seconds(10);
constexpr auto kAcceptAgainAfter = std::chrono::milliseconds(100);

// One request and its response.
struct Exchange {
  explicit Exchange(tcp::socket socket) : stream(std::move(socket)) { request.header_limit(kHeadBytesMax); }

  beast::tcp_stream stream;
  beast::flat_buffer received{kHeadBytesMax};
  beast::http::request_parser<beast::http::empty_body> request;
  Page page;
};

Page PageOf(beast::http::status status, std::string text, const char* type = "text/plain") {
  Page page(status, 11, std::move(text));
  page.set(beast::http::field::content_type, type);
  page.keep_alive(false);
  page.prepare_payload();
  return page;
}

}  // namespace

// Used by `thread` only, once that runs.
struct StatusServer::State {
  Page PageAt(std::string_view path) const {
    using beast::http::status;
    if (path == "/metrics") return PageOf(status::ok, admin::MetricsText(*metrics), "text/plain; version=0.0.4");
    if (path != "/healthz" && path != "/readyz") return PageOf(status::not_found, "there is no such page\n");
    const std::string why = path == "/healthz" ? "" : why_not_ready();
    return why.empty() ? PageOf(status::ok, "ok\n") : PageOf(status::service_unavailable, why + '\n');
  }

  Page Answer(beast::http::verb method, std::string_view target) const {
    if (method != beast::http::verb::get && method != beast::http::verb::head) {
      Page refusal = PageOf(beast::http::status::method_not_allowed, "these pages can only be read\n");
      refusal.set(beast::http::field::allow, "GET, HEAD");
      return refusal;
    }
    Page page = PageAt(target.substr(0, target.find('?')));
    if (method == beast::http::verb::head) page.body().clear();
    return page;
  }

  void Serve(tcp::socket socket) {
    std::erase_if(exchanges, [](const std::weak_ptr<Exchange>& one) { return one.expired(); });
    if (exchanges.size() >= kConnectionsMax) {
      exchanges.front().lock()->stream.close();
      exchanges.pop_front();
    }
    const auto exchange = std::make_shared<Exchange>(std::move(socket));
    exchanges.push_back(exchange);
    exchange->stream.expires_after(kExchangeTimeout);
    beast::http::async_read_header(
        exchange->stream, exchange->received, exchange->request, [this, exchange](beast::error_code error, size_t) {
          if (error) return;
          exchange->page = Answer(exchange->request.get().method(), exchange->request.get().target());
          beast::http::async_write(exchange->stream, exchange->page, [exchange](beast::error_code, size_t) {});
        });
  }

  void Accept() {
    acceptor.async_accept([this](beast::error_code error, tcp::socket socket) {
      if (!error) Serve(std::move(socket));
      // An error, such as a lack of descriptors, would otherwise repeat at once.
      pause.expires_after(error ? kAcceptAgainAfter : std::chrono::milliseconds(0));
      pause.async_wait([this](beast::error_code) { Accept(); });
    });
  }

  const Metrics* metrics = nullptr;
  WhyNotReady why_not_ready;
  int port = 0;
  asio::io_context io{1};
  tcp::acceptor acceptor{io};
  asio::steady_timer pause{io};
  std::deque<std::weak_ptr<Exchange>> exchanges;  // The oldest first.
  std::thread thread;
};

Result<std::unique_ptr<StatusServer>> StatusServer::Start(const std::string& asked, int port, const Metrics* metrics,
                                                          WhyNotReady why_not_ready) {
  const std::string address = AddressToListenAt(asked);
  auto state = std::make_unique<State>();
  state->metrics = metrics;
  state->why_not_ready = std::move(why_not_ready);
  try {
    const tcp::endpoint endpoint =
        *tcp::resolver(state->io).resolve(address, std::to_string(port), tcp::resolver::passive).begin();
    tcp::acceptor& acceptor = state->acceptor;
    acceptor.open(endpoint.protocol());
    acceptor.set_option(asio::socket_base::reuse_address(true));
    if (endpoint.address().is_v6()) acceptor.set_option(asio::ip::v6_only(false));
    acceptor.bind(endpoint);
    acceptor.listen();
    state->port = acceptor.local_endpoint().port();
  } catch (const boost::system::system_error& error) {
    return Fail(Errc::kUnavailable, fmt::format("cannot listen on {}:{}: {}", address, port, error.code().message()));
  }
  state->Accept();
  state->thread = std::thread([io = &state->io] { io->run(); });
  return std::unique_ptr<StatusServer>(new StatusServer(std::move(state)));
}

StatusServer::StatusServer(std::unique_ptr<State> state) : state_(std::move(state)) {}

StatusServer::~StatusServer() {
  state_->io.stop();
  state_->thread.join();
}

int StatusServer::port() const { return state_->port; }

}  // namespace dynamo
