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

// endsWithin is how soon the soak wants a tool to end after Ctrl-C or its timeout.
const endsWithin = 5 * time.Second

const saslSettings = `security.protocol=SASL_PLAINTEXT
sasl.mechanism=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`

// faultsOf returns the ways in which the server of a row can fail. The late ones begin after some
// answers.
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

// forEachFault runs a test for each row with each of its faults. They mostly wait, so more run at
// once than -parallel allows.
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
		// A silent server must see the tool, which proves that the row is valid. The other faults
		// may never be noticed or reached, and an interruption must work at any time.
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
		// Some tools have a fixed timeout, which can pass before they connect if the machine
		// stalls.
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
		tool.wait(t, 2*endsWithin) // some tools have the timeout for each of a few steps
		failed := tool.code != 0 || r.failure != "" && strings.Contains(tool.out.String(), r.failure)
		// As in Kafka, the timeout of a consumer is its normal end.
		if p.at == nil && r.timeout == "" && !failed {
			t.Errorf("%s succeeds without any answer:\n%s", r.line, &tool.out)
		}
	})
}
