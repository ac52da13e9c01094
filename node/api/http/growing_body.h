// A body type for Beast like string_body, which allocates the whole Content-Length in advance. This one
// allocates memory as bytes arrive, so that a client cannot waste memory with a large Content-Length.
#pragma once

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/beast/core/buffer_traits.hpp>
#include <boost/beast/core/buffers_range.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/optional/optional.hpp>
#include <cstdint>
#include <limits>
#include <string>

namespace dynamo {

struct GrowingBody {
  using value_type = std::string;

  static uint64_t size(const value_type& body) { return body.size(); }

  // Implements Beast's BodyReader.
  class reader {
   public:
    template <bool is_request, class Fields>
    reader(boost::beast::http::header<is_request, Fields>&, value_type& body) : body_(body) {}

    void init(const boost::optional<uint64_t>& length, boost::system::error_code& error) {
      error = {};
      if (length) announced_ = *length;
    }

    template <class Buffers>
    size_t put(const Buffers& buffers, boost::system::error_code& error) {
      error = {};
      const size_t more = boost::beast::buffer_bytes(buffers);
      Reserve(body_.size() + more);
      for (const auto buffer : boost::beast::buffers_range_ref(buffers)) {
        body_.append(static_cast<const char*>(buffer.data()), buffer.size());
      }
      return more;
    }

    void finish(boost::system::error_code& error) { error = {}; }

   private:
    // Doubles the capacity each time, up to the announced length.
    void Reserve(size_t size) {
      if (size <= body_.capacity()) return;
      std::string larger;  // A new string, since reserve() of an existing one may allocate more.
      larger.reserve(std::max<uint64_t>(size, std::min<uint64_t>(announced_, 2 * body_.capacity())));
      larger.append(body_);
      body_.swap(larger);
    }

    value_type& body_;
    uint64_t announced_ = std::numeric_limits<uint64_t>::max();
  };
};

}  // namespace dynamo
