package zkshell_test

import (
	"context"
	"net"
	"os"
	"os/signal"
	"syscall"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/zkshell"
	"gregor/internal/zookeeper"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestMain lets the test binary act as zookeeper-shell. Scripts run it as a separate process, so
// they can check its exit code and send it signals.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"zookeeper-shell": func() {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		code := zkshell.Command().Exec(ctx, os.Args[1:], tool.IO{In: os.Stdin, Out: os.Stdout, Err: os.Stderr})
		stop()
		os.Exit(code)
	}})
}

// TestScripts runs the scripts in testdata. Each script has its own ZooKeeper server at $ZK. The
// expected output was recorded from the zookeeper-shell of Apache Kafka 3.9.2.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir: "testdata",
		Setup: func(env *testscript.Env) error {
			s, err := zookeeper.Start(context.Background(), zookeeper.Config{
				DataDir: env.WorkDir + "/data", ClientPortAddress: "localhost", ExtendedTypes: true,
			}, nil)
			if err != nil {
				return err
			}
			_, port, err := net.SplitHostPort(s.Addr().String())
			if err != nil {
				return err
			}
			env.Setenv("GORACE", "atexit_sleep_ms=0") // the race detector has every process sleep for a second before it exits
			env.Setenv("ZK", "localhost:"+port)
			env.Setenv("TZ", "UTC")
			env.Defer(func() {
				if err := s.Close(context.Background()); err != nil {
					t.Error(err)
				}
			})
			return nil
		},
	})
}
