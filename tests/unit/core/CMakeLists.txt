dynamo_test(core_test USES dynamo_core dynamo_allocator rapidcheck_gtest rapidcheck LABELS unit)
# These tests search whole state spaces, so they are optimised like the programs.
get_target_property(options core_test COMPILE_OPTIONS)
list(REMOVE_ITEM options -O0)
set_property(TARGET core_test PROPERTY COMPILE_OPTIONS ${options})
