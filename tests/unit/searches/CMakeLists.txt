# The tests of the core that search whole state spaces. They are the only tests that are optimised like the programs.
dynamo_test(searches_test USES dynamo_core dynamo_allocator rapidcheck_gtest rapidcheck LABELS searches)
