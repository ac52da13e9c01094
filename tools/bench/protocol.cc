#include "tools/bench/protocol.h"

#include <fmt/format.h>

#include <charconv>
#include <chrono>
#include <thread>
#include <utility>

#include "common/base/bytes.h"
#include "common/base/text.h"
#include "node/core/redis/key_name.h"
#include "node/core/ring/token_map.h"

namespace dynamo::bench {
namespace {

Status WithoutValue(const Result<std::string>& response) { return response ? Status{} : Fail(response.error()); }

class Riak : public Protocol {
 public:
  Riak(std::string bucket_type, std::string bucket, User user)
      : type_(std::move(bucket_type)), bucket_(std::move(bucket)), user_(std::move(user)) {}

  Status AskForTls(const Ask& ask) override { return WithoutValue(Succeed(ask, Frame(kStartTls, {}))); }
  Status Greet(const Ask& ask) override {
    if (user_.name.empty()) return {};
    std::string body;
    Field(&body, 1, user_.name);
    Field(&body, 2, user_.password);
    return WithoutValue(Succeed(ask, Frame(kAuthRequest, body)));
  }
  std::string Get(std::string_view key) const override {
    std::string body;
    Field(&body, 1, bucket_);
    Field(&body, 2, key);
    Field(&body, 13, type_);
    return Frame(kGetRequest, body);
  }
  std::string Put(std::string_view key, std::string_view value) const override {
    std::string content, body;
    Field(&content, 1, value);
    Field(&body, 1, bucket_);
    Field(&body, 2, key);
    Field(&body, 4, content);
    Field(&body, 16, type_);
    return Frame(kPutRequest, body);
  }
  size_t ResponseSize(std::string_view in, bool /*read*/) const override {
    if (in.size() < kLengthBytes) return 0;
    const size_t size = kLengthBytes + ByteReader(in).U32();
    return in.size() < size ? 0 : size;
  }
  std::optional<std::string> ErrorIn(std::string_view response) const override {
    if (response[kLengthBytes] != kErrorResponse) return std::nullopt;
    ByteReader fields(response.substr(kLengthBytes + 1));
    fields.U8();  // The message is the first field.
    return std::string(fields.String());
  }
  bool IsMiss(std::string_view response) const override { return response.size() == kLengthBytes + 1; }
  std::string Locate(std::string_view key) const override {
    std::string body;
    Field(&body, 1, bucket_);
    Field(&body, 2, key);
    Field(&body, 3, type_);
    return Frame(kPreferenceListRequest, body);
  }
  std::optional<uint32_t> PartitionOf(std::string_view /*key*/, std::string_view response,
                                      uint32_t /*partitions*/) const override {
    constexpr uint8_t kEntryTag = 0x0a, kPartitionTag = 0x08;
    ByteReader list(response.substr(kLengthBytes + 1));
    if (list.U8() != kEntryTag) return std::nullopt;
    ByteReader first(list.String());
    if (first.U8() != kPartitionTag) return std::nullopt;
    return static_cast<uint32_t>(first.Varint());
  }

 private:
  static constexpr size_t kLengthBytes = 4;
  static constexpr char kErrorResponse = 0;
  static constexpr uint8_t kGetRequest = 9, kPutRequest = 11, kPreferenceListRequest = 33, kAuthRequest = 253,
                           kStartTls = 255;

  // Appends a length-delimited Protocol Buffers field.
  static void Field(std::string* out, uint32_t number, std::string_view value) {
    ByteWriter writer(out);
    writer.Varint(number << 3 | 2);
    writer.String(value);
  }
  static std::string Frame(uint8_t code, std::string_view body) {
    std::string out;
    ByteWriter writer(&out);
    writer.U32(static_cast<uint32_t>(1 + body.size()));
    writer.U8(code);
    writer.Raw(body);
    return out;
  }

  std::string type_, bucket_;
  User user_;
};

// Understands the responses of a node, not all that HTTP allows.
class Http : public Protocol {
 public:
  Http(std::string_view bucket_type, std::string_view bucket, const User& user)
      : path_(fmt::format("/types/{}/buckets/{}/keys/", PercentEncode(bucket_type), PercentEncode(bucket))) {
    if (user.name.empty()) return;
    header_ += fmt::format("Authorization: Basic {}\r\n", Base64Encode(user.name + ':' + user.password));
  }

  std::string Get(std::string_view key) const override {
    return fmt::format("GET {}{} HTTP/1.1\r\n{}\r\n", path_, key, header_);
  }
  std::string Put(std::string_view key, std::string_view value) const override {
    return fmt::format("PUT {}{} HTTP/1.1\r\n{}Content-Type: application/octet-stream\r\nContent-Length: {}\r\n\r\n{}",
                       path_, key, header_, value.size(), value);
  }
  size_t ResponseSize(std::string_view in, bool /*read*/) const override {
    constexpr std::string_view kLength = "\r\nContent-Length: ";
    const size_t end = in.find(kHeadEnd);
    if (end == std::string_view::npos) return 0;
    size_t length = 0;
    if (const size_t field = in.substr(0, end).find(kLength); field != std::string_view::npos) {
      std::from_chars(in.data() + field + kLength.size(), in.data() + end, length);
    }
    const size_t size = end + kHeadEnd.size() + length;
    return in.size() < size ? 0 : size;
  }
  // As over the other protocols, siblings and a key without a value are answers.
  std::optional<std::string> ErrorIn(std::string_view response) const override {
    const std::string_view status = response.substr(response.find(' ') + 1, 3);
    if (status.starts_with('2') || status == "300") return std::nullopt;
    const std::string_view body = Trimmed(response.substr(response.find(kHeadEnd)));
    if (status == "404" && body == "not found") return std::nullopt;
    return fmt::format("{} {}", status, body);
  }
  bool IsMiss(std::string_view response) const override { return response.starts_with("HTTP/1.1 404"); }
  bool IsLast(std::string_view response) const override {
    // Both the name and its lower-case form end so.
    return response.substr(0, response.find(kHeadEnd)).find("onnection: close") != std::string_view::npos;
  }
  std::string Locate(std::string_view key) const override { return Get(fmt::format("{}/preflist", key)); }
  std::optional<uint32_t> PartitionOf(std::string_view /*key*/, std::string_view response,
                                      uint32_t /*partitions*/) const override {
    constexpr std::string_view kField = R"("partition":)";
    const size_t field = response.find(kField);
    if (field == std::string_view::npos) return std::nullopt;
    const std::string_view rest = response.substr(field + kField.size());
    return IntegerIn<uint32_t>(rest.substr(0, rest.find_first_of(",}")));
  }

 private:
  static constexpr std::string_view kHeadEnd = "\r\n\r\n";

  std::string path_, header_ = "Host: dynamo\r\n";
};

class Redis : public Protocol {
 public:
  Redis(bool waits, User user, uint32_t database) : waits_(waits), user_(std::move(user)), database_(database) {}

  Status Greet(const Ask& ask) override {
    Status ready;
    if (!user_.name.empty()) ready = WithoutValue(Succeed(ask, Command({"AUTH", user_.name, user_.password})));
    if (ready && database_ != 0) ready = WithoutValue(Succeed(ask, Command({"SELECT", std::to_string(database_)})));
    return ready;
  }
  std::string Get(std::string_view key) const override { return Command({"GET", key}); }
  std::string Put(std::string_view key, std::string_view value) const override {
    const std::string set = Command({"SET", key, value});
    return waits_ ? set + Command({"WAIT", "1", "0"}) : set;
  }
  size_t ResponseSize(std::string_view in, bool read) const override {
    const size_t first = ReplySize(in);
    if (read || !waits_ || first == 0) return first;
    const size_t second = ReplySize(in.substr(first));
    return second == 0 ? 0 : first + second;
  }
  std::optional<std::string> ErrorIn(std::string_view response) const override {
    if (response.front() != '-') return std::nullopt;
    return std::string(response.substr(1, response.find('\r') - 1));
  }
  bool IsMiss(std::string_view response) const override { return response == "$-1\r\n"; }
  // The key's slot decides, whatever the seed is.
  std::optional<uint32_t> PartitionOf(std::string_view key, std::string_view /*response*/,
                                      uint32_t partitions) const override {
    return dynamo::PartitionOf(PositionOf(redis::ObjectOf(/*database=*/0, key), /*ring_seed=*/0), partitions);
  }

 private:
  static std::string Command(std::initializer_list<std::string_view> words) {
    std::string out = fmt::format("*{}\r\n", words.size());
    for (const std::string_view word : words) out += fmt::format("${}\r\n{}\r\n", word.size(), word);
    return out;
  }
  // Of an integer, a text or an error, which are lines, or of a string with its length before it.
  static size_t ReplySize(std::string_view in) {
    const size_t line = in.find("\r\n");
    if (line == std::string_view::npos) return 0;
    int64_t length = -1;
    if (in.front() == '$') std::from_chars(in.data() + 1, in.data() + line, length);
    const size_t size = line + 2 + (length < 0 ? 0 : static_cast<size_t>(length) + 2);
    return in.size() < size ? 0 : size;
  }

  bool waits_;
  User user_;
  uint32_t database_;
};

class Cassandra : public Protocol {
 public:
  Status Greet(const Ask& ask) override {
    std::string version;
    ByteWriter writer(&version);
    Short(writer, 1);
    for (const std::string_view word : {"CQL_VERSION", "3.0.0"}) {
      Short(writer, word.size());
      writer.Raw(word);
    }
    if (const auto ready = Succeed(ask, Frame(kStartup, version)); !ready) return Fail(ready.error());
    if (get_.empty()) {
      for (const std::string_view statement :
           {"CREATE KEYSPACE IF NOT EXISTS bench WITH replication = {'class': 'SimpleStrategy', 'replication_factor': "
            "3}",
            "CREATE TABLE IF NOT EXISTS bench.kv (key text PRIMARY KEY, value blob)"}) {
        std::string query = LongText(statement);
        ByteWriter rest(&query);
        Short(rest, kQuorum);
        rest.U8(0);
        if (const auto created = Succeed(ask, Frame(kQuery, query)); !created) return Fail(created.error());
      }
    }
    const Result<std::string> get = Prepare(ask, "SELECT value FROM bench.kv WHERE key = ?");
    if (!get) return Fail(get.error());
    const Result<std::string> put = Prepare(ask, "INSERT INTO bench.kv (key, value) VALUES (?, ?)");
    if (!put) return Fail(put.error());
    // All nodes give a statement the same id.
    get_ = *get;
    put_ = *put;
    return {};
  }
  std::string Get(std::string_view key) const override { return Execute(get_, {key}); }
  std::string Put(std::string_view key, std::string_view value) const override { return Execute(put_, {key, value}); }
  size_t ResponseSize(std::string_view in, bool /*read*/) const override {
    if (in.size() < kHeaderBytes) return 0;
    const size_t size = kHeaderBytes + ByteReader(in.substr(kHeaderBytes - 4)).U32();
    return in.size() < size ? 0 : size;
  }
  std::optional<std::string> ErrorIn(std::string_view response) const override {
    constexpr size_t kCodeAndLength = 6;
    if (response[4] != kError) return std::nullopt;
    return std::string(response.substr(kHeaderBytes + kCodeAndLength));
  }
  // The type of the only column, blob, and then the number of rows.
  bool IsMiss(std::string_view response) const override {
    return response.ends_with(std::string_view("\0\3\0\0\0\0", 6));
  }

 private:
  static constexpr size_t kHeaderBytes = 9;
  static constexpr char kError = 0;
  static constexpr uint8_t kVersion = 4, kStartup = 1, kQuery = 7, kPrepare = 9, kExecute = 10, kWithValues = 1;
  static constexpr size_t kQuorum = 4;
  static constexpr int kAttempts = 100;

  static void Short(ByteWriter& out, size_t value) {
    out.U8(static_cast<uint8_t>(value >> 8));
    out.U8(static_cast<uint8_t>(value));
  }
  static std::string LongText(std::string_view text) {
    std::string out;
    ByteWriter writer(&out);
    writer.U32(static_cast<uint32_t>(text.size()));
    writer.Raw(text);
    return out;
  }
  static std::string Frame(uint8_t opcode, std::string_view body) {
    std::string out;
    ByteWriter writer(&out);
    writer.U8(kVersion);
    writer.U8(0);      // Flags.
    Short(writer, 0);  // Stream.
    writer.U8(opcode);
    writer.U32(static_cast<uint32_t>(body.size()));
    writer.Raw(body);
    return out;
  }
  // Another node may learn of the table a little later.
  Result<std::string> Prepare(const Ask& ask, std::string_view statement) const {
    constexpr size_t kKindBytes = 4;
    for (int attempt = 1;; ++attempt) {
      const Result<std::string> prepared = Succeed(ask, Frame(kPrepare, LongText(statement)));
      if (prepared) {
        const std::string_view id = std::string_view(*prepared).substr(kHeaderBytes + kKindBytes);
        return std::string(id.substr(0, 2 + static_cast<uint8_t>(id[1])));
      }
      if (attempt == kAttempts) return Fail(prepared.error());
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }
  static std::string Execute(const std::string& statement, std::initializer_list<std::string_view> values) {
    std::string body = statement;
    ByteWriter writer(&body);
    Short(writer, kQuorum);
    writer.U8(kWithValues);
    Short(writer, values.size());
    for (const std::string_view value : values) writer.Raw(LongText(value));
    return Frame(kExecute, body);
  }

  std::string get_, put_;  // Ids of the prepared statements, with their lengths.
};

}  // namespace

Status Protocol::AskForTls(const Ask& /*ask*/) { return {}; }
Status Protocol::Greet(const Ask& /*ask*/) { return {}; }
bool Protocol::IsLast(std::string_view /*response*/) const { return false; }
std::string Protocol::Locate(std::string_view /*key*/) const { return {}; }
std::optional<uint32_t> Protocol::PartitionOf(std::string_view /*key*/, std::string_view /*response*/,
                                              uint32_t /*partitions*/) const {
  return std::nullopt;
}

Result<std::string> Protocol::Succeed(const Ask& ask, const std::string& request) const {
  Result<std::string> response = ask(request);
  if (!response) return response;
  if (auto error = ErrorIn(*response)) return Fail(Errc::kUnavailable, std::move(*error));
  return response;
}

std::unique_ptr<Protocol> RiakProtocol(std::string bucket_type, std::string bucket, User user) {
  return std::make_unique<Riak>(std::move(bucket_type), std::move(bucket), std::move(user));
}
std::unique_ptr<Protocol> HttpProtocol(std::string_view bucket_type, std::string_view bucket, const User& user) {
  return std::make_unique<Http>(bucket_type, bucket, user);
}
std::unique_ptr<Protocol> RedisProtocol(bool waits, User user, uint32_t database) {
  return std::make_unique<Redis>(waits, std::move(user), database);
}
std::unique_ptr<Protocol> CassandraProtocol() { return std::make_unique<Cassandra>(); }

}  // namespace dynamo::bench
