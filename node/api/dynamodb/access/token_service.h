// The two operations of AWS's Security Token Service (STS) that the store has. STS takes a form, and answers with XML.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "node/api/dynamodb/request.h"

namespace dynamo::dynamodb {

class StsForm {
 public:
  // A form that is far larger than any of an SDK has no fields.
  explicit StsForm(std::string_view body);

  // Empty: the form lacks it.
  std::string operator[](std::string_view name) const;
  // Whether the name of a field with a value begins so.
  bool HasValueWithPrefix(std::string_view prefix) const;
  // Such a request has no signature.
  bool AsksForLogin() const { return (*this)["Action"] == "AssumeRoleWithWebIdentity"; }

 private:
  std::map<std::string, std::string, std::less<>> fields_;
};

// Exchanges the token of a service account for temporary credentials of a user, and audits the attempt.
Result<std::string> AssumeRoleWithWebIdentity(const ApiEnv& env, const StsForm& form, Requester requester,
                                              bool has_tls);
// For a request with a valid signature.
Result<std::string> GetCallerIdentity(const StsForm& form, const Caller& caller);

std::string ErrorXml(const Error& error);

}  // namespace dynamo::dynamodb
