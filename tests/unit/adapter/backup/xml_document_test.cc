#include "common/s3/xml_document.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace dynamo {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(XmlDocument, DecodesEntitiesOnce) {
  const XmlDocument document(
      "<a><Key>x&amp;lt;</Key><Keys>-</Keys><Key/><Key>&lt;&#39;&gt; &quot;&#x20AC;&#13;</Key></a>");
  EXPECT_THAT(document.Texts("//Key"), ElementsAre("x&lt;", "", "<'> \"€\r"));
  EXPECT_EQ(document.Text("//Key"), "x&lt;");
  EXPECT_EQ(document.Text("//Code"), "");
}

TEST(XmlDocument, JoinsCdataWithTheTextAroundIt) {
  const XmlDocument document("<a><Key>a<![CDATA[<Key>&lt;]]> <![CDATA[b]]></Key><!-- <Key>c</Key> --></a>");
  EXPECT_THAT(document.Texts("//Key"), ElementsAre("a<Key>&lt; b"));
  EXPECT_EQ(document.Text("//Key"), "a<Key>&lt; b");
}

TEST(XmlDocument, KeepsTheWhiteSpaceOfKeys) {
  const XmlDocument document(R"(<?xml version="1.0" encoding="UTF-8"?>
    <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
      <Contents><Key> a </Key></Contents>
      <Contents><Key>  </Key></Contents>
    </ListBucketResult>)");
  EXPECT_THAT(document.Texts("/*/Contents/Key"), ElementsAre(" a ", "  "));
}

TEST(XmlDocument, HasNoElementsIfItIsMalformed) {
  for (const char* xml : {"", "Bad Gateway", "<a><Key>x</Key>", "<a><Key>x</Key></b>"}) {
    EXPECT_THAT(XmlDocument(xml).Texts("//Key"), IsEmpty()) << xml;
  }
}

}  // namespace
}  // namespace dynamo
