package up

import (
	"bytes"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
	"gregor/test/kit"
)

func TestStatusLineSummarizesTheCluster(t *testing.T) {
	for want, s := range map[string]clusterStatus{
		"controller 2 | brokers 1 2 3 of 3 | topics 4 | under-replicated 0": {
			controller: 2, brokers: []int32{1, 2, 3}, started: 3, topics: 4,
		},
		"no controller | no broker serves | topics 0 | under-replicated 0": {controller: -1, started: 3},
		"controller 1 | brokers 1 of 3 | topics 1 | under-replicated 5 | without leader 2": {
			controller: 1, brokers: []int32{1}, started: 3, topics: 1, underReplicated: 5, leaderless: 2,
		},
	} {
		if s.String() != want {
			t.Errorf("%q, want %q", s.String(), want)
		}
	}
}

func TestUpWritesValidSettingsForAnyClusterSize(t *testing.T) {
	for _, n := range []int{2, 3, 5, 6, clusterdir.MaxNodes} {
		l := prepared(t, t.TempDir(), "--brokers", strconv.Itoa(n))
		controllers := 0
		for id := 1; id <= n; id++ {
			props, err := config.ReadProperties(l.Nodes[id-1].File)
			if err != nil {
				t.Fatal(err)
			}
			v, warnings, err := config.ParseBroker(props)
			if err != nil || len(warnings) > 0 {
				t.Fatalf("broker %d of %d: %v, %v", id, n, err, warnings)
			}
			q, err := v.Quorum()
			if err != nil || len(q.Voters) != min(n, clusterdir.MaxVoters) ||
				v.Int("min.insync.replicas") > v.Int("default.replication.factor") {
				t.Errorf("broker %d of %d: %v, %v", id, n, q, err)
			}
			if v.Roles().Controller {
				controllers++
			}
		}
		if controllers != min(n, clusterdir.MaxVoters) {
			t.Errorf("%d brokers: %d controllers", n, controllers)
		}
	}
}

func TestUpRefusesInvalidOptions(t *testing.T) {
	single, cluster := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(single, "meta.properties"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	prepared(t, cluster, "--brokers", "3")
	before := filesIn(t, cluster)
	for _, c := range []struct{ args, want string }{
		{"--brokers 0", "must be from 1 to 50"},
		{"--registry-port on", "must be from 0 to 65535, or off"},
		{"--topic a:0 --data " + cluster, "at least 1 partition"},
		{"--topic a:1:1 --data " + cluster, "NAME:PARTITIONS"},
		{"--topic a/b --data " + cluster, "--topic a/b: "},
		{"--topic a:1 --topic a:2 --data " + cluster, "another number of partitions"},
		{"--override a --data " + cluster, "\n--override a: expected key=value"},
		{"--override log.dirs=x --data " + cluster, "use --data"},
		{"--override node.id=7 --brokers 3 --port 0 --data " + cluster, "cannot be overridden in a cluster"},
		{"--override num.partitions=many --brokers 3 --port 0 --data " + cluster, "num.partitions"},
		{"--brokers 51", "must be from 1 to 50"},
		{"--brokers 3 --port 60000", "must be at most 55533"},
		{"--brokers 3 --port 0 --data " + single, "holds the data of a single broker"},
		{"--brokers 2 --port 0 --data " + cluster, "of more than 2 brokers"},
		{"--data " + cluster, "holds the data of a cluster"},
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), strings.Fields(c.args), tool.IO{In: strings.NewReader(""), Out: &out, Err: &errs},
			func() {}); code == 0 || !strings.Contains("\n"+errs.String(), c.want) {
			t.Errorf("%s: code %d, %s", c.args, code, errs.String())
		}
	}
	if !maps.Equal(before, filesIn(t, cluster)) {
		t.Error("a refused start has changed files")
	}
}

// TestUpClusterFindsTakenPorts runs `gregor up` on ports that are in use. It must not mistake the
// existing listeners for its own brokers. It must fail and suggest a free port.
func TestUpClusterFindsTakenPorts(t *testing.T) {
	port := kit.FreePorts(t, 2)
	for _, busy := range []int{port, port + 1} {
		taken, err := net.Listen("tcp", fmt.Sprint("localhost:", busy))
		kit.Must(t, err)
		defer taken.Close()
	}
	for _, mode := range []string{"--brokers=1", "--brokers=2", "--secure"} {
		dir := filepath.Join(t.TempDir(), "my data")
		code, out, errs := tooltest.Run(t, Command(func() {}), "", mode, "--port", strconv.Itoa(port), "--data", dir)
		_, advice, _ := strings.Cut(errs, ": gregor up ")
		if code != 1 || !strings.Contains(errs, " is held by ") || out != "" {
			t.Fatalf("%s: exit code %d, %s%s", mode, code, out, errs)
		}
		advised := newOptions()
		kit.Must(t, advised.Parse(kit.ShellWords(t, advice)))
		if advised.port.Int() < port+2 || advised.data.Value() != dir || advised.secure.Seen() != (mode == "--secure") {
			t.Errorf("%s: want the same command with a free port, got %s", mode, errs)
		}
		if mode != "--brokers=1" && exists(dir, "") {
			t.Error("the directory of a cluster that was refused is made")
		}
	}
}
