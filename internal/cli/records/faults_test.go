package records

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// startForgetful starts a broker that forgets a producer of old records at once.
func startForgetful(t *testing.T) cluster {
	c := startWith(t, gregor.ClusterConfig{Properties: map[string]string{"producer.id.expiration.check.interval.ms": "10"}})
	kit.CreateTopic(t, c.Addr(), "t", 1, "retention.ms", "-1")
	return c
}

// typing is a produce that is still reading its input.
type typing struct {
	*testing.T
	in        *io.PipeWriter
	log       kit.Buffer
	code      chan int
	interrupt context.CancelFunc
}

func (c cluster) startProduce(line string) *typing {
	ctx, interrupt := context.WithCancel(c.Context())
	in, out := io.Pipe()
	c.Cleanup(func() { _ = out.Close() })
	p := &typing{T: c.T, in: out, code: make(chan int, 1), interrupt: interrupt}
	go func() {
		p.code <- ProduceCommand().Exec(ctx, c.args(line), tool.IO{In: in, Out: io.Discard, Err: &p.log})
	}()
	return p
}

func (p *typing) enter(line string) { kit.MustGet(fmt.Fprintln(p.in, line)) }

func (p *typing) exits(wantCode int, wantLog ...string) {
	p.Helper()
	code := kit.Receive(p.T, "the end of produce", p.code)
	for _, part := range wantLog {
		if code != wantCode || !strings.Contains(p.log.String(), part) {
			p.Fatalf("produce exits with %d and says %q, want %d and %q", code, p.log.String(), wantCode, part)
		}
	}
}

func (c cluster) holdAnswers() *gregor.Injection {
	return kit.MustGet(c.Inject(gregor.Fault{API: "Produce", ClientID: "gregor-produce", Response: true, Drop: true, Delay: time.Hour}))
}

func TestALostAnswerDoublesNoOldRecordBesideAnotherProducer(t *testing.T) {
	c := startForgetful(t)
	other := kit.Client(t, c.Addr())
	p := c.startProduce("t --input json")
	p.enter(`{"timestamp":"30d","value":"first"}`)
	kit.ReadPartition(t, c.Addr(), "t", 0, 1)
	kit.Produce(t, other, &kgo.Record{Topic: "t", Value: []byte("other")})
	lost := kit.MustGet(c.Inject(gregor.Fault{API: "Produce", Response: true, Drop: true, Delay: time.Second, Count: 1}))
	p.enter(`{"timestamp":"30d","value":"second"}`)
	kit.Until(t, "the answer is lost", func() bool { return lost.Hits() > 0 })
	p.enter(`{"timestamp":"30d","value":"third"}`)
	kit.Must(t, p.in.Close())
	p.exits(0, "Wrote 3 records")
	c.wantLines("t", "first|other|second|third|")
}

func TestAnInterruptedProduceNamesTheLineInDoubt(t *testing.T) {
	c := startForgetful(t)
	p := c.startProduce("t")
	held := c.holdAnswers()
	p.enter("a")
	kit.Until(t, "the answer is held back", func() bool { return held.Hits() > 0 })
	p.interrupt()
	p.exits(tool.Interrupted, "Wrote 0 records", "line 1 ", "was interrupted", "may have 1 more record")
}

func TestLinesWithoutKeysAvoidAPartitionWithoutALeader(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{Nodes: 3})
	kit.CreateTopic(t, c.Addr(), "t", 3)
	kit.Must(t, c.Node(3).Stop())
	kit.Must(t, c.Settle(kit.Context(t)))
	c.produce(strings.Repeat(strings.Repeat("a", 20_000)+"\n", 50), "t", "Wrote 50 records")
}

// withSettings returns the option for a file with a client's settings.
func withSettings(t *testing.T, settings string) string {
	return " --command-config " + filepath.Join(tooltest.WriteFiles(t, map[string]string{"settings": settings}), "settings")
}

func TestALargeRequestSizeMakesNoBatchTooLargeForTheTopic(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{})
	kit.CreateTopic(t, c.Addr(), "t", 1, "max.message.bytes", "1000")
	c.produce(strings.Repeat("a\n", 50_000), "t"+withSettings(t, "max.request.size=5000000"), "Wrote 50000 records")
}

func TestAUserWhoCannotSeeTheTopicsLimitIsToldToSetIt(t *testing.T) {
	c := startWithACLs(t)
	kit.CreateTopic(t, c.Addr(), "t", 1, "max.message.bytes", "1000")
	c.allow("User:*", kadm.OpWrite, "t")
	lines := strings.Repeat("a\n", 50_000)
	c.run(ProduceCommand(), lines, "t", 1, "set max.request.size")
	c.produce(lines, "t"+withSettings(t, "max.request.size=1000"), "Wrote 50000 records")
}

func TestProduceNamesTheLineThatTheBrokerFindsInvalid(t *testing.T) {
	c := startWith(t, gregor.ClusterConfig{})
	kit.CreateTopic(t, c.Addr(), "t", 1, "cleanup.policy", "compact")
	good := strings.Repeat(`{"key":"k","value":"v"}`+"\n", 500)
	c.run(ProduceCommand(), good+`{"value":"v"}`+"\n"+good, "t --input json", 1, "Line 501 is invalid")
	c.run(ProduceCommand(), good+`{"key":"k","value":"v","timestamp":"2199-01-01"}`, "t --input json", 1, "Line 501 is invalid")
}

func TestAnInterruptionHidesNoOtherFailure(t *testing.T) {
	for err, want := range map[error]string{errors.New("stored twice"): "stored twice.", context.Canceled: "the command was interrupted."} {
		if got := explain(err); got != want {
			t.Errorf("%v is explained as %q, want %q", err, got, want)
		}
	}
}
