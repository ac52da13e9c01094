#include "common/s3/xml_document.h"

namespace dynamo {

XmlDocument::XmlDocument(std::string_view xml) {
  // After an error, pugixml keeps the elements that it has read.
  if (!document_.load_buffer(xml.data(), xml.size(), pugi::parse_default | pugi::parse_ws_pcdata)) document_.reset();
}

std::vector<std::string> XmlDocument::Texts(const char* path) const {
  // Unlike xml_node::text, it joins the parts of a text with CDATA.
  const pugi::xpath_query text(".");
  pugi::xpath_node_set elements = document_.select_nodes(path);
  elements.sort();
  std::vector<std::string> texts;
  for (const pugi::xpath_node& element : elements) texts.push_back(text.evaluate_string(element));
  return texts;
}

std::string XmlDocument::Text(const char* path) const { return pugi::xpath_query(path).evaluate_string(document_); }

}  // namespace dynamo
