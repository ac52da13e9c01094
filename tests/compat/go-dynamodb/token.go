package main

import (
	"context"
	"reflect"
	"strconv"
	"time"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

// Writes and reads an item until it fails, with nothing but the environment for a configuration.
func useToken(ctx context.Context) {
	settings, err := config.LoadDefaultConfig(ctx)
	report("settings", err == nil, err)
	client, table, id := dynamodb.NewFromConfig(settings), new("orders"), &types.AttributeValueMemberS{Value: "go"}
	for number := 0; ; number++ {
		written := item{"id": id, "number": &types.AttributeValueMemberN{Value: strconv.Itoa(number)}}
		if _, err := client.PutItem(ctx, &dynamodb.PutItemInput{TableName: table, Item: written}); err != nil {
			report("write", false, err)
		}
		read, err := client.GetItem(ctx, &dynamodb.GetItemInput{TableName: table, Key: item{"id": id}, ConsistentRead: new(true)})
		report("item", err == nil && reflect.DeepEqual(read.Item, written), err)
		time.Sleep(50 * time.Millisecond)
	}
}
