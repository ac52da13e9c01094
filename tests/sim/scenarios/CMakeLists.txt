# Over the service with planted bugs: a scenario passes without one, and fails with the one that it is for.
dynamo_test(scenarios_test USES dynamo_sim_planted LABELS scenarios SHARDS 16)
# In every build, because the scenarios are too many for one unit.
dynamo_folder_units(scenarios_test)
dynamo_precompile(scenarios_test tests/sim/scenarios/service_testing.h)
