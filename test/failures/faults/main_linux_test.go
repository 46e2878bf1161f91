package faults

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"gregor/test/kit"
)

// Each rounds flag sets the number of random faults for one kind of cluster. By default a cluster
// gets a short, fixed list of faults, or random ones in `make soak`.
var (
	rounds   = flag.Int("rounds", -1, "how many faults a cluster with controllers goes through")
	zkRounds = flag.Int("zookeeper-rounds", -1, "how many a cluster on ZooKeeper goes through")
	txRounds = flag.Int("transaction-rounds", -1,
		"how many clusters under transactions go through, half with a quorum and half on ZooKeeper")
	secureRounds  = flag.Int("secure-rounds", -1, "how many a cluster with TLS, logins, ACLs and quotas goes through")
	groupRounds   = flag.Int("group-rounds", -1, "how many a cluster with consumer, share and streams groups goes through")
	distantRounds = flag.Int("distant-rounds", -1, "how many each cluster of distant nodes goes through, also one that mixes versions")
	roundTrip     = flag.Duration("round-trip", 30*time.Millisecond, "the round trip between the nodes of those clusters")
	only          = flag.String("only", "", "play the fault of this name alone, on the clusters that have it")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *only != "" && named(slices.Concat(faults, onZooKeeper, underTransactions, underGroups, inARow), *only) == nil {
		fmt.Fprintf(os.Stderr, "-only: no fault has the name %q\n", *only)
		os.Exit(2)
	}
	if wanted() {
		if os.Getenv(mixedEnv) != "" {
			// The namespace has no route out, so download and build before entering it.
			if err := findOtherVersions(); err != nil {
				fmt.Fprintln(os.Stderr, err)
				os.Exit(1)
			}
		}
		if code, ok := enterNamespace(); ok {
			os.Exit(code)
		}
	}
	kit.Main(m)
}

// wanted reports whether the fault tests are enabled.
func wanted() bool { return os.Getenv("GREGOR_FAULTS") != "" || *rounds > 0 }

// needNamespaces skips the test unless it was requested, as by `make faults`. A test that was
// requested runs in a network namespace, or TestMain has failed.
func needNamespaces(t *testing.T) {
	t.Helper()
	if !wanted() {
		t.Skip("run make faults")
	}
}

// command runs a program on a host.
func command(h *host, args ...string) *exec.Cmd {
	args = append(h.enter(), args...)
	return exec.Command(args[0], args[1:]...)
}
