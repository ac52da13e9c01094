package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const connectTimeout, replyTimeout = time.Second, 6 * time.Second

// A client sends each call once, to one node.
type client interface {
	send(name string, c call) (reply, error)
}

// hadNoEffect tells whether the call was not sent, or the node says that it has changed nothing.
func hadNoEffect(err error) bool {
	if failure, ok := errors.AsType[*net.OpError](err); ok {
		return failure.Op == "dial"
	}
	text := err.Error()
	return strings.HasPrefix(text, "TRYAGAIN ") || strings.HasPrefix(text, "CLUSTERDOWN ") ||
		strings.HasPrefix(text, "OOM ") || strings.Contains(text, "nothing was written")
}

type redisClient struct {
	*redis.Client
	keyFormat string // Makes the name of a key of that of the history and a letter.
}

// Keys without a hash tag are mostly in different partitions.
const keysOfOneTag, keysOfTwoPartitions = "{%s}%c", "%s%c"

func newRedisClient(host, keyFormat string) client {
	return redisClient{redis.NewClient(&redis.Options{
		Addr: host + ":6379", MaxRetries: -1, DialerRetries: 1, PoolSize: 64, DialTimeout: connectTimeout, ReadTimeout: replyTimeout}),
		keyFormat}
}

func (r redisClient) send(name string, c call) (got reply, err error) {
	ctx, a, b := context.Background(), fmt.Sprintf(r.keyFormat, name, 'a'), fmt.Sprintf(r.keyFormat, name, 'b')
	switch c.verb {
	case read:
		var values []any
		values, err = r.MGet(ctx, a, b).Result()
		for i, value := range values {
			if value != nil {
				got.values[i] = numberOf(value.(string))
			}
		}
	case write:
		err = r.MSet(ctx, a, c.values[0], b, c.values[1]).Err()
	case remove:
		err = r.Del(ctx, a, b).Err()
	case swapIfEqual:
		const script = "if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end redis.call('set', KEYS[1], ARGV[2]) return 1"
		if c.expected == 0 {
			got.applied, err = r.SetNX(ctx, a, c.values[0], 0).Result()
		} else {
			got.applied, err = r.Eval(ctx, script, []string{a}, c.expected, c.values[0]).Bool()
		}
	case increment:
		transaction := r.TxPipeline()
		first, second := transaction.Incr(ctx, a), transaction.Incr(ctx, b)
		_, err = transaction.Exec(ctx)
		got.values = pair{first.Val(), second.Val()}
	case rename:
		err = r.Rename(ctx, a, b).Err()
		got.applied = err == nil
		if redis.HasErrorPrefix(err, "no such key") {
			err = nil
		}
	}
	return got, err
}

// Each value is written once, so it has one entity tag.
var entityTags sync.Map

type riakClient struct {
	http *http.Client
	keys string
}

func newRiakClient(host, bucketType string) client {
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DialContext: (&net.Dialer{Timeout: connectTimeout}).DialContext}
	return riakClient{&http.Client{Transport: transport, Timeout: replyTimeout},
		fmt.Sprintf("http://%s:8098/types/%s/buckets/linearizable/keys/", host, bucketType)}
}

func (r riakClient) send(name string, c call) (reply, error) {
	method, body := http.MethodPut, strconv.FormatInt(c.values[0], 10)
	if c.verb == read {
		method, body = http.MethodGet, ""
	} else if c.verb == remove {
		method, body = http.MethodDelete, ""
	}
	request, err := http.NewRequest(method, r.keys+name, strings.NewReader(body))
	if err != nil {
		return reply{}, err
	}
	request.Header.Set("Content-Type", "text/plain")
	if tag, known := entityTags.Load(c.expected); known {
		request.Header.Set("If-Match", tag.(string))
	} else if c.verb == swapIfEqual {
		request.Header.Set("If-None-Match", "*")
	}
	response, err := r.http.Do(request)
	if err != nil {
		return reply{}, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return reply{}, err
	}
	switch response.StatusCode {
	case http.StatusOK:
		entityTags.Store(numberOf(string(text)), response.Header.Get("ETag"))
		return reply{values: pair{numberOf(string(text))}}, nil
	case http.StatusNoContent:
		return reply{applied: c.verb == swapIfEqual}, nil
	case http.StatusNotFound, http.StatusPreconditionFailed:
		return reply{}, nil
	}
	return reply{}, fmt.Errorf("%d %s", response.StatusCode, strings.TrimSpace(string(text)))
}

// No call writes -1, so the check fails after any other text than a number.
func numberOf(text string) int64 {
	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return -1
	}
	return number
}
