// Sends calls over Riak's HTTP API and the Redis API until standard input ends. Then checks with Porcupine that the
// calls of each Riak key, and of each pair of Redis keys, are linearizable. The exit code is 1 if some are not, or if a check takes too long.
package main

import (
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	teamsOfAProtocol, clientsOfATeam = 4, 4
	// The time of a check grows exponentially with the number of unknown outcomes.
	callsOfAKeyMax, unknownOfAKeyMax = 1000, 4
	checkTimeout                     = time.Minute
	pauseAfterFailure                = 20 * time.Millisecond
)

var (
	began     = time.Now()
	stopping  atomic.Bool
	lastValue atomic.Int64
)

// A history has the calls of one key or pair of keys.
type history struct {
	sync.Mutex
	name                      string
	operations                []porcupine.Operation
	answered, failed, unknown int
	longest                   time.Duration
}

func (h *history) isRetired() bool {
	h.Lock()
	defer h.Unlock()
	return h.answered >= callsOfAKeyMax || h.unknown >= unknownOfAKeyMax
}

func (h *history) record(id int, to client, c call) (reply, error) {
	sent := time.Since(began)
	got, err := to.send(h.name, c)
	ended := time.Since(began)
	h.Lock()
	defer h.Unlock()
	h.longest = max(h.longest, ended-sent)
	switch {
	case err == nil:
		h.answered++
	case c.verb == read || hadNoEffect(err):
		h.failed++
		return got, err
	default:
		h.unknown++
		got, ended = reply{unknown: true}, math.MaxInt64
	}
	h.operations = append(h.operations,
		porcupine.Operation{ClientId: id, Input: c, Call: int64(sent), Output: got, Return: int64(ended)})
	return got, err
}

type protocol struct {
	sync.Mutex
	name      string
	verbs     []verb
	keys      int
	nodes     []client
	histories []*history
}

// A client stays with its node until a call fails.
func (p *protocol) runClient(id int, h *history, random *rand.Rand) {
	node, seen := random.Intn(len(p.nodes)), int64(0)
	for !stopping.Load() && !h.isRetired() {
		c := call{verb: p.verbs[random.Intn(len(p.verbs))]}
		for key := range p.keys {
			c.values[key] = lastValue.Add(2 * callsOfAKeyMax)
		}
		if c.verb == swapIfEqual {
			c.expected = seen
		}
		if got, err := h.record(id, p.nodes[node], c); err != nil {
			node = random.Intn(len(p.nodes))
			time.Sleep(pauseAfterFailure)
		} else if c.verb == read {
			seen = got.values[0]
		}
	}
}

func together(count int, work func(index int)) {
	var all sync.WaitGroup
	for index := range count {
		all.Go(func() { work(index) })
	}
	all.Wait()
}

// The clients of a team race for one key after the other.
func (p *protocol) runTeam(seed int64) {
	for !stopping.Load() {
		p.Lock()
		number := len(p.histories)
		h := &history{name: fmt.Sprintf("%d-%d", seed, number)}
		p.histories = append(p.histories, h)
		p.Unlock()
		together(clientsOfATeam, func(id int) {
			p.runClient(id, h, rand.New(rand.NewSource(seed+int64(number*clientsOfATeam+id))))
		})
	}
}

func (p *protocol) check(folder string) bool {
	var sum history
	results := map[porcupine.CheckResult]int{}
	for _, h := range p.histories {
		// The last read shows what the faults after the key's retirement have lost.
		for _, node := range p.nodes {
			if _, err := h.record(clientsOfATeam, node, call{verb: read}); err == nil {
				break
			}
		}
		result, details := porcupine.CheckOperationsVerbose(model, h.operations, checkTimeout)
		if results[result]++; result == porcupine.Illegal && results[result] == 1 && folder != "" {
			if err := porcupine.VisualizePath(model, details, folder+"/"+p.name+".html"); err != nil {
				fmt.Println(err)
			}
		}
		sum.answered, sum.failed, sum.unknown = sum.answered+h.answered, sum.failed+h.failed, sum.unknown+h.unknown
		sum.longest = max(sum.longest, h.longest)
	}
	fmt.Printf("%s: calls answered %d, failed %d, unknown %d, longest %v; histories linearizable %d, not %d, undecided %d\n",
		p.name, sum.answered, sum.failed, sum.unknown, sum.longest.Round(time.Millisecond),
		results[porcupine.Ok], results[porcupine.Illegal], results[porcupine.Unknown])
	return sum.answered >= callsOfAKeyMax && results[porcupine.Ok] == len(p.histories)
}

func main() {
	hosts := flag.String("nodes", "127.0.0.1", "hosts of the nodes, separated by commas")
	bucketType := flag.String("type", "seats", "bucket type for Riak's API")
	folder := flag.String("folder", "", "directory for a picture of the first history that is not linearizable")
	seed := flag.Int64("seed", 1, "seed of the calls, and a part of the keys' names")
	flag.Parse()

	riak := &protocol{name: "riak", keys: 1, verbs: []verb{read, read, write, remove, swapIfEqual, swapIfEqual}}
	redis := &protocol{name: "redis", keys: 2, verbs: []verb{read, read, write, remove, swapIfEqual, increment, rename}}
	spread := &protocol{name: "redis-partitions", keys: 2, verbs: redis.verbs}
	for host := range strings.SplitSeq(*hosts, ",") {
		riak.nodes = append(riak.nodes, newRiakClient(host, *bucketType))
		redis.nodes = append(redis.nodes, newRedisClient(host, keysOfOneTag))
		spread.nodes = append(spread.nodes, newRedisClient(host, keysOfTwoPartitions))
	}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		stopping.Store(true)
	}()
	protocols := []*protocol{riak, redis, spread}
	together(len(protocols)*teamsOfAProtocol, func(team int) { protocols[team%len(protocols)].runTeam(*seed) })
	exitCode := 0
	for _, p := range protocols {
		if !p.check(*folder) {
			exitCode = 1
		}
	}
	os.Exit(exitCode)
}
