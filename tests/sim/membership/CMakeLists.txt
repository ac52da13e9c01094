# Gossip and failure detection at 10, 100 and 1,000 members.
add_executable(membership_scale main.cc scale.cc)
target_link_libraries(membership_scale PRIVATE dynamo_sim_plain GTest::gmock CLI11::CLI11)
dynamo_program_test(sim_membership_scale sim NEEDS membership_scale COMMAND membership_scale)
