// The cluster client of go-redis: main cluster HOST PORT PREFIX. It runs the steps of ../redis_cluster.py.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/redis/go-redis/v9"
)

func outcomeOf(step func()) (outcome string) {
	defer func() {
		switch why := recover().(type) {
		case nil:
		case error:
			outcome = "FAIL " + why.Error()
		default:
			outcome = fmt.Sprint("WRONG ", why)
		}
	}()
	step()
	return "ok"
}

func runCluster(address, prefix string) {
	ctx := context.Background()
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{address}})
	script := redis.NewScript("return redis.call('GET', KEYS[1])")
	keys := make([]string, 50)
	for number := range keys {
		keys[number] = fmt.Sprint(prefix, "-", number)
	}
	steps := map[string]func(string){
		"write": func(value string) {
			pipeline := client.Pipeline()
			for _, key := range keys {
				must(client.Set(ctx, key, value, 0).Result())
				equal(must(script.Run(ctx, client, []string{key}).Text()), value)
				pipeline.Get(ctx, key)
			}
			for _, reply := range must(pipeline.Exec(ctx)) {
				equal(reply.(*redis.StringCmd).Val(), value)
			}
		},
		"everywhere": func(string) {
			equal(must(script.Load(ctx, client).Result()), script.Hash())
			equal(len(must(client.Keys(ctx, prefix+"-*").Result())), len(keys))
			// As the manual says, the sum counts each key once for each primary.
			primaries := int64(len(must(client.ClusterShards(ctx).Result())))
			one := must(client.MasterForKey(ctx, keys[0]))
			equal(must(client.DBSize(ctx).Result()), primaries*must(one.DBSize(ctx).Result()))
		},
		"refresh": func(string) { client.ReloadState(ctx) },
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		step, argument, _ := strings.Cut(lines.Text(), " ")
		fmt.Println(outcomeOf(func() { steps[step](argument) }))
	}
}
