// SPDX-License-Identifier: Apache-2.0

// Uses a cluster through the AWS SDK for Go or go-redis. sdk_test.sh describes the arguments.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	"github.com/redis/go-redis/v9"
)

const workers = 3

var ctx = context.Background()

// retry repeats a step that is safe to repeat until it succeeds.
func retry(step func() error) {
	deadline := time.Now().Add(time.Minute)
	for err := step(); err != nil; err = step() {
		if time.Now().After(deadline) {
			log.Fatal(err)
		}
		fmt.Fprintln(os.Stderr, "retried:", err)
		time.Sleep(100 * time.Millisecond)
	}
}

func expect(what string, got, want any) {
	if got != want {
		log.Fatalf("%s: %v instead of %v", what, got, want)
	}
}

// rounds runs the workers until the stop file exists, and returns how many rounds each has made.
func rounds(round func(worker string, n int)) map[string]int {
	made := map[string]int{}
	var mutex sync.Mutex
	var group sync.WaitGroup
	for w := range workers {
		group.Add(1)
		go func() {
			defer group.Done()
			worker, n := fmt.Sprint("go", w), 0
			for _, err := os.Stat(os.Args[3]); err != nil; _, err = os.Stat(os.Args[3]) {
				n++
				round(worker, n)
				fmt.Println(worker, n)
				time.Sleep(20 * time.Millisecond)
			}
			mutex.Lock()
			defer mutex.Unlock()
			made[worker] = n
		}()
	}
	group.Wait()
	return made
}

type item = map[string]types.AttributeValue

func text(s string) types.AttributeValue { return &types.AttributeValueMemberS{Value: s} }
func number(n int) types.AttributeValue {
	return &types.AttributeValueMemberN{Value: strconv.Itoa(n)}
}

func useDynamo() {
	table := aws.String("go-orders")
	db := dynamodb.New(dynamodb.Options{
		Region: "local", BaseEndpoint: aws.String("http://" + os.Args[2]),
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: "any", SecretAccessKey: "any"}, nil
		})})
	_, err := db.CreateTable(ctx, &dynamodb.CreateTableInput{
		TableName: table, BillingMode: types.BillingModePayPerRequest,
		AttributeDefinitions: []types.AttributeDefinition{
			{AttributeName: aws.String("p"), AttributeType: "S"},
			{AttributeName: aws.String("n"), AttributeType: "N"}},
		KeySchema: []types.KeySchemaElement{
			{AttributeName: aws.String("p"), KeyType: "HASH"},
			{AttributeName: aws.String("n"), KeyType: "RANGE"}}})
	expect("CreateTable", err, nil)
	expect("the waiter", dynamodb.NewTableExistsWaiter(db).Wait(ctx,
		&dynamodb.DescribeTableInput{TableName: table}, time.Minute), nil)

	made := rounds(func(worker string, n int) {
		total := item{"p": text(worker), "n": number(0)}
		retry(func() error {
			_, err := db.TransactWriteItems(ctx, &dynamodb.TransactWriteItemsInput{
				ClientRequestToken: aws.String(fmt.Sprint(worker, "-", n)),
				TransactItems: []types.TransactWriteItem{
					{Put: &types.Put{TableName: table, Item: item{"p": text(worker), "n": number(n)}}},
					{Update: &types.Update{TableName: table, Key: total,
						UpdateExpression:          aws.String("ADD orders :one"),
						ExpressionAttributeValues: item{":one": number(1)}}}}})
			return err
		})
		retry(func() error {
			got, err := db.GetItem(ctx, &dynamodb.GetItemInput{
				TableName: table, Key: total, ConsistentRead: aws.Bool(true)})
			if err == nil {
				expect("the total", got.Item["orders"].(*types.AttributeValueMemberN).Value,
					strconv.Itoa(n))
			}
			return err
		})
	})
	for worker, n := range made {
		count := 0
		pages := dynamodb.NewQueryPaginator(db, &dynamodb.QueryInput{
			TableName: table, Limit: aws.Int32(7), KeyConditionExpression: aws.String("p = :p"),
			ExpressionAttributeValues: item{":p": text(worker)}})
		for pages.HasMorePages() {
			page, err := pages.NextPage(ctx)
			expect("Query", err, nil)
			count += len(page.Items)
		}
		expect("items", count, n+1)
		_, err := db.PutItem(ctx, &dynamodb.PutItemInput{TableName: table,
			Item:                item{"p": text(worker), "n": number(0)},
			ConditionExpression: aws.String("attribute_not_exists(p)")})
		var failed *types.ConditionalCheckFailedException
		expect("a failed condition", errors.As(err, &failed), true)
	}
}

func useRedis() {
	db := redis.NewClient(&redis.Options{Addr: os.Args[2]})
	raise := redis.NewScript(`if (redis.call("GET", KEYS[1]) or "0") == ARGV[1] then
		redis.call("INCR", KEYS[1]) end return redis.call("GET", KEYS[1])`)

	made := rounds(func(worker string, n int) {
		retry(func() error {
			_, err := db.Pipelined(ctx, func(pipe redis.Pipeliner) error {
				pipe.Set(ctx, fmt.Sprint(worker, ":order:", n), n, time.Hour)
				pipe.HSet(ctx, worker+":hash", n, n)
				return nil
			})
			return err
		})
		retry(func() error {
			total, err := raise.Run(ctx, db, []string{worker + ":total"}, n-1).Int()
			if err == nil {
				expect("the total", total, n)
			}
			return err
		})
		retry(func() error {
			return db.Watch(ctx, func(tx *redis.Tx) error {
				_, err := tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
					return pipe.Set(ctx, worker+":last", n, 0).Err()
				})
				return err
			}, worker+":last")
		})
	})
	for worker, n := range made {
		keys := map[string]bool{}
		scan := db.Scan(ctx, 0, worker+":order:*", 100).Iterator()
		for scan.Next(ctx) {
			keys[scan.Val()] = true
		}
		expect("SCAN", scan.Err(), nil)
		expect("keys", len(keys), n)
		expect("fields", len(db.HGetAll(ctx, worker+":hash").Val()), n)
		expect("the last value", db.Get(ctx, worker+":last").Val(), strconv.Itoa(n))
	}
}

func main() {
	map[string]func(){"dynamo": useDynamo, "redis": useRedis}[os.Args[1]]()
}
