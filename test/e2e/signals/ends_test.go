package signals

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// endsWithin is the time within which a tool must exit after Ctrl-C or its timeout. Only soak runs
// enforce it.
const endsWithin = 5 * time.Second

const saslSettings = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`

// faultsOf returns the server faults with which to test a command line. If late is true, it
// includes faults that begin only after the server has answered some requests.
func faultsOf(r row, late bool) map[string]fault {
	faults := map[string]fault{"refuses": {refuses: true}, "is silent": {}}
	if !strings.Contains(r.line, "$DIR/client") {
		return faults
	}
	faults["is silent in TLS"] = fault{security: "security.protocol=SSL"}
	faults["is silent in SASL"] = fault{security: saslSettings, at: atKey(kmsg.SASLHandshake)}
	if !late {
		return faults
	}
	for _, n := range kit.Size([]int{4}, []int{2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 14, 16, 18, 20}) {
		faults[fmt.Sprint("freezes at request ", n)] = fault{at: atRequest(n)}
		faults[fmt.Sprint("dies at request ", n)] = fault{at: atRequest(n), dies: true}
	}
	return faults
}

// forEachFault runs a subtest for each command line in rows, with each fault that applies to it.
// The subtests spend most of their time waiting, so up to 120 run at once, regardless of -parallel.
func forEachFault(t *testing.T, rows []row, late func(row) bool, test func(*testing.T, row, *peer)) {
	broker := startBroker(t)
	slots := make(chan struct{}, 120)
	var all sync.WaitGroup
	for _, r := range rows {
		name, _, _ := strings.Cut(r.line, " -")
		for how, f := range faultsOf(r, late(r)) {
			slots <- struct{}{}
			all.Go(func() {
				defer func() { <-slots }()
				t.Run(name+"/"+how, func(t *testing.T) { test(t, r, startPeer(t, broker, f)) })
			})
		}
	}
	all.Wait()
}

func TestEveryToolEndsWhenInterrupted(t *testing.T) {
	t.Parallel()
	forEachFault(t, rows, func(row) bool { return true }, func(t *testing.T, r row, p *peer) {
		// Interrupt the tool once it has hit the fault. Every tool must hit a server that never
		// responds, which also proves that its command line is valid. Other faults may never
		// trigger, so wait at most a second for them.
		isSilent := !p.refuses && p.at == nil
		latest := time.Second
		if isSilent {
			latest = kit.Patience
		}
		run := func() *running {
			tool := start(t, p, longTimeout, openInput(t, "\"a\"\n"), r.line)
			select {
			case <-p.failed.Done():
			case <-tool.done:
			case <-time.After(latest):
			}
			return tool
		}
		tool := run()
		// On an overloaded machine, a tool with a fixed timeout may give up before it has
		// connected. Run it once more.
		if isSilent && p.failed.Err() == nil && strings.Contains(tool.out.String(), context.DeadlineExceeded.Error()) {
			tool.wait(t, endsWithin)
			tool = run()
		}
		if isSilent && p.failed.Err() == nil {
			t.Errorf("%s has not connected:\n%s", r.line, &tool.out)
		}
		tool.interrupt()
		tool.wait(t, endsWithin)
	})
}

func TestEveryToolKeepsItsTimeout(t *testing.T) {
	t.Parallel()
	withTimeout := slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return r.hasNoTimeout })
	forEachFault(t, withTimeout, func(r row) bool { return !r.outlastsOutages }, func(t *testing.T, r row, p *peer) {
		tool := start(t, p, shortTimeout, strings.NewReader("\"a\"\n"), r.line+" "+r.timeout)
		tool.wait(t, 2*endsWithin) // some tools apply the timeout to each of several steps
		// A tool that never got a response must fail.
		if p.at == nil && tool.code == 0 {
			t.Errorf("%s succeeds without any answer:\n%s", r.line, &tool.out)
		}
	})
}
