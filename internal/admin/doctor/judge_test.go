package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/lag"
)

const nowMs = 1_000_000_000

// healthy returns the facts of a healthy cluster with three brokers. Its topic "t" has one
// partition, which ends at offset 10.
func healthy() *facts {
	f := &facts{Time: time.UnixMilli(nowMs), interval: 10 * time.Second, Quorum: &quorum{Leader: 1}}
	for id := int32(1); id <= 3; id++ {
		b := &broker{
			ID: id, Address: fmt.Sprint("b:", id), Transactions: []transaction{},
			settings: settings{}, clock: &clockOffset{}, files: &fileUse{10, 10000},
		}
		for i := range b.Samples {
			b.Samples[i] = sample{
				Time: f.Time.Add(time.Duration(i) * f.interval), Dirs: []logDir{{Path: "/d", TotalBytes: 100 << 30, FreeBytes: 50 << 30}},
			}
		}
		f.Brokers = append(f.Brokers, b)
		f.Quorum.Voters = append(f.Quorum.Voters, voter{ID: id, CaughtUpMs: nowMs})
	}
	f.Topics = []*topic{
		{Name: "t", settings: settings{"min.insync.replicas": "2"},
			Partitions: []partition{{at("t", 0), 1, []int32{1, 2, 3}, []int32{1, 2, 3}}}},
	}
	return f
}

func TestEachFaultIsReportedByItsCheck(t *testing.T) {
	var (
		f *facts
		b *broker
		p *partition
		d *logDir
		s settings // the topic's settings
	)
	addGroup := func(kind, state string, from, to int64) (g *group) {
		for i, offset := range []int64{from, to} {
			g = &group{Type: kind, State: state, Positions: []lag.Position{{TopicPartition: at("t", 0), Offset: offset}}}
			g.lags = []lag.Lag{{Records: 10 - offset}}
			b.Samples[i].Groups = map[string]*group{"g": g}
		}
		return g
	}
	stand := func(offset, stillMs int64, l lag.Lag) {
		addGroup("classic", "Stable", offset, offset)
		g := b.Samples[0].Groups["g"]
		g.Positions[0].Times = lag.Times{AssignedMs: nowMs - stillMs, NowMs: nowMs}
		g.lags[0] = l
	}
	anonymous := func(listeners string) {
		for _, each := range f.Brokers {
			each.settings["authorizer.class.name"] = "StandardAuthorizer"
		}
		b.settings["super.users"] = "User:admin;User:ANONYMOUS"
		b.settings["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,SSL:SSL"
		b.settings["listeners"] = listeners
	}
	open := func(ageMs int64) {
		b.Samples[0].Open = []openTransaction{{at("t", 0), 7, 4, nowMs - ageMs}}
		b.Samples[1].Open = b.Samples[0].Open
	}
	coordinate := func(ageMs int64) {
		f.Brokers[1].Transactions = []transaction{{"x", 7, nowMs - ageMs, 60_000, []ident.TopicPartition{at("t", 0)}}}
	}
	for _, test := range []struct {
		name   string
		change func()
		want   string // the name and status of each check that reports a problem
		text   string // a part of the report
	}{
		{"healthy", func() {}, "", "No problems found.\n"},
		{"everybody is a super user", func() { anonymous("PLAINTEXT://:9092") }, "settings warning", "broker 1 (PLAINTEXT://:9092)"},
		{"everybody on the machine is", func() { anonymous("PLAINTEXT://127.0.0.1:9092") }, "", ""},
		{"a listener may require certificates", func() {
			anonymous("SSL://:9092")
			b.settings["listener.name.ssl.ssl.client.auth"] = hidden
		}, "settings note", "unless"},
		{"single broker", func() {
			f.Brokers, f.Quorum.Voters, p.Replicas, p.ISR = f.Brokers[:1], f.Quorum.Voters[:1], []int32{1}, []int32{1}
			s["min.insync.replicas"] = "1"
		}, "", ""},
		{"gap", func() { f.gaps = []gap{{checkDisks, "", "why"}} }, "disks not checked", "in what was checked. 1 of 16"},
		{"unreachable", func() { b.Unreachable = "refused" }, "listeners error", "at b:1: refused"},
		{"same address", func() { b.Address = "b:2" }, "listeners error", "Brokers 1 and 2"},
		{"fenced", func() { b.Fenced = true }, "fenced-brokers warning", "Broker 1"},
		{"no controller", func() { f.Quorum.Leader = -1 }, "quorum error", ""},
		{"voter behind", func() { f.Quorum.Voters[2].CaughtUpMs = -1 }, "quorum warning", "controller 3"},
		{"even quorum", func() { f.Quorum.Voters = f.Quorum.Voters[:2] }, "quorum note", ""},
		{"not healthy", func() { b.notReady = map[string]string{"/health": "why"} }, "health error", `"why"`},
		{"offline", func() { p.Leader, p.ISR = -1, nil }, "offline-partitions error", "t-0 (replicas [1 2 3])"},
		{"offline for good", func() { p.Leader, p.ISR = -1, nil }, "offline-partitions error", "--bootstrap-server"},
		{"lagging", func() { p.ISR = p.ISR[:2] }, "replicas warning", "Broker 3 is out of sync"},
		{"below minimum", func() { p.ISR = p.ISR[:1] }, "replicas warning, min-insync-replicas error", "1 error, 2 warnings."},
		{"minimum equals factor", func() { s["min.insync.replicas"] = "3" }, "min-insync-replicas warning", "equals"},
		{"minimum above factor", func() { s["min.insync.replicas"] = "4" }, "min-insync-replicas warning", "above"},
		{"minimum of one", func() { s["min.insync.replicas"] = "1" }, "min-insync-replicas note", ""},
		{"disk offline", func() { d.Offline = true }, "disks error", "offline"},
		{"disk full", func() { d.FreeBytes = 1 << 30 }, "disks error", "1.0 GiB free (1%)"},
		{"disk nearly full", func() { d.FreeBytes = 9 << 30 }, "disks warning", ""},
		{"disk fills fast", func() { d.LogBytes = 10 << 20 }, "disks warning", "At 1.0 MiB/s it is full in 14 hours"},
		{"disk fills slowly", func() { d.LogBytes = 1 << 20 }, "disks note", "5 days"},
		{"logs shrink", func() { b.Samples[0].Dirs[0].LogBytes = 1 << 30 }, "", ""},
		{"stuck", func() { addGroup("share", "Stable", 3, 3) }, "groups warning", "t-0 (lag 7)"},
		{"advancing", func() { addGroup("classic", "Stable", 3, 4) }, "", ""},
		{"before a marker", func() { stand(9, 1e6, lag.Lag{Offsets: 1}) }, "", ""},
		{"stuck at the last record", func() { stand(9, 1e5, lag.Lag{Records: 1, WaitMs: 1e6}) }, "groups warning", "1m50s"},
		{"sink between commits", func() { stand(3, 50_000, lag.Lag{Records: 7, WaitMs: 1e6}) }, "groups note", "(lag 7)"},
		{"first record after a pause", func() { stand(9, 1e6, lag.Lag{Records: 1, WaitMs: 500}) }, "groups note", "(lag 1)"},
		{"no commit", func() { stand(-1, 1e5, lag.Lag{Records: 2, WaitMs: 1e5}) }, "groups warning", "no commit yet"},
		{"deleted unread", func() { stand(3, 1e6, lag.Lag{Offsets: 7, Deleted: 7}) }, "groups note", "t-0 (7 offsets)"},
		{"unknown lag", func() { stand(3, 1e6, lag.NotKnown()) }, "", ""},
		{"classic streams at Kafka", func() { addGroup("classic", "Stable", 3, 3).protocol = "stream" }, "groups note", "(lag 7)"},
		{"unsubscribed", func() { addGroup("consumer", "Stable", 3, 3).assigned = map[string]bool{} }, "", ""},
		{"streams between commits", func() { addGroup("streams", "Stable", 3, 3) }, "groups note", "kafka-streams-groups"},
		{"streams not ready", func() { addGroup("streams", "NotReady", 10, 10) }, "groups warning", "source topics"},
		{"no members", func() { addGroup("classic", "Empty", 3, 3) }, "groups note", "without members"},
		{"rebalancing", func() { addGroup("consumer", "Reconciling", 10, 10) }, "groups warning", "rebalancing"},
		{"hanging", func() { open(1e6) }, "transactions error", "t-0 (producer 7, start offset 4)"},
		{"young transaction", func() { open(1000) }, "", ""},
		{"old timestamps", func() { open(1e6); coordinate(1000) }, "", ""},
		{"opened between samples", func() { open(1e6); b.Samples[0].Open = nil }, "", ""},
		{"coordinator not asked", func() {
			open(1e6)
			f.Brokers[1].Transactions, f.gaps = nil, []gap{{checkTransactions, "broker 2", "why"}}
		}, "transactions not checked", "broker 2: why."},
		{"overdue", func() { coordinate(1e6) }, "transactions warning", "past their timeout"},
		{"contradiction", func() {
			b.settings = settings{"broker.heartbeat.interval.ms": "9", "broker.session.timeout.ms": "8"}
		}, "settings warning", "fenced between"},
		{"too few brokers", func() { b.settings["offsets.topic.replication.factor"] = "4" }, "settings warning", "groups will fail"},
		{"difference", func() { b.settings["num.partitions"] = "4" }, "settings warning", "num.partitions differs"},
		{"small buffer", func() { b.settings["socket.send.buffer.bytes"] = "102400" }, "settings note", "round trip"},
		{"one audit log", func() { b.settings["audit.log.file"] = "a" }, "settings warning", "no audit.log.file"},
		{"audit logs at different paths", func() {
			for _, each := range f.Brokers {
				each.settings["audit.log.file"] = each.Address
			}
		}, "", ""},
		{"one remote store", func() { b.settings["remote.log.storage.system.enable"] = "true" }, "settings warning", "enable differs"},
		{"one rack", func() { b.Rack = new("a") }, "settings warning", "broker 2, broker 3"},
		{"unclean", func() { s["unclean.leader.election.enable"] = "true" }, "settings warning", "durability"},
		{"clock", func() { b.clock = &clockOffset{time.Minute, time.Minute} }, "clocks warning", "broker 1 is 60 seconds ahead"},
		{"slow answer", func() { b.clock = &clockOffset{-time.Minute, time.Minute} }, "", ""},
		{"files used up", func() { b.files.open = 9900 }, "file-limits error", ""},
		{"many files", func() { b.files.open = 8500 }, "file-limits warning", ""},
		{"low file limit", func() { b.files.limit = 1024 }, "file-limits note", ""},
		{"control characters", func() { p.Leader, p.Topic = -1, "a\n\x1b[2J" }, "offline-partitions error", `a\u000a\u001b[2J-0`},
	} {
		t.Run(test.name, func(t *testing.T) {
			f = healthy()
			b, p, d, s = f.Brokers[0], &f.Topics[0].Partitions[0], &f.Brokers[0].Samples[1].Dirs[0], f.Topics[0].settings
			test.change()
			if r := judge(f); notOK(r) != test.want || !strings.Contains(r.text(), test.text) {
				t.Errorf("want %q with %q, got\n%s", test.want, test.text, r.text())
			}
		})
	}
}

func notOK(r Report) string {
	var list []string
	for _, c := range r.Checks {
		if c.Status != StatusOK {
			list = append(list, c.Name+" "+string(c.Status))
		}
	}
	return strings.Join(list, ", ")
}

// text is the report as the command prints it.
func (r Report) text() (text string) {
	for _, line := range r.Lines() {
		text += tool.Cell(line) + "\n"
	}
	return text
}

func TestEveryKindIsAFinding(t *testing.T) {
	for _, d := range health.Kinds() {
		tally := health.Tally{
			Kind: d.Kind, Count: 1, Examples: []health.Example{{Subject: "orders-0", Detail: "the cause", AgeSeconds: 7200}},
		}
		found := judgeProblems(&facts{Brokers: []*broker{{ID: 3, Problems: []health.Tally{tally}}}})
		if len(found) != 1 || found[0].Advice != d.Advice || string(found[0].Severity) != string(d.Severity) {
			t.Fatalf("%s gives %+v", d.Kind, found)
		}
		if want := "broker 3, orders-0, for 2 hours: the cause"; found[0].Affected[0] != want {
			t.Errorf("%s affects %q, want %q", d.Kind, found[0].Affected, want)
		}
	}
}

func TestFindingsNameExactlyTheirPartitions(t *testing.T) {
	f := healthy()
	f.Topics[0].Partitions = append(f.Topics[0].Partitions,
		partition{at("t", 1), -1, []int32{1}, nil}, partition{at("t", 2), 1, []int32{1, 2}, []int32{1}})
	f.Brokers[0].Problems = []health.Tally{{Kind: "new", Count: 2, Examples: []health.Example{{Subject: "t-0"}, {Subject: "/data/disk-1"}}}}
	for index, found := range []findings{judgeProblems(f), judgeOffline(f), judgeReplicas(f)} {
		if got, want := found[0].Targets.Partitions, at("t", int32(index)); len(got) != 1 || got[0] != want {
			t.Errorf("%q means %v, want %v", found[0].Problem, got, want)
		}
	}
}
