package server

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/cli/process"
	"gregor/internal/cli/tooltest"
)

func pids(servers []runningServer) (all []int) {
	for _, s := range servers {
		all = append(all, s.Pid)
	}
	return all
}

func TestBrokersAreFoundByTheirCommandLines(t *testing.T) {
	dir := tooltest.WriteFiles(t, map[string]string{
		"s.properties": "node.id=4\n",
		"controller.properties": "node.id=8\nprocess.roles=controller\ncontroller.listener.names=C\nlisteners=C://:9093\n" +
			"controller.quorum.voters=8@a:9093\n",
	})
	brokers := brokersAmong([]process.Running{
		{Pid: 1, Args: []string{"/repo/build/gregor", "server-start", "s.properties"}, Dir: dir},
		{Pid: 2, Args: []string{"/repo/build/gregor", "topics", "--list"}, Dir: dir},
		{Pid: 3, Args: []string{"gregor", "up"}, Dir: dir},
		{Pid: 4, Args: []string{"kafka-server-start.sh", "s.properties", "--override", "node.id=5"}, Dir: dir},
		{Pid: 5, Args: []string{"vi", "server-start"}, Dir: dir},
		{Pid: 6},
		{Pid: 8, Args: []string{"gregor", "run-class", "kafka.Kafka", "controller.properties"}, Dir: dir},
		{Pid: 9, Args: []string{"gregor", "server-start", "gone.properties"}, Dir: dir},
	})
	for _, c := range []struct {
		nodeID, role string
		want         []int
	}{
		{"", "", []int{1, 3, 4, 8, 9}},
		{"4", "", []int{1}},
		{"5", "broker", []int{4}},
		{"9", "", nil},
		{"", "controller", []int{1, 3, 4, 8}},
		{"", "broker", []int{1, 3, 4}},
		{"8", "broker", []int{8}}, // --node-id overrides --process-role
		{"", "gardener", nil},
	} {
		got := pids(slices.DeleteFunc(slices.Clone(brokers), func(s runningServer) bool { return !isNode(s, c.nodeID, c.role) }))
		if !slices.Equal(got, c.want) {
			t.Errorf("--node-id=%s --process-role=%s: %v, want %v", c.nodeID, c.role, got, c.want)
		}
	}
}

func TestZooKeepersAreFoundByTheirCommandLines(t *testing.T) {
	dir := tooltest.WriteFiles(t, map[string]string{"z.properties": "dataDir=/tmp/z\nclientPort=2182\n"})
	found := zookeepersAmong([]process.Running{
		{Pid: 1, Args: []string{"/repo/build/gregor", "zookeeper-server-start", "z.properties"}, Dir: dir},
		{Pid: 2, Args: []string{"/repo/build/gregor", "server-start", "z.properties"}, Dir: dir},
		{Pid: 3, Args: []string{"gregor", "zookeeper-shell", "localhost:2182"}, Dir: dir},
		{Pid: 4, Args: []string{"zookeeper-server-start.sh", "gone.properties"}, Dir: dir},
		{Pid: 5, Args: []string{"vi", "zookeeper-server-start"}, Dir: dir},
		{Pid: 6},
		{Pid: 8, Args: []string{"gregor", "zookeeper-server-start.sh", filepath.Join(dir, "z.properties")}, Dir: "/"},
	})
	var got []string
	for _, s := range found {
		got = append(got, s.id)
	}
	if want := []int{1, 4, 8}; !slices.Equal(pids(found), want) || !slices.Equal(got, []string{"2182", "", "2182"}) {
		t.Errorf("%v with the ports %q, want %v", pids(found), got, want)
	}
}

// The stop command does not stop the servers of other gregor installations, unless the user selects
// them by config file, by data directory or with --all.
func TestStopSparesOtherInstallationsByDefault(t *testing.T) {
	dir := tooltest.WriteFiles(t, map[string]string{
		"one.properties":             "node.id=1\nlog.dirs=data/one\n",
		"two.properties":             "node.id=1\nlog.dirs=elsewhere\n",
		"data/one/meta.properties":   "",
		"data/up/meta.properties":    "",
		"elsewhere/meta.properties":  "",
		"other/data/meta.properties": "",
	})
	mine, other := filepath.Join(dir, "mine", "gregor"), filepath.Join(dir, "other", "gregor")
	start := func(pid int, program, where string, args ...string) process.Running {
		return process.Running{Pid: pid, Program: program, Dir: filepath.Join(dir, where), Args: append([]string{"gregor"}, args...)}
	}
	brokers := brokersAmong([]process.Running{
		start(1, mine, "", "server-start", "one.properties"),
		start(2, other, "", "server-start", "two.properties"),
		start(3, mine, "", "up", "--data", "data/up"),
		start(4, other, "other", "up"),
		// For this process, the operating system does not report the executable's path.
		{Pid: 5, Dir: dir, Args: []string{other, "server-start", "one.properties"}},
	})
	for _, c := range []struct {
		name  string
		scope scope
		want  []int
	}{
		{"this program", scope{}, []int{1, 3}},
		{"--all", scope{all: true}, []int{1, 2, 3, 4, 5}},
		{"--config", scope{config: filepath.Join(dir, "two.properties")}, []int{2}},
		{"--data of one", scope{data: filepath.Join(dir, "data", "one")}, []int{1, 5}},
		{"--data above", scope{data: filepath.Join(dir, "data")}, []int{1, 3, 5}},
		{"--data of up by default", scope{data: filepath.Join(dir, "other", "data")}, []int{4}},
		{"both", scope{data: filepath.Join(dir, "data"), config: filepath.Join(dir, "two.properties")}, nil},
	} {
		c.scope.program = mine
		got := pids(slices.DeleteFunc(slices.Clone(brokers), func(s runningServer) bool { return !c.scope.has(s) }))
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestStopOptionsAreValidated(t *testing.T) {
	dir := t.TempDir()
	_, missing := os.Stat(dir + "/none")
	for args, want := range map[string]string{
		"--node-id 3 --data " + dir: "",
		"--node-id=3 --all":         "",
		"--node-id=":                "option node-id requires an argument",
		"--nothing=3":               "nothing is not a recognized option",
		"--config " + dir + "/none": "--config: " + missing.Error(),
	} {
		var id string
		s := stopCommand{options: map[string]*string{"--node-id": &id}}
		err := s.parse(strings.Fields(args))
		if want == "" && (err != nil || id != "3") || want != "" && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%s: node id %q, %v, want %q", args, id, err, want)
		}
	}
}

// If a server's working directory is unknown, the stop command must not resolve the server's
// relative paths against its own working directory. It could stop the wrong server.
func TestStopDoesNotGuessTheWorkingDirectory(t *testing.T) {
	dir := tooltest.WriteFiles(t, map[string]string{"s.properties": "node.id=4\nlog.dirs=data\n", "data/meta.properties": ""})
	t.Chdir(dir)
	for _, s := range brokersAmong([]process.Running{
		{Args: []string{"/other/gregor", "server-start", "s.properties"}},
		{Args: []string{"/other/gregor", "up"}},
	}) {
		for _, c := range []scope{{config: filepath.Join(dir, "s.properties")}, {data: filepath.Join(dir, "data")}, {data: dir}} {
			if c.has(s) || isNode(s, "4", "") {
				t.Errorf("%v is stopped by %+v or as node 4", s.Args, c)
			}
		}
	}
}

func TestStopSwitchesHonourTheirValue(t *testing.T) {
	var s stopCommand
	if err := s.parse([]string{"--all=false", "--wait=true"}); err != nil || s.scope.all || !s.wait {
		t.Errorf("got all %v, wait %v and error %v, want only wait", s.scope.all, s.wait, err)
	}
	if err := s.parse([]string{"--wait=30"}); err == nil {
		t.Error("--wait=30 is accepted, although it sets no time limit")
	}
}
