// The extent of a test run.
#pragma once

#include <cstdlib>
#include <string>

namespace dynamo {

// How much a test does (tests/run): kQuick in the layer `smoke`, kSmoke under sanitizers or without optimization, kLong
// as a soak.
enum class TestForm { kQuick, kSmoke, kNormal, kLong };

// The form called `name`: quick, smoke, normal or long; any other name is kNormal.
inline TestForm TestFormOf(const std::string& name) {
  if (name == "quick") return TestForm::kQuick;
  if (name == "smoke") return TestForm::kSmoke;
  return name == "long" ? TestForm::kLong : TestForm::kNormal;
}

// The form in the environment variable DYNAMO_TEST_FORM; kNormal without it.
inline TestForm FormOfThisRun() {
  const char* const name = std::getenv("DYNAMO_TEST_FORM");
  return TestFormOf(name == nullptr ? "normal" : name);
}

// Tests with many similar cases run every n-th of them. With sanitizers a few suffice, because any case shows the
// errors that these detect.
inline int CaseStride() { return FormOfThisRun() == TestForm::kSmoke ? 20 : 1; }

}  // namespace dynamo
