package growth

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"runtime"
	"slices"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	size   = flag.Int("n", 1000, "how many of a thing the broker holds at first")
	chosen = flag.String("requests", ".", "a regular expression for the requests to measure")
)

// request sets up one benchmark case on a broker. Each call of the returned function sends a small
// request, or a repeatable sequence of requests.
type request func(b *broker) (send func())

// always returns a benchmark request that sends req unchanged each time.
func always(req kmsg.Request) request {
	return func(b *broker) func() { return b.repeat(req) }
}

func (b *broker) repeat(reqs ...kmsg.Request) func() {
	return func() {
		for _, req := range reqs {
			b.ask(req)
		}
	}
}

// requests yields the name and the send function of each request that the -requests flag selects.
// It first sends each request a few times as a warm-up.
func (b *broker) requests(yield func(name string, send func()) bool) {
	const warmUps = 5
	isChosen := regexp.MustCompile(*chosen).MatchString
	b.awaitRemote()
	for _, table := range []map[string]request{recordRequests(), adminRequests(), webRequests(), groupRequests()} {
		for _, name := range slices.Sorted(maps.Keys(table)) {
			if !isChosen(name) {
				continue
			}
			send := table[name](b)
			for range warmUps {
				send()
			}
			if !yield(name, send) {
				return
			}
		}
	}
}

// withoutRequest lists the broker's APIs that the benchmark does not measure, each with the reason.
var withoutRequest = map[kmsg.Key]string{
	kmsg.AddRaftVoter:         "it needs a second controller",
	kmsg.RemoveRaftVoter:      "it needs a second controller",
	kmsg.UnregisterController: "it needs a second controller",
	kmsg.UnregisterBroker:     "it needs a second broker, and changes all partitions of that",
}

// mayGrow lists the requests that may cost more on a broker with more state, even if the response
// stays the same size. Each value gives the reason.
var mayGrow = map[string]string{
	"CreateTopics, DeleteTopics":               "a deletion rewrites the checkpoints, which list all logs of a directory",
	"DescribeCluster with problems":            "it searches all logs and their directories",
	"GET /metrics":                             "it has the same problems, and counts what the broker holds",
	"ListGroups, rebalancing":                  "it searches all groups",
	"ListTransactions, ongoing":                "it searches all transactional ids",
	"DescribeClientQuotas of a user's clients": "it searches all quotas",
}

func TestNoRequestAllocatesMoreBecauseTheBrokerHoldsMore(t *testing.T) {
	const n, calls = 100, 4
	b := start(t)
	for _, add := range things() {
		add(b, n)
	}
	few := map[string]cost{}
	for name, send := range b.requests {
		few[name] = b.measure(calls, send)
	}
	for _, add := range things() {
		add(b, 9*n)
	}
	for name, send := range b.requests {
		if mayGrow[name] != "" {
			continue
		}
		// A measurement also counts the allocations of background work. With the small state, that
		// only makes the check more lenient. With the tenfold state it could fail the check, so
		// retry: background work ends, but a request that scans all state does so on every call.
		kit.Eventually(t, func() error {
			c := change{few[name], b.measure(calls, send)}
			if c.allocatesMore() && !c.answersMore() {
				return fmt.Errorf("%s allocates more for the same answer. With %d and %d of everything: %v", name, n, 10*n, c)
			}
			return nil
		})
	}
	for key := range b.versions {
		if reason := withoutRequest[kmsg.Key(key)]; b.asked[key] == (reason != "") {
			t.Errorf("%s needs either a request or a reason: sent %v, reason %q", kmsg.NameForKey(key), b.asked[key], reason)
		}
	}
}

func TestGrowth(t *testing.T) {
	if os.Getenv("GREGOR_COMPARE") == "" {
		t.Skip("this is a benchmark; `make bench-growth` runs it")
	}
	// Use one processor. With more, waking threads would dominate the time of a small request.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, name := range slices.Sorted(maps.Keys(things())) {
		t.Run(name, func(t *testing.T) { printGrowth(start(t), things()[name]) })
	}
}

func printGrowth(b *broker, add thing) {
	add(b, *size)
	fewIdle := b.idleCost()
	few := map[string]cost{}
	for name, send := range b.requests {
		few[name] = b.leastCost(send)
	}
	add(b, 9**size)
	idle := compare(fewIdle, b.idleCost)
	fmt.Printf("%-52s %7s %7s\n", "", "N", "10N")
	fmt.Printf("%-52s %v\n", "an idle second, with one check of retention", idle)
	for name, send := range b.requests {
		c := compare(few[name], func() cost { return b.leastCost(send) })
		fmt.Printf("%-52s %v%s\n", name, c, verdict(name, c))
	}
}

// compare measures a request on the broker with ten times the state, and pairs the result with the
// earlier cost. If the cost seems to have grown, it measures again, because a garbage collection
// may have interfered.
func compare(few cost, measure func() cost) change {
	c := change{few, measure()}
	if c.costsMore() && !c.answersMore() {
		runtime.GC()
		c.many = measure()
	}
	return c
}

func (b *broker) idleCost() cost {
	b.awaitRemote()
	runtime.GC()
	return b.measure(1, func() { time.Sleep(time.Second) })
}

func verdict(name string, c change) string {
	switch {
	case !c.costsMore():
		return ""
	case c.answersMore():
		return fmt.Sprintf("  the answer is %.1f times as long", c.many.answerBytes/c.few.answerBytes)
	case mayGrow[name] != "":
		return "  grows: " + mayGrow[name]
	}
	return "  GROWS"
}
