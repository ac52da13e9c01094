// The SDK for Go: main ENDPOINT TABLE, or main token
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
)

type item = map[string]types.AttributeValue

func report(step string, holds bool, err error) {
	if !holds {
		fmt.Println(step, "FAIL", err)
		os.Exit(1)
	}
	fmt.Println(step, "ok")
}

func keys(context.Context) (aws.Credentials, error) {
	return aws.Credentials{AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY")}, nil
}

func main() {
	if os.Args[1] == "token" {
		useToken(context.Background())
	}
	ctx, table := context.Background(), &os.Args[2]
	client := dynamodb.New(dynamodb.Options{
		BaseEndpoint: &os.Args[1], Region: "us-east-1", Credentials: aws.CredentialsProviderFunc(keys), RetryMaxAttempts: 1})
	written := item{"id": &types.AttributeValueMemberS{Value: "é"}, "b": &types.AttributeValueMemberB{Value: []byte{0, 255}}}

	_, err := client.CreateTable(ctx, &dynamodb.CreateTableInput{
		TableName:            table,
		BillingMode:          types.BillingModePayPerRequest,
		KeySchema:            []types.KeySchemaElement{{AttributeName: new("id"), KeyType: types.KeyTypeHash}},
		AttributeDefinitions: []types.AttributeDefinition{{AttributeName: new("id"), AttributeType: "S"}},
	})
	report("table", err == nil, err)

	create := &dynamodb.PutItemInput{TableName: table, Item: written, ConditionExpression: new("attribute_not_exists(id)")}
	_, err = client.PutItem(ctx, create)
	report("item", err == nil, err)

	_, err = client.PutItem(ctx, create)
	_, refused := errors.AsType[*types.ConditionalCheckFailedException](err)
	report("condition", refused, err)

	page, err := client.Query(ctx, &dynamodb.QueryInput{
		TableName: table, KeyConditionExpression: new("id = :i"), ExpressionAttributeValues: item{":i": written["id"]}})
	report("query", err == nil && reflect.DeepEqual(page.Items, []item{written}), err)
}
