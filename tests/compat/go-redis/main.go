// The Go module go-redis: main HOST PORT PREFIX
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func equal(found, wanted any) {
	if !reflect.DeepEqual(found, wanted) {
		panic(fmt.Sprintf("%v instead of %v", found, wanted))
	}
}

// The value of a command that has to succeed.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func run(name string, step func()) {
	defer func() {
		if why := recover(); why != nil {
			fmt.Println(name, "FAIL", strings.ReplaceAll(fmt.Sprint(why), "\n", " "))
			os.Exit(1)
		}
	}()
	step()
	fmt.Println(name, "ok")
}

func main() {
	if os.Args[1] == "cluster" {
		runCluster(os.Args[2]+":"+os.Args[3], os.Args[4])
		return
	}
	ctx := context.Background()
	client := redis.NewClient(&redis.Options{Addr: os.Args[1] + ":" + os.Args[2]})
	key := func(name string) string { return os.Args[3] + "-" + name }

	run("value", func() {
		equal(must(client.Set(ctx, key("a"), "hello", 0).Result()), "OK")
		equal(must(client.MGet(ctx, key("a"), key("missing")).Result()), []any{"hello", nil})
		equal(client.Get(ctx, key("missing")).Err(), redis.Nil)
	})
	run("expiry", func() {
		must(client.Set(ctx, key("a"), "soon gone", 200*time.Millisecond).Result())
		time.Sleep(300 * time.Millisecond)
		equal(client.Get(ctx, key("a")).Err(), redis.Nil)
	})
	run("count", func() { equal(must(client.IncrBy(ctx, key("n"), 5).Result()), int64(5)) })
	run("multi", func() {
		must(client.Set(ctx, key("m"), 1, 0).Result())
		add := func(between func()) error {
			return client.Watch(ctx, func(tx *redis.Tx) error {
				n := must(tx.Get(ctx, key("m")).Int())
				between()
				_, err := tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
					pipe.Set(ctx, key("m"), n+1, time.Minute)
					return nil
				})
				return err
			}, key("m"))
		}
		equal(add(func() {}), nil)
		equal(errors.Is(add(func() { must(client.Incr(ctx, key("m")).Result()) }), redis.TxFailedErr), true)
		equal(must(client.Get(ctx, key("m")).Result()), "3")
	})
	run("keys", func() {
		must(client.MSet(ctx, key("key-1"), "x", key("key-2"), "y").Result())
		names := []string{}
		for all := client.Scan(ctx, 0, key("key-*"), 0).Iterator(); all.Next(ctx); {
			names = append(names, all.Val())
		}
		slices.Sort(names)
		equal(names, []string{key("key-1"), key("key-2")})
	})
	run("hash", func() {
		must(client.HSet(ctx, key("h"), "name", "ann", "visits", 1).Result())
		equal(must(client.HIncrBy(ctx, key("h"), "visits", 2).Result()), int64(3))
		equal(must(client.HGetAll(ctx, key("h")).Result()), map[string]string{"name": "ann", "visits": "3"})
		must(client.SAdd(ctx, key("s"), "a").Result())
		equal(must(client.SIsMember(ctx, key("s"), "a").Result()), true)
	})
	run("script", func() {
		script := redis.NewScript("return redis.call('INCRBY', KEYS[1], ARGV[1])")
		equal(must(script.Run(ctx, client, []string{key("script")}, 2).Int()), 2)
	})
}
