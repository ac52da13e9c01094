// Reads single elements of the XML documents that AWS answers with.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dynamo {

// The texts of all elements of this name, which have no attributes and no elements inside.
std::vector<std::string> XmlTexts(std::string_view xml, std::string_view name);
// The first of them; empty if there is none.
std::string XmlText(std::string_view xml, std::string_view name);

}  // namespace dynamo
