// The numbers of clients, and the arguments and stored records of the procedures of tables.
#include <cstddef>
#include <cstdint>

#include "common/base/check.h"
#include "node/core/table/item/number.h"
#include "node/core/table/procedures.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace dynamo;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const Result<Bytes> number = table::ParseNumber(input)) {
    DYNAMO_CHECK(table::ParseNumber(table::NumberText(*number)) == number);
    DYNAMO_CHECK(table::SubtractNumbers(*number, *number) == table::ParseNumber("0"));
  }
  // A stored value with its length, and then the arguments.
  ByteReader in(input);
  Sibling stored;
  stored.content.value = in.String();
  table::ProcedureContext context{table::Layout(8)};
  const std::vector<table::KeyName> names{context.layout.Fence(0), context.layout.CatalogHead()};
  const consistent::Objects objects{{names[0], {}}, {names[1], consistent::ObjectOfChange(1, stored)}};
  const consistent::Page page{{{"key", stored}}, {}};
  consistent::View view(&names, &objects, 2, 0, &page);
  static_cast<void>(RunProcedure(in.Raw(in.remaining()), &view, &context));
  return 0;
}
