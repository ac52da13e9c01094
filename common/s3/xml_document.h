// The XML documents that AWS answers with.
#pragma once

#include <pugixml.hpp>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo {

// A document that is malformed or cut off has no elements. Texts keep their white space.
class XmlDocument {
 public:
  explicit XmlDocument(std::string_view xml);

  // The texts of all elements that the XPath selects.
  std::vector<std::string> Texts(const char* path) const;
  // The first of them; empty if there is none.
  std::string Text(const char* path) const;

 private:
  pugi::xml_document document_;
};

}  // namespace dynamo
