#include "node/env/handler/entity_tag.h"

#include "common/base/hash.h"
#include "node/env/handler/request_handler.h"

namespace dynamo {

std::string EntityTagOf(const Object& object) {
  std::string tags;
  for (const Sibling& sibling : object.siblings) tags += EntityTagOf(sibling);
  return object.siblings.size() == 1 ? tags : ToHex(HashOf(tags));
}

}  // namespace dynamo
