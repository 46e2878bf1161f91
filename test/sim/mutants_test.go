package sim

import (
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gregor/test/source/mutants"
)

var mutantWorlds = flag.Int("sim.mutants", 0, "in how many worlds each mutation of the program has to be found; 0: leave them out")

// mutation is a deliberate, plausible bug. The simulation's checks must find it when the simulation
// runs with faults that trigger it.
type mutation struct {
	// name is shared by consecutive mutations that make one bug together, because the program has
	// several guards against it.
	name     string
	file     string // the source file, relative to internal/
	old, new string // the text to replace, which must occur exactly once, and its replacement
	// args holds extra flags for the simulation, separated by "; ". For a bug that random runs
	// rarely expose, the flags select a specific test.
	args string
}

// mutations lists the deliberate bugs that the simulation must find. The following bugs are left
// out, because even a thousand runs are unlikely to expose them:
//   - A voter that has lost its disk does not force a new epoch when it rejoins
//     (raft.eventLoop.tickJoining). This matters only if an election happens just as it rejoins.
//   - A voter forgets its vote in a restart. This matters only if two candidates ask for votes in
//     the same epoch, which pre-votes and their order make very rare.
//   - A follower joins the ISR before it has reached the end of the previous leader's epoch. The
//     high watermark check keeps it out too, except just after an election.
//   - A leader that is elected and deposed in one iteration of the event loop still sends the first
//     entry of its term. Both raft.eventLoop.fillEmpty and offsetsOf prevent this, so a bug in only
//     one has no effect. TestElectedAndDeposedInOneTurn fails if both are broken.
var mutations = []mutation{
	{"acknowledge before the ISR has it", "storage/replica/leader.go",
		"if ld.inMaximal(id) ||", "if false &&", ""},
	{"count only the ISR, not who is about to be in it", "storage/replica/leader.go",
		"|| ld.proposed != nil && slices.Contains(ld.proposed.isr, id)", "", ""},
	{"an offset's commit acknowledges whatever epoch it was written in", "storage/replica/append.go",
		"ld.epoch != epoch", "false", "-sim.nodes=3; -sim.faults=isolate,pause,elect; -sim.await=0.5; -sim.every=400ms"},
	{"never tell a follower that its log diverges", "storage/replica/read.go",
		"if found < epoch || end < offset {", "if false {", ""},
	{"a broker that comes back stays in the ISR", "controller/registration.go",
		"records = append(records, m.withoutPrevious(e, m.startOf(old, req))...)", "", ""},
	{"elect any replica", "controller/partitionchange.go",
		"return (slices.Contains(c.isr, id) || len(c.isr) == 0 && slices.Contains(c.elr, id)) && c.canLead(id)",
		"return c.canLead(id)", ""},
	{"elect the shortest log", "controller/completeness.go",
		"return l.endOffset > other.endOffset", "return l.endOffset < other.endOffset", "-sim.power=2; -sim.faults=all down"},
	{"do not wait for all reports", "controller/completeness.go",
		"case logNotReported, logUnreadable:", "case logUnreadable:", "-sim.power=2; -sim.faults=all down"},
	{"take a change of an ISR that builds on an old one", "controller/alterpartition.go",
		"case want.PartitionEpoch < p.PartitionEpoch:", "case false:", "-sim.nodes=3; -sim.faults=one way; -sim.late=0.05"},
	{"promise before it is durable", "controller/journal/raft/send.go",
		"if needsSync(m.GetType()) != promising {", "if promising {",
		"-sim.nodes=3; -sim.power=1; -sim.faults=fuse,reassign,one way; -sim.metafuse; -sim.every=300ms"},
	{"do not sync the metadata log", "controller/journal/raft/metalog/log.go",
		"if err := seg.log.Sync(); err != nil {", "if err := error(nil); err != nil {", "-sim.power=1; -sim.faults=power,fuse,all down"},
	{"write the same batch twice", "storage/log/append.go",
		"if err != nil || !b.HasProducerID() {", "if err != nil || true {", ""},
	{"do not sync a partition's log", "storage/log/segment.go",
		"if err := s.syncRecords(); err != nil || !sealed {",
		"if err := error(nil); err != nil || !sealed {", "-sim.power=1; -sim.faults=power,fuse,all down"},
	{"a follower's session does not report new positions", "broker/fetch/session_read.go",
		"added.options.Replica.Again = !p.newPosition", "added.options.Replica.Again = true", ""},
	{"stream: take sent records for confirmed ones", "storage/replica/read.go",
		"ld.fetched(o.Replica, o.LeaderEpoch, o.Offset, end)", "ld.fetched(o.Replica, o.LeaderEpoch, o.From(), end)", inAWindow},
	{"stream: only confirm after a truncation", "storage/replica/fetcher/request.go",
		"if fp.flowing {\n\t\treturn fetchstream.Confirm", "if fp.sequence > 0 {\n\t\treturn fetchstream.Confirm", inAWindow},
	{"stream: do not say how many requests the leader has seen", "broker/fetch/stream.go",
		"s.requestNo-c.requestNo", "0", inAWindow},
	{"stream: never make room in the window", "broker/fetch/stream.go",
		"st.window.handledBefore(c.requestNo - terms.Unanswered)", "", inAWindow},
	{"stream: append what the old leader has sent", "storage/replica/follower.go",
		"if !f.IsCurrent() {", "if false {", inAWindow},
	{"stream: append what the old leader has sent", "storage/replica/become.go",
		"m.fetchers.Remove(old.follower)", "", inAWindow},
	{"stream: go on after a lost connection", "storage/replica/fetcher/machine.go",
		"sortFollowed(m.asking)\n\t}\n\tm.restart()", "sortFollowed(m.asking)\n\t}", inAWindow},
	{"stream: go on after a lost connection", "storage/replica/fetcher/response.go",
		"case m.stream.isOn && field.From(index) != fp.Next:", "case false:", inAWindow},
	{"stream: go on after a lost connection", "broker/fetch/session.go",
		"case s.epoch != body.SessionEpoch:", "case false:", inAWindow},

	// Each of the following mutants reintroduces a real bug that the simulation found.
	{"found: leave what a crash left in memory there", "storage/log/flush.go",
		"if end := l.EndOffset(); l.reaches", "if end := l.EndOffset(); false && l.reaches",
		"-sim.nodes=1; -sim.power=1; -sim.faults=fuse,power"},
	{"found: do not ask again when the connection breaks", "storage/replica/fetcher/machine.go",
		"if fp.state.isAsking() {", "if fp.state == fetchAskStart {", "-sim.power=2; -sim.faults=wipe,retention,one way; -sim.every=400ms"},
	{"found: a later epoch wins against committed records", "controller/completeness.go",
		" || c.isOverruled(id, l, candidate) {", " || false && c.isOverruled(id, l, candidate) {",
		"-test.run=TestCommittedRecordsOutliveALaterEpoch"},
	{"found: leave the replicas of a replaced disk offline", "storage/replica/lost.go",
		"case m.mayRefill(mp):", "case false && m.mayRefill(mp):", "-sim.power=2; -sim.faults=wipe"},
}

const inAWindow = "-test.run=TestFaultsInTheMiddleOfAWindow"

const moduleRoot = "../.."

func allMutants() (all []mutants.Mutant) {
	for _, m := range mutations {
		if len(all) == 0 || all[len(all)-1].Name != m.name {
			all = append(all, mutants.Mutant{Name: m.name})
		}
		last := &all[len(all)-1]
		last.Changes = append(last.Changes, mutants.Change{File: m.file, Old: m.old, New: m.new})
	}
	return all
}

// The text that each mutation replaces must still exist in the source code.
func TestMutationsFit(t *testing.T) {
	if _, err := mutants.WithSwitches(moduleRoot, allMutants()); err != nil {
		t.Error(err)
	}
}

// TestMutants builds one deliberate bug at a time into the broker, and checks that the simulation
// finds it. It takes minutes.
func TestMutants(t *testing.T) {
	if *mutantWorlds == 0 {
		t.Skip("needs -sim.mutants=N")
	}
	program := mutants.NewProgram(t, moduleRoot, allMutants())
	for _, m := range slices.CompactFunc(slices.Clone(mutations), func(a, b mutation) bool { return a.name == b.name }) {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			args := []string{"-test.run=TestSeeds", fmt.Sprintf("-sim.seeds=%d", *mutantWorlds)}
			if m.args != "" {
				args = append(args, strings.Split(m.args, "; ")...)
			}
			out, _ := program.Test(t, m.name, "test/sim", args...)
			found := regexp.MustCompile(`seed \d+: .*|panic: .*`).FindString(out)
			if found == "" {
				t.Fatalf("not found in %d worlds:\n%s", *mutantWorlds, out)
			}
			t.Log(found)
		})
	}
}
