#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "node/core/redis/lua/script.h"

namespace dynamo::redis {
namespace {

std::string LuaShown(ReplyView reply) {
  switch (reply.kind) {
    case ReplyKind::kNull:
    case ReplyKind::kNullArray: return "nil";
    case ReplyKind::kInteger: return std::to_string(reply.number);
    case ReplyKind::kBoolean: return reply.number != 0 ? "true" : "false";
    case ReplyKind::kStatus: return "+" + std::string(reply.text);
    case ReplyKind::kError: return "-" + std::string(reply.text);
    case ReplyKind::kDouble: return "," + std::string(reply.text);
    case ReplyKind::kBigNumber: return "(" + std::string(reply.text);
    case ReplyKind::kVerbatim: return "=" + std::string(reply.text);
    case ReplyKind::kBulk: return std::string(reply.text);
    default: break;
  }
  std::string text = reply.kind == ReplyKind::kMap ? "map[" : reply.kind == ReplyKind::kSet ? "set[" : "[";
  while (reply.number > 0) {
    text += LuaShown(reply.TakeItem());
    if (reply.number > 0) text += ' ';
  }
  return text + "]";
}

class RedisLua : public testing::Test {
 protected:
  using Examples = std::initializer_list<std::pair<const char*, const char*>>;

  Reply Command(std::vector<Bytes> words, bool read_only) {
    for (const Bytes& word : words) command_bytes_ += word.size();
    if (words[0] == "echo") return Reply::Bulk(words[1]);
    if (words[0] == "fail") return Reply::Error("WRONGTYPE no");
    if (words[0] == "map") return Reply::Map().AddBulk("f").Add(Reply::Double("1.5"));
    if (words[0] == "read-only") return Reply::Flag(read_only);
    if (words[0] == "costly") work_ += kScriptWorkMax;
    return Reply::Ok();
  }

  std::string Eval(const std::string& text, const Bytes& argument = "a") {
    const std::vector<Bytes> keys = {"k"}, arguments = {argument};
    const auto command = [&](std::vector<Bytes> words, int, bool read_only) {
      return Command(std::move(words), read_only);
    };
    ScriptCall call{text, keys, arguments, 2, command, &work_};
    call.compiled = &compiled_;
    return LuaShown(RunScript(call).view());
  }

  CompiledScripts compiled_{1u << 20};

  void ExpectResults(Examples examples) {
    for (const auto& [text, result] : examples) EXPECT_EQ(Eval(text), result) << text;
  }

  void ExpectError(const std::string& text, const char* part) {
    const std::string reply = Eval(text).substr(0, 300);
    EXPECT_TRUE(reply.starts_with("-ERR ") && reply.find(part) != std::string::npos)
        << text.substr(0, 300) << ": " << reply;
  }

  uint64_t work_ = 0, command_bytes_ = 0;
};

TEST_F(RedisLua, GarbageEndsNoScriptThatHoldsTwoMegabytes) {
  ExpectResults({
      {"local s = ('x'):rep(1000000) for i = 1, 20 do s = s .. i % 10 end return #s", "1000020"},
      {"local t, s = {}, '' for i = 1, 18000 do t[i] = {i} end for i = 1, 300 do s = s .. ('x'):rep(200) end return #s",
       "60000"},
  });
}

TEST_F(RedisLua, ReturnsEveryKindOfResult) {
  ExpectResults({
      {"", "nil"},
      {"return {KEYS[1], ARGV[1], 3.9, {true, false}, nil, 4}", "[k a 3 [1 nil]]"},
      {"return {redis.status_reply('FINE'), redis.error_reply('MY fault')}", "[+FINE -MY fault]"},
      {"return redis.error_reply('oops')", "-ERR oops"},
      {"return {{map={a=1}}, {set={b=true}}, {double=0.1}}", "[map[a 1] set[b] ,0.1]"},
      {"return {{big_number='123456789012345678901'}, {verbatim_string={format='md', string='a'}}}",
       "[(123456789012345678901 =md :a]"},
      {"redis.setresp(3) return {true, false}", "[true false]"},
      {"error({err='MY fault'})", "-MY fault"},
      {"error({1})", "-ERR the script has failed"},
      {"error('x')", "-ERR user_script:1: x"},
      {"return {redis.replicate_commands(), redis.REDIS_VERSION}", "[1 7.2.0]"},
  });
}

TEST_F(RedisLua, RunsCommands) {
  ExpectResults({
      {"return redis.call('echo', 1766743761123456)", "1766743761123456"},
      {"return redis.call('echo', 0.1 + 0.2)", "0.30000000000000004"},
      {"redis.call('fail') return 1", "-WRONGTYPE no"},
      {"return redis.pcall('fail').err", "WRONGTYPE no"},
      {"return {pcall(redis.call, 'fail')}", "[nil WRONGTYPE no]"},
      {"return {type(redis.pcall('echo', {}).err), type(redis.pcall().err)}", "[string string]"},
      {"return redis.call('map')", "[f 1.5]"},
      {"redis.setresp(3) return redis.call('map').map.f.double * 2", "3"},
      {"return redis.call('read-only')", "0"},
      {"#!lua flags=allow-oom,no-writes\nreturn redis.call('read-only')", "1"},
      {"#!lua\nerror('x')", "-ERR user_script:2: x"},
  });
}

TEST_F(RedisLua, CompilesOnlyText) {
  EXPECT_FALSE(CheckScript("while true do end"));
  for (const char* text : {"no Lua", "\x1bLuaQ", "#!lua", "#!js\n", "#!lua flags=x\n", "#!lua name=x\n"}) {
    EXPECT_TRUE(CheckScript(text)) << text;
  }
  ExpectError("\x1bLuaQ", "bytecode");
  ExpectError("return " + std::string(100'000, '('), "syntax levels");
  std::string chain = "local a return a";
  for (int i = 0; i < 100'000; ++i) chain += " or a";
  ExpectError(chain, "too long");
}

TEST_F(RedisLua, HasOnlyWhatIsAllowed) {
  for (const std::string name : {"io", "os", "require", "dofile", "load", "loadstring", "debug", "coroutine",
                                 "newproxy", "getfenv", "setfenv", "collectgarbage", "print"}) {
    ExpectError("return " + name, "nonexistent global");
  }
  ExpectResults(
      {{"x = 1 return {x, type(string.dump), type(('').dump)}", "[1 nil nil]"}, {"return rawget(_G, 'x')", "nil"}});
  EXPECT_EQ(Eval("return math.random(1e9)"), Eval("return math.random(1e9)"));
  EXPECT_NE(Eval("return math.random(1e9)"), Eval("math.randomseed(1) return math.random(1e9)"));
}

TEST_F(RedisLua, NothingCatchesTheEndOfTheWork) {
  for (const char* text : {
           "while true do pcall(function() while true do end end) end",
           "local function f() while true do end end return xpcall(f, f)",
           "redis.pcall('costly') return 1",
       }) {
    ExpectError(text, "too long");
  }
  ExpectError("return pcall(function() local s = 'x' while true do s = s .. s end end)", "8 MiB");
  ExpectError("return ('x'):rep(2^40)", "8 MiB");
}

// Each loop has few instructions.
TEST_F(RedisLua, CountsTheWorkWithinAnInstruction) {
  const std::string texts = "local s = ('0'):rep(2^19) local z = s .. '1' local t = {} for i = 1, 3e4 do t[i] = i end ";
  for (const char* body : {"local x = s .. '1'",
                           "local x = s < z",
                           "local x = s + 0",
                           "for j = z, 0 do end",
                           "tonumber(s)",
                           "ipairs(t)(t, z)",
                           "s:upper()",
                           "s:sub(2)",
                           "s:rep(1)",
                           "('%s'):format(s)",
                           "s:find('1', 1, true)",
                           "s:find('0*1')",
                           "s:gsub('1', '')",
                           "table.concat(t)",
                           "table.sort(t)",
                           "table.insert(t, 1, 0)",
                           "table.remove(t, 1)",
                           "table.maxn(t)",
                           "unpack(t, 1, 7000)",
                           "redis.sha1hex(s)",
                           "cjson.encode(s)",
                           "cjson.decode(s)",
                           "cmsgpack.pack(t)",
                           "struct.pack('s', s)",
                           "bit.tobit(s)"}) {
    ExpectError(texts + "for i = 1, 5000 do " + body + " end", "too long");
  }
  for (const char* text : {
           "table.insert({}, -2^31, 1)",
           "return ('a'):rep(40):find(('a*'):rep(40) .. 'b')",
           "local t = {} for i = 1, 1e5 do t[i] = 1 end for i = 1, 1e5 do t[i] = nil end for i = 1, 1e4 do next(t) end",
           // Lua hashes every fourth byte of these strings, and the sum of the halves of these numbers.
           "local t, s = {}, ('x'):rep(96) for i = 0, 2e4 do t[i] = s .. string.char(i % 256, i / 256, 0, 0) end",
           "local t = {} for i = 1, 2e4 do t[2^52 + i * 2^32 + (2^20 - i)] = 1 end",
           "local t = {} for i = 1, 60 do t = {t, t} end return t",
           "local t, s = {}, ('x'):rep(2^20) for i = 1, 1000 do t[i] = s end return t",
       }) {
    ExpectError(text, "too long");
  }
}

TEST_F(RedisLua, ChargesForTheDigitsOfEnormousNumbers) {
  ExpectError("for i = 1, 15000 do string.format('%.99f', 1e308) end", "too long");
}

TEST_F(RedisLua, ChargesForRebuiltTablesAndChainsOfNumbers) {
  const std::string chain = "local t = {} for i = 1, 1500 do t[2^52 + i * 2^32 + 2^31 - i] = 1 end ";
  for (const char* rest : {"for i = 1, 20 do unpack(t, 1, 7000) end", "table.insert(t, -1e5, 1)",
                           "for i = 0, 17 do t[2^i] = 1 end table.foreachi(t, function() end)"}) {
    ExpectError(chain + rest, "too long");
  }
  ExpectError(
      "local t = {} for i = 1, 2^17 do t[i] = true end t.a = 1 "
      "for i = 1, 2000 do t[-i] = 1 t[-i] = nil end",
      "too long");
  // These meet only when the table grows to 32,768 nodes.
  const std::string full = "local t = {} for i = 1, 2^14 do t[2^52 + i * 32767] = 1 end ";
  EXPECT_EQ(Eval(full + "return 1"), "1");
  for (const char* store : {"t[-i] = 1", "rawset(t, -i, 1)", "table.insert(t, 1)"}) {
    ExpectError(full + "for i = 1, 9 do " + store + " end", "too long");
  }
  std::string constants = "return {";
  for (int64_t i = 1; i < 20'000; ++i) constants += std::to_string((int64_t{1} << 52) + i * 32767) + ",";
  EXPECT_TRUE(CheckScript(constants + "}"));
  EXPECT_EQ(Eval("local t = {} for i = 1, 5e4 do t[1.7e12 + i * 1000] = i end return t[1.7e12 + 2000]"), "2");
}

TEST_F(RedisLua, InsertsRemovesAndEnumeratesAsLuaDoes) {
  ExpectResults({
      {"local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) table.insert(t, 5, 4) return t", "[0 1 2 3 4]"},
      {"local t = {1} table.insert(t, 4, 9) return {t[1], t[4]}", "[1 9]"},
      {"local t = {1, 2, 3, 4} local a, b = table.remove(t), table.remove(t, 1) return {a, b, t}", "[4 1 [2 3]]"},
      {"return select('#', table.remove({})) + select('#', table.remove({1}, 2))", "0"},
      {"return table.foreachi({5, 6, 7}, function(i, v) if v == 6 then return i end end)", "2"},
  });
  ExpectError("table.insert({})", "wrong number of arguments");
  ExpectError("table.insert({}, nil, 1)", "number expected");
}

TEST_F(RedisLua, LimitsTheBytesOfCommands) {
  ExpectError("local s = ('x'):rep(2^20) while true do redis.call('set', s) end", "too long");
  EXPECT_GT(command_bytes_, 14u << 20);
  EXPECT_LE(command_bytes_, 16u << 20);
}

TEST_F(RedisLua, DoesNotChargeForLongStringsThatItOnlyHolds) {
  work_ = 10 * kScriptWorkMax;
  const std::string text =
      "local s, n = ARGV[1], 0 for i = 1, 5e4 do if s:byte(i) < 200 then n = n + 1 end end return n";
  EXPECT_EQ(Eval(text, Bytes(4u << 20, 'x')), "50000");
  EXPECT_GT(work_, 10 * kScriptWorkMax + 300'000);
}

TEST_F(RedisLua, LimitsDepthsAndRanges) {
  ExpectError("return unpack({1, 2, 3}, 0, 2147483647)", "too many results");
  ExpectError("return unpack({}, -2^31, 2^31)", "too many results");
  ExpectError("local t = {} t[1] = t t[2] = t return t", "nested too deeply");
  ExpectError("local t = {} t.map = {[t] = t} return t", "nested too deeply");
  ExpectError("return ('a'):rep(1e5):gfind(('a?'):rep(1e5))()", "too complex");
  ExpectError("local function f() return ('a'):gsub('a', f) end f()", "stack overflow");
  ExpectError("local t = {} t[1] = t return cjson.encode(t)", "nesting");
  ExpectError("return cjson.decode(('['):rep(1e5))", "nested");
  ExpectError("return cmsgpack.unpack(('\\145'):rep(1e5))", "nested");
  ExpectError("return cmsgpack.unpack('\\219\\255\\255\\255\\255')", "Missing bytes");
  ExpectError("return struct.unpack('bc0', '\\255')", "too short");
  ExpectResults({{"return bit.tohex(255, -2^31)", "000000FF"}, {"return (''):rep(2^31)", ""}});
}

TEST_F(RedisLua, MatchesPatterns) {
  ExpectResults({
      {"return {('key:12'):find('(%a+):()(%d-)$')}", "[1 6 key 5 12]"},
      {"return {('a.b'):find('.', 1, true)}", "[2 2]"},
      {"return ('f(a(b))c'):match('%b()')", "(a(b))"},
      {"return {('one two'):gsub('%f[%w](%w)', '<%1%0>')}", "[<oo>ne <tt>wo 2]"},
      {"return {('abc'):gsub('', '-')}", "[-a-b-c- 4]"},
      {"return {('abc'):gsub('[^b]', {a = 1}), ('abc'):gsub('.', string.upper, 2)}", "[1bc ABc 2]"},
      {"local t = {} for w in ('aa,bc,dd'):gmatch('(.)%1') do t[#t + 1] = w end return t", "[a d]"},
  });
  for (const std::string pattern : {"%", "[a", "[%", "(a", "a)", "%1", "%b", "%f"}) {
    ExpectError("return ('a'):match('" + pattern + "')", "user_script:1");
  }
}

TEST_F(RedisLua, HasTheLibrariesOfRedis) {
  ExpectResults({
      {R"(return cjson.encode({1.5, 'a/\n\1', {}, {b = cjson.null}}))", R"([1.5,"a\/\n\u0001",{},{"b":null}])"},
      {R"(return cjson.decode(' {"a": [1e1, "\\u00e9\\ud83d\\ude00", true]} ').a)", "[10 \xc3\xa9\xf0\x9f\x98\x80 1]"},
      {"return {cmsgpack.pack({1, -200, 'a'}):byte(1, -1)}", "[147 1 209 255 56 161 97]"},
      {"return {cmsgpack.unpack(cmsgpack.pack({2^40, -2^31, {true}}, 'b'))}", "[[1099511627776 -2147483648 [1]] b]"},
      {"return {struct.unpack('>hBc0s', struct.pack('>hBc0s', -2, 2, 'ab', 'c'))}", "[-2 ab c 8]"},
      {"return struct.size('!4bd')", "12"},
      {"return {bit.band(7, 14, 12), bit.lshift(1, 31), bit.arshift(-8, 1)}", "[4 -2147483648 -4]"},
      {"return redis.sha1hex('')", "da39a3ee5e6b4b0d3255bfef95601890afd80709"},
  });
  EXPECT_EQ(Sha1Hex("abcdbcdecdefdefgefghfghighijhijkijkljklmklmnlmnomnopnopq"),
            "84983e441c3bd26ebaae4aa1f95129e5e54670f1");
  EXPECT_EQ(Sha1Hex(std::string(1'000'000, 'a')), "34aa973cd4c4daa4f61eeb2bdbad27316534016f");
}

TEST_F(RedisLua, AKeptScriptHasTheSameResultsErrorsFlagsAndWork) {
  for (const char* text : {"local n = 1 return function() n = n + #ARGV[1] return n end and {KEYS[1], 1.5 or n}",
                           "\nreturn nothing.field", "#!lua flags=no-writes\nreturn redis.call('read-only')"}) {
    const size_t bytes = compiled_.bytes();
    const uint64_t start = work_;
    const std::string first = Eval(text);
    const uint64_t first_work = work_ - start;
    EXPECT_GT(compiled_.bytes(), bytes);
    EXPECT_EQ(Eval(text), first);
    EXPECT_EQ(work_ - start, 2 * first_work) << text;
  }
}

TEST_F(RedisLua, AKeptScriptIsNotCompiledAgain) {
  EXPECT_EQ(Eval("return 1"), Eval("return 0 + 1"));
  compiled_.Add("this is no Lua", *compiled_.Find("return 1"));
  EXPECT_EQ(Eval("this is no Lua"), Eval("return 1"));
}

TEST(CompiledScripts, DropThoseThatHaveNotRunForLongest) {
  CompiledScripts scripts(8000);
  for (int i = 0; i < 100; ++i) {
    scripts.Add(std::to_string(i), {Bytes(1000, 'c')});
    EXPECT_NE(scripts.Find("0"), nullptr);
    EXPECT_LE(scripts.bytes(), 8000u);
  }
  EXPECT_EQ(scripts.Find("1"), nullptr);
  EXPECT_NE(scripts.Find("99"), nullptr);
  scripts.Add("large", {Bytes(3000, 'c')});
  EXPECT_EQ(scripts.Find("large"), nullptr);
}

}  // namespace
}  // namespace dynamo::redis
