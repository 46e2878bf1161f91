package cli_test

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"gregor"
	"gregor/internal/cli"
	"gregor/internal/cli/tool"
	"gregor/test/kit"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TestMain lets the test binary act as each command-line tool. Test scripts can then run the tools
// as real processes, check their exit codes and send them signals.
func TestMain(m *testing.M) {
	tools := map[string]func(){}
	for _, c := range cli.Commands() {
		if c.Script != "" {
			tools[c.Script] = runTool
		}
	}
	tools["gregor"] = runTool
	testscript.Main(m, tools)
}

func runTool() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Execute(ctx, os.Args, tool.IO{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Env: os.Getenv}, cli.Commands())
	stop()
	os.Exit(code)
}

// TestScripts runs the scripts in testdata/script. Each gets its own broker, at $BROKER.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata/script",
		Setup: func(env *testscript.Env) error {
			b, err := gregor.Start(context.Background(), gregor.Config{Dir: env.WorkDir + "/data", Properties: map[string]string{
				"group.initial.rebalance.delay.ms": "0",
				"offsets.topic.num.partitions":     "3",
				"offsets.topic.replication.factor": "1",
				"group.min.session.timeout.ms":     "100",
				"auto.create.topics.enable":        "true",
			}})
			if err != nil {
				return err
			}
			exitAtOnce(env)
			env.Setenv("BROKER", b.Addr())
			env.Setenv("B", "--bootstrap-server="+b.Addr())
			env.Defer(func() {
				if err := b.Close(); err != nil {
					t.Error(err)
				}
			})
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){"until": until, "begin": begin},
		Condition: func(name string) (bool, error) {
			if name != "complete" {
				return false, fmt.Errorf("unknown condition %q", name)
			}
			return kit.Complete(), nil
		},
	})
}

// exitAtOnce disables the race detector's one-second sleep at process exit, because the test
// scripts start hundreds of processes. A process with a data race still exits with code 66.
func exitAtOnce(env *testscript.Env) { env.Setenv("GORACE", "atexit_sleep_ms=0") }

// until runs a command again and again until its standard output matches: until PATTERN COMMAND
// ARGS...
func until(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: until pattern command [args...]")
	}
	pattern := regexp.MustCompile(args[0])
	ts.Check(kit.Poll(kit.Patience, func() error {
		err := ts.Exec(args[1], args[2:]...)
		out := ts.ReadFile("stdout")
		if err != nil || !pattern.MatchString(out) {
			return fmt.Errorf("%s never printed %s; at last (error %v):\n%s", strings.Join(args[1:], " "), pattern, err, out)
		}
		return nil
	}))
}

// begin implements the script command `begin TRANSACTIONALID TOPICS...`. It writes a record to
// partition 0 of each topic in a transaction, and leaves the transaction open.
func begin(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: begin id topic...")
	}
	ctx, cancel := context.WithTimeout(context.Background(), kit.Patience)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(ts.Getenv("BROKER")),
		kgo.TransactionalID(args[0]), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	ts.Check(err)
	ts.Defer(cl.Close)
	ts.Check(cl.BeginTransaction())
	for _, topic := range args[1:] {
		ts.Check(cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr())
	}
}
