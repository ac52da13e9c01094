// A client of the DynamoDB API, for a node or for any other server.
#pragma once

#include <boost/json/value.hpp>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "common/aws/aws_signature.h"
#include "common/s3/aws_credentials.h"
#include "tools/dynamoctl/retries.h"
#include "tools/dynamoctl/settings.h"

namespace dynamo::ctl {

// These read JSON of unknown shape. What is absent or of another type is null, or empty.
const boost::json::value& MemberOf(const boost::json::value& object, std::string_view name);
const boost::json::array& ArrayIn(const boost::json::value& object, std::string_view name);
std::string StringIn(const boost::json::value& object, std::string_view name);
// Deep enough for any item. kCorrupt: it is no JSON object.
Result<boost::json::value> ParseDocument(std::string_view text);

struct TableAddress {
  Url server;
  admin::Credentials tls;
  AwsKeys keys;
  std::string region, table;
  std::string_view key_options = "--source-user and --source-password-file";  // For messages.
  std::string_view api = "DynamoDB_20120810";
  std::shared_ptr<AwsCredentials> role = {};  // Gives temporary keys in place of `keys`. nullptr: there is none.
};

bool IsTableUrl(std::string_view source);
// dynamodb://HOST[:PORT]/TABLE has TLS without a port, as AWS needs it. dynamodbs:// always has.
Result<TableAddress> AddressOfSource(const admin::Endpoint& source);
// The same, but the URL may lack the table.
Result<TableAddress> AddressOfServer(const admin::Endpoint& source);
// Where the streams of the table are read.
TableAddress AddressOfStreams(TableAddress table);

// The type of the server's exception, such as "ValidationException". Empty: the error is none of these.
std::string ExceptionOf(const Error& error);

// The keys are the user and password of `with`, or else those of AWS's variables, which may name a role.
Result<TableAddress> AddressOfTable(Url server, admin::Credentials with, std::string table);
// At the node that --http names, in its region. kInvalidArgument: another server, or a node of another cluster, has
// that port.
Result<TableAddress> AddressInStore(const Settings& settings, uint16_t port, std::string table, Retries* retries);

class TableClient {
 public:
  // Both outlive it.
  TableClient(const TableAddress* address, Retries* retries,
              std::chrono::milliseconds silence = admin::HttpClient::kSilenceMax)
      : address_(address), retries_(retries), http_({address->server.text(), address->tls}, silence) {}

  const std::string& table() const { return address_->table; }
  // kCorrupt: the request is invalid. kNotFound: there is no such table. kUnsupported: the server refuses the keys or
  // the operation. All others are transient. `if_long`: is locked before a long answer is parsed, which takes many
  // times its size.
  Result<boost::json::value> SendOnce(std::string_view operation, const boost::json::object& request,
                                      std::unique_lock<std::mutex>* if_long = nullptr);
  // The same for a request that is serialized.
  Result<boost::json::value> SendTextOnce(std::string_view operation, const std::string& request,
                                          std::unique_lock<std::mutex>* if_long = nullptr);
  // SendOnce with retries.
  Result<boost::json::value> CallAsGiven(std::string_view operation, const boost::json::object& request);
  // The same with the member TableName.
  Result<boost::json::value> Call(std::string_view operation, boost::json::object request = {});

 private:
  Result<boost::json::value> SendSigned(std::string_view operation, const std::string& request, const AwsKeys& keys,
                                        std::unique_lock<std::mutex>* if_long);

  const TableAddress* address_;
  Retries* retries_;
  admin::HttpClient http_;
};

inline constexpr size_t kScanSegments = 8;

struct ScannedPage {
  boost::json::array items;
  boost::json::value last_key;  // Null: the segment has ended.
};
// A consistent read. `after`: null at the start. `rate`: the items per second of all segments; 0: no limit.
Result<ScannedPage> ScanSegment(TableClient* client, size_t segment, const boost::json::value& after, double rate);

// Scans several segments at once by consistent reads, and passes each item to `take` in the calling thread.
// `rate`: items per second; 0: no limit.
Status ScanTable(const TableAddress& address, Retries* retries, double rate,
                 const std::function<Status(boost::json::value)>& take);

// Spreads work over time. Thread-safe.
class Pace {
 public:
  // 0: no limit.
  explicit Pace(double per_second) : per_second_(per_second) {}

  double per_second() const { return per_second_; }
  void AwaitTurns(size_t count = 1);

 private:
  const double per_second_;
  std::mutex mutex_;
  std::chrono::steady_clock::time_point next_ = std::chrono::steady_clock::now();
};

}  // namespace dynamo::ctl
