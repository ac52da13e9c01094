// Reads the options that requests of the Protocol Buffers API share. Not every message has all of them.
#pragma once

#include <string>
#include <utility>

#include "node/api/riak/riak_values.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

// A missing type means the default type; an empty one is an error.
inline std::string TypeOf(bool present, std::string type) { return present ? std::move(type) : "default"; }

template <class Message, class Options>
void SetCommonOptions(const Message& request, Options* options) {
  if constexpr (requires { request.has_timeout(); }) {
    options->timeout = TimeoutFromMilliseconds(request.timeout());
    if (request.has_sloppy_quorum()) options->sloppy_quorum = request.sloppy_quorum();
    if (request.has_n_val()) options->n_val = request.n_val();
  }
  if constexpr (requires { request.has_node_confirms(); }) {
    if (request.has_node_confirms()) options->node_confirms = QuorumFromWire(request.node_confirms());
  }
}

template <class Message>
ReadOptions ReadOptionsOf(const Message& request) {
  ReadOptions options;
  if (request.has_r()) options.r = QuorumFromWire(request.r());
  if (request.has_pr()) options.pr = QuorumFromWire(request.pr());
  if constexpr (requires { request.has_notfound_ok(); }) {
    if (request.has_basic_quorum()) options.basic_quorum = request.basic_quorum();
    if (request.has_notfound_ok()) options.notfound_ok = request.notfound_ok();
  }
  SetCommonOptions(request, &options);
  return options;
}

template <class Message>
WriteOptions WriteOptionsOf(const Message& request) {
  WriteOptions options;
  if (request.has_w()) options.w = QuorumFromWire(request.w());
  if (request.has_dw()) options.dw = QuorumFromWire(request.dw());
  if (request.has_pw()) options.pw = QuorumFromWire(request.pw());
  SetCommonOptions(request, &options);
  return options;
}

}  // namespace dynamo
