dynamo_test(table_test USES dynamo_table LABELS unit)
