package up

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/config"
)

func TestClusterStatusText(t *testing.T) {
	for want, s := range map[string]clusterStatus{
		"controller 2 | brokers 1 2 3 of 3 | topics 4 | under-replicated 0":                {controller: 2, brokers: []int32{1, 2, 3}, of: 3, topics: 4},
		"no controller | no broker serves | topics 0 | under-replicated 0":                 {controller: -1, of: 3},
		"controller 1 | brokers 1 of 3 | topics 1 | under-replicated 5 | without leader 2": {controller: 1, brokers: []int32{1}, of: 3, topics: 1, under: 5, leaderless: 2},
	} {
		if s.String() != want {
			t.Errorf("%q, want %q", s.String(), want)
		}
	}
}

// What up writes for its brokers is a configuration that can be started, for every number of them.
func TestUpLayout(t *testing.T) {
	for n := 2; n <= maxBrokers; n++ {
		dir := t.TempDir()
		l, err := layOut(n, 9092, dir)
		if err != nil {
			t.Fatal(err)
		}
		if err := l.write(); err != nil {
			t.Fatal(err)
		}
		controllers := 0
		for id := 1; id <= n; id++ {
			props, err := config.ReadProperties(l.file(id))
			if err != nil {
				t.Fatal(err)
			}
			v, warnings, err := config.ParseBroker(props)
			if err != nil || len(warnings) > 0 {
				t.Fatalf("broker %d of %d: %v, %v", id, n, err, warnings)
			}
			q, err := v.Quorum()
			if err != nil || len(q.Voters) != min(n, maxVoters) || v.Int("min.insync.replicas") > v.Int("default.replication.factor") {
				t.Errorf("broker %d of %d: %v, %v", id, n, q, err)
			}
			if v.Roles().Controller {
				controllers++
			}
		}
		if controllers != min(n, maxVoters) {
			t.Errorf("%d brokers: %d controllers", n, controllers)
		}
	}
}

func TestUpRefuses(t *testing.T) {
	single, cluster := t.TempDir(), t.TempDir()
	if err := os.WriteFile(filepath.Join(single, "meta.properties"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	l, err := layOut(3, 9092, cluster)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.write(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ args, want string }{
		{"--brokers 0", "must be from 1 to 50"},
		{"--registry-port on", "must be from 0 to 65535, or off"},
		{"--brokers 51", "must be from 1 to 50"},
		{"--brokers 3 --port 60000", "must be at most 55533"},
		{"--brokers 3 --port 0 --data " + single, "holds the data of a single broker"},
		{"--brokers 2 --port 0 --data " + cluster, "of more than 2 brokers"},
		{"--data " + cluster, "holds the data of a cluster"},
	} {
		var out, errs bytes.Buffer
		if code := run(t.Context(), strings.Fields(c.args), tool.IO{In: strings.NewReader(""), Out: &out, Err: &errs}, func() {}); code == 0 || !strings.Contains(errs.String(), c.want) {
			t.Errorf("%s: code %d, %s", c.args, code, errs.String())
		}
	}
}

// TestUpClusterFindsTakenPorts: a second cluster at the ports of the first must not take the first one for itself.
func TestUpClusterFindsTakenPorts(t *testing.T) {
	taken, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := taken.Addr().(*net.TCPAddr).Port
	dir := filepath.Join(t.TempDir(), "data")
	l := layout{brokers: 2, dir: dir, clientPorts: []int{port, port}, quorumPorts: []int{port, port}}
	var out, errs bytes.Buffer
	code := runCluster(t.Context(), l, dir, "WARN", tool.IO{In: strings.NewReader(""), Out: &out, Err: &errs})
	if want := fmt.Sprintf("gregor up: port %d is held by ", port); code != 1 || !strings.HasPrefix(errs.String(), want) || out.Len() > 0 {
		t.Errorf("exit code %d, %s%s", code, out.String(), errs.String())
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Error("the directory of a cluster that was refused is made")
	}
}
