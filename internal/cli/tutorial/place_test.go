package tutorial

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
	"gregor/test/kit"
)

// The tutorial's configuration files must use the chosen ports and directory. The cleanup must keep
// any files that the user has added to the directory.
func TestChosenDirectoryAndPortsAreUsed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), `my own\tutorial`)
	var s *stage
	var ports []int
	for ctx := kit.Context(t); s == nil; { // retry if another test takes a chosen port
		var err error
		ports, err = place{}.choosePorts()
		if err == nil {
			s, err = setStage(place{dir: dir, zookeeperPort: ports[0], port: ports[1]}, nil)
		}
		if err != nil && (ctx.Err() != nil || !strings.Contains(err.Error(), "is not available")) {
			t.Fatal(err)
		}
	}
	props, err := config.ReadProperties(filepath.Join(dir, "config", "server2.properties"))
	if err != nil || filepath.FromSlash(props["log.dirs"]) != filepath.Join(dir, "kafka-logs-2") ||
		props["listeners"] != "PLAINTEXT://localhost:"+strconv.Itoa(ports[3]) ||
		props["zookeeper.connect"] != "localhost:"+strconv.Itoa(ports[0]) {
		t.Errorf("got %v (%v), want the directory %s and the ports %v", props, err, dir, ports)
	}
	if err := os.WriteFile(filepath.Join(dir, "notes"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s.remove()
	if left, err := os.ReadDir(dir); len(left) != 1 || left[0].Name() != "notes" {
		t.Errorf("the directory has %v (%v), want only the user's file", left, err)
	}
}

func TestUnusablePlaceIsRefused(t *testing.T) {
	t.Chdir(tooltest.WriteFiles(t, map[string]string{"config": "the user's"}))
	l, err := net.Listen("tcp", "localhost:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, taken, _ := net.SplitHostPort(l.Addr().String())
	for args, want := range map[string]string{
		"--dir .":                             "is not empty",
		"--dir config":                        "give a new or empty directory",
		"--dir a,b":                           "comma",
		"--port 65534":                        "must be from 0 to 65532",
		"--dir new --port " + taken:           "port " + taken + " is not available",
		"--port 20000 --zookeeper-port 20002": "the brokers need the ports 20000 to 20002",
		"--zookeeper-port 20000 --zookeeper localhost:" + taken: "give either",
	} {
		code, out, errs := tooltest.Run(t, Command(func() []string { return nil }), "", strings.Fields(args)...)
		if left, _ := os.ReadDir("."); code == 0 || !strings.Contains(errs, want) || len(left) != 1 {
			t.Errorf("%s: exit code %d and files %v, want %q and no change:\n%s%s", args, code, left, want, out, errs)
		}
	}
}
