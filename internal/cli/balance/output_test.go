package balance

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/admin/balance/plan"
	"gregor/internal/admin/balance/run"
	"gregor/internal/cli/screen"
)

func TestBrokerTableShowsTheLoadBeforeAndAfter(t *testing.T) {
	cluster := &plan.Cluster{Brokers: []plan.Broker{
		{ID: 1, Rack: "a", Dirs: []plan.Dir{{Path: "/one", Total: 10 << 20}}},
		{ID: 2, Rack: "b\n\x1b", Dirs: []plan.Dir{{Path: "/one", Total: plan.Unknown, Cordoned: true}, {Path: "/two", Offline: true}}},
		{ID: 3, Down: true},
	}}
	unchanged := plan.Load{Replicas: 1, Dirs: []plan.DirLoad{{Replicas: 1}, {}}}
	p := &plan.Plan{
		Before: []plan.Load{{Replicas: 8, Leaders: 4, Bytes: 8 << 20, Dirs: []plan.DirLoad{{Free: 2 << 20}}}, unchanged, {}},
		After:  []plan.Load{{Replicas: 6, Leaders: 4, Bytes: 6 << 20, Dirs: []plan.DirLoad{{Free: 4 << 20}}}, unchanged, {}},
	}
	want := `BROKER   RACK            REPLICAS   LEADERS   SIZE                 DISK USED    STATE
1        a               8 -> 6     4         8.0 MiB -> 6.0 MiB   80% -> 60%
2        b\u000a\u001b   1          0         0 B
  /one                   1                    0 B                               cordoned
  /two                   0                    0 B                               offline
3                        0          0         0 B                               down
`
	got := brokerTable(cluster, p, false)
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestTheTableOfALargeClusterIsShort(t *testing.T) {
	cluster := &plan.Cluster{}
	p := &plan.Plan{}
	for id := range int32(1000) {
		cluster.Brokers = append(cluster.Brokers, plan.Broker{ID: id})
		p.Before = append(p.Before, plan.Load{Replicas: 1000})
		p.After = append(p.After, plan.Load{Replicas: 999})
	}
	p.Before[777].Replicas = 0
	short := brokerTable(cluster, p, false)
	if strings.Count(short, "\n") > 30 || !strings.Contains(short, "\n777 ") ||
		!strings.Contains(short, "Before, a broker has 0 to 1000 replicas") {
		t.Errorf("want a few lines with the new broker and the ranges, got\n%s", short)
	}
	lines := strings.Count(brokerTable(cluster, p, true), "\n")
	if lines != 1001 {
		t.Errorf("with --verbose the table has %d lines, want 1001", lines)
	}
}

func TestThePlanNamesOnlyDirectoriesThatAReplicaGoesTo(t *testing.T) {
	stays := plan.Place{Broker: 1, Dir: "/a"}
	p := &plan.Plan{Moves: []plan.Move{
		{Topic: "t", From: []plan.Place{stays, {Broker: 2, Dir: "/a"}}, To: []plan.Place{{Broker: 2, Dir: "/b"}, stays}},
		{Topic: "t", Partition: 1, From: []plan.Place{stays}, To: []plan.Place{{Broker: 3}, {Broker: 4, Dir: `C:\logs`}}},
	}}
	for want, p := range map[string]*plan.Plan{
		`{"version":1,"partitions":[]}` + "\n": {},
		`{"version":1,"partitions":[
  {"topic":"t","partition":0,"replicas":[2,1],"log_dirs":["/b","any"]},
  {"topic":"t","partition":1,"replicas":[3,4],"log_dirs":["any","C:\\logs"]}
]}
`: p,
	} {
		var got strings.Builder
		err := writePlan(&got, p)
		if err != nil || got.String() != want {
			t.Errorf("got %s (%v), want %s", &got, err, want)
		}
	}
}

func TestProgressIsRedrawnOnATerminalAndRareInAFile(t *testing.T) {
	const first = "[####............]  25%  3 min left, 1/4 moves, 1.0 KiB of 4.0 KiB, 17 B/s"
	const waiting = "[####............]  25%  waiting for broker 3, 1/4 moves, 1.0 KiB of 4.0 KiB, 17 B/s"
	for terminal, want := range map[bool]string{
		true:  first + "\r\x1b[K" + waiting,
		false: first + "\n" + waiting + "\n" + waiting + "\n",
	} {
		var out strings.Builder
		bar := progressBar{screen: &screen.Screen{Out: &out, Terminal: terminal, Width: func() int { return 100 }}}
		p := run.Progress{Moves: 4, MovesDone: 1, Bytes: 4096, BytesDone: 1024, Rate: 17, Left: 3 * time.Minute}
		for second := range int64(25) {
			bar.show(p, time.Unix(second, 0))
			p.Waiting = "broker 3"
		}
		if out.String() != want {
			t.Errorf("terminal %v: got %q, want %q", terminal, out.String(), want)
		}
	}
}
