package controller

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/ident"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// logsWorld is a controller state machine with one partition, t-0. Its simulated brokers report the
// state of their logs, which the controller uses to elect a leader.
type logsWorld struct {
	*scenario
	t        *testing.T
	silent   []int32 // brokers that do not report their logs to the controller
	running  map[int32]bool
	starts   byte
	warnings []string
}

// restart describes what a restarted broker says about its last shutdown and its disk when it
// registers.
type restart struct {
	clean   bool
	intact  bool
	newDisk bool
	// listeners are the names of the listeners that the broker registers.
	listeners []string
}

const sessionMs = 9000 // the default of broker.session.timeout.ms

// inEachCluster runs a test with eligible leader replicas, without them, and with the oldest
// metadata.version.
func inEachCluster(t *testing.T, test func(*logsWorld)) {
	for name, levels := range map[string]map[string]int16{
		"elr":    DefaultLevels(metadata.MaxMetadataVersion),
		"no elr": {metadata.MetadataVersionFeature: metadata.MaxMetadataVersion},
		"3.3":    {metadata.MetadataVersionFeature: metadata.MinMetadataVersion},
	} {
		t.Run(name, func(t *testing.T) {
			w := &logsWorld{scenario: newScenario(t, nil), t: t, running: map[int32]bool{}}
			w.scenario.start(t, metadata.NewImage("C"))
			w.scenario.decide(t, decision{records: recordsOf(FeatureRecords(levels))})
			test(w)
		})
	}
}

func (w *logsWorld) apply(d decision) kmsg.Response {
	w.t.Helper()
	for _, warning := range append(d.warnings, w.m.electionWarnings(d.records)...) {
		w.warnings = append(w.warnings, fmt.Sprint(warning.message, " ", warning.attrs))
	}
	// Encode and decode the records, to drop the fields that the current metadata.version lacks.
	for i, value := range encode(w.m.hard.image, d.records) {
		r, err := metadata.Parse(value)
		if err != nil {
			w.t.Fatal(err)
		}
		d.records[i] = r.Record
	}
	w.scenario.decide(w.t, d)
	return d.reply
}

func (w *logsWorld) ask(req kmsg.Request) kmsg.Response {
	w.t.Helper()
	return w.apply(w.m.request(w.e, w.from, req))
}

// create starts brokers, and creates the topic on them.
func (w *logsWorld) create(replicas ...int32) {
	for _, id := range replicas {
		w.register(id, restart{})
		w.unfence(id)
	}
	req := createRequest("t")
	req.Topics[0].NumPartitions, req.Topics[0].ReplicationFactor = -1, -1
	req.Topics[0].ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: replicas}}
	if err := codeOf(w.ask(req)); err != nil {
		w.t.Fatal(err)
	}
}

func (w *logsWorld) tryRegister(id int32, how restart) error {
	w.starts++
	req := kmsg.NewPtrBrokerRegistrationRequest()
	req.Version, req.BrokerID, req.ClusterID = 4, id, "C"
	req.IncarnationID = [16]byte{0: 200, 1: w.starts}
	req.LogDirs = [][16]byte{dirID(id)}
	if how.newDisk {
		req.LogDirs = [][16]byte{dirID(id + 100)}
	}
	for name, r := range SupportedFeatures() {
		req.Features = append(req.Features, kmsg.BrokerRegistrationRequestFeature{
			Name: name, MinSupportedVersion: r.Min, MaxSupportedVersion: r.Max,
		})
	}
	for _, name := range how.listeners {
		req.Listeners = append(req.Listeners, kmsg.BrokerRegistrationRequestListener{Name: name, Host: "localhost", Port: 9092})
	}
	intactSince := int64(-1)
	if how.clean {
		req.PreviousBrokerEpoch = w.epoch(id)
	}
	if how.intact {
		intactSince = w.epoch(id)
	}
	if !slices.Contains(w.silent, id) {
		logreport.Announce(req, intactSince)
	}
	return kerr.ErrorForCode(w.ask(req).(*kmsg.BrokerRegistrationResponse).ErrorCode)
}

func (w *logsWorld) register(id int32, how restart) {
	w.t.Helper()
	if err := w.tryRegister(id, how); err != nil {
		w.t.Fatal(err)
	}
}

func (w *logsWorld) epoch(id int32) int64 { return w.m.hard.image.Broker(id).Epoch }

func (w *logsWorld) unfence(id int32) {
	w.running[id] = true
	w.ask(&kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: w.epoch(id), CurrentMetadataOffset: w.m.hard.image.Offset()})
}

// kill crashes the brokers in the given order, so the last one listed is the partition's last
// leader.
func (w *logsWorld) kill(ids ...int32) {
	for _, id := range ids {
		delete(w.running, id)
		w.apply(w.m.lost(w.e, id, w.epoch(id)))
	}
}

func (w *logsWorld) partition() *metadata.Partition { return w.m.hard.image.Partition("t", 0) }

func logWith(epoch int32, end int64) logreport.Log {
	return logreport.Log{LastEpoch: epoch, HighestEpoch: epoch, EndOffset: end}
}

func logIn(state logreport.State) logreport.Log {
	return logreport.Log{State: state, LastEpoch: -1, HighestEpoch: -1}
}

func (w *logsWorld) reportOf(id int32, l logreport.Log) *logreport.Request {
	l.TopicID, l.LeaderEpoch = w.m.hard.image.Topic("t").ID, w.partition().LeaderEpoch
	return &logreport.Request{BrokerID: id, BrokerEpoch: w.epoch(id), Logs: []logreport.Log{l}}
}

func (w *logsWorld) report(id int32, l logreport.Log) { w.ask(w.reportOf(id, l)) }

// start registers a broker, reports its log l to the controller, and unfences the broker. Brokers
// in w.silent skip the report.
func (w *logsWorld) start(id int32, how restart, l logreport.Log) {
	w.t.Helper()
	w.register(id, how)
	if !slices.Contains(w.silent, id) {
		w.report(id, l)
	}
	// With an old metadata.version, every ISR change bumps the leader epoch. The brokers must then
	// report the state of their logs again.
	for broker, r := range w.m.soft.reports.logs[ident.TopicIDPartition{TopicID: w.m.hard.image.Topic("t").ID, Partition: 0}] {
		if r.LeaderEpoch != w.partition().LeaderEpoch {
			w.report(broker, r.Log)
		}
	}
	w.unfence(id)
}

// pass lets time pass while the running brokers send heartbeats.
func (w *logsWorld) pass(ms int64) {
	for end := w.e.nowMs + ms; ; {
		for id := range w.running {
			w.unfence(id)
		}
		d, next := w.m.tick(w.e)
		w.apply(d)
		if w.e.nowMs == end && next > 0 {
			return
		}
		w.e.nowMs = min(w.e.nowMs+next, end)
	}
}

func (w *logsWorld) failover() { w.scenario.start(w.t, w.m.hard.image) }

func uncleanElection() *kmsg.ElectLeadersRequest {
	return &kmsg.ElectLeadersRequest{
		Version: 2, ElectionType: electionUnclean, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: []int32{0}}},
	}
}

func electionError(resp kmsg.Response) error {
	return kerr.ErrorForCode(resp.(*kmsg.ElectLeadersResponse).Topics[0].Partitions[0].ErrorCode)
}

func (w *logsWorld) force() error { return electionError(w.ask(uncleanElection())) }

func (w *logsWorld) configure(name, value string) {
	w.apply(decision{
		records: []metadata.Record{
			&metadata.ConfigRecord{ResourceType: int8(metadata.TopicConfig), ResourceName: "t", Name: name, Value: &value},
		},
	})
}

func (w *logsWorld) assignDir(id int32, dir metadata.UUID) {
	w.ask(&kmsg.AssignReplicasToDirsRequest{
		BrokerID: id, BrokerEpoch: w.epoch(id), Directories: []kmsg.AssignReplicasToDirsRequestDirectory{{
			ID: dir, Topics: []kmsg.AssignReplicasToDirsRequestDirectoryTopic{{
				TopicID: w.m.hard.image.Topic("t").ID, Partitions: make([]kmsg.AssignReplicasToDirsRequestDirectoryTopicPartition, 1),
			}},
		}},
	})
}

func (w *logsWorld) wantLeader(want int32, when string) {
	w.t.Helper()
	if p := w.partition(); p.Leader != want {
		w.t.Fatalf("%s: leader %d, want %d: %+v", when, p.Leader, want, p)
	}
}

func (w *logsWorld) wantWarning(parts ...string) {
	w.t.Helper()
	hasAll := func(line string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
	}
	if !slices.ContainsFunc(w.warnings, hasAll) {
		w.t.Fatalf("no warning has %q: %q", parts, w.warnings)
	}
}

// After all replicas lose power, the controller waits indefinitely until each has reported the end
// of its log. It elects the replica whose last record has the highest leader epoch. The highest end
// offset breaks a tie.
func TestMostCompleteReplicaWins(t *testing.T) {
	for name, c := range map[string]struct {
		logs [3]logreport.Log
		want int32
	}{
		"the longest":                 {[3]logreport.Log{logWith(0, 90), logWith(0, 100), logWith(0, 50)}, 2},
		"a later epoch before length": {[3]logreport.Log{logWith(1, 90), logWith(0, 100), logWith(0, 50)}, 1},
		"not the lost last leader":    {[3]logreport.Log{logWith(0, 90), logWith(0, 100), logIn(logreport.Lost)}, 2},
		"not the empty last leader":   {[3]logreport.Log{logWith(0, 100), logWith(0, 100), logWith(-1, 0)}, 1},
		"records that were deleted":   {[3]logreport.Log{logWith(1, 90), logWith(-1, 500), logWith(0, 50)}, 2},
		"never any records":           {[3]logreport.Log{logIn(logreport.Lost), logWith(-1, 0), logWith(-1, 0)}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			inEachCluster(t, func(w *logsWorld) {
				w.create(1, 2, 3)
				w.kill(1, 2, 3)
				w.start(3, restart{}, c.logs[2])
				w.start(1, restart{}, c.logs[0])
				w.pass(10 * sessionMs)
				w.wantLeader(none, "before broker 2 has reported")
				w.wantWarning("wait for replicas", "gregor recover --bootstrap-server", "t-0", "brokers [2]")
				if len(w.warnings) > 3 {
					w.t.Fatalf("%d warnings in 90 s", len(w.warnings))
				}
				w.start(2, restart{}, c.logs[1])
				w.wantLeader(c.want, "after all reports")
				w.wantWarning("electing the most complete", "t-0")
			})
		})
	}
}

// A replica whose log cannot be opened may be the most complete one, so the controller postpones
// the leader election. Once the broker declares that log lost, the controller elects another
// replica.
func TestUnreadableLogIsAwaited(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.kill(1, 2)
		w.start(1, restart{}, logWith(0, 10))
		w.start(2, restart{}, logIn(logreport.Unreadable))
		w.wantLeader(none, "while a log is unreadable")
		if !w.m.hard.image.HasDirectories() {
			return
		}
		w.assignDir(2, metadata.DirLost)
		w.report(1, logWith(0, 10))
		w.report(2, logIn(logreport.Unreadable))
		w.wantLeader(1, "after the log was declared lost")
	})
}

// Brokers report how far their logs reach, so that the controller can elect the most complete
// replica. A report no longer counts after the broker restarts, the leader epoch changes, or
// another controller takes over.
func TestOutdatedReportsDoNotCount(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.kill(1, 2)
		w.start(1, restart{}, logWith(0, 100))
		old := w.reportOf(1, logWith(0, 100))
		w.kill(1)
		w.register(1, restart{})
		w.unfence(1)
		w.start(2, restart{}, logWith(0, 50))
		if code := w.ask(old).(*logreport.Response).ErrorCode; code != kerr.StaleBrokerEpoch.Code {
			w.t.Fatalf("the report of an earlier process got error %d", code)
		}
		w.wantLeader(none, "after a restart of broker 1")
		early := w.reportOf(1, logWith(0, 100))
		early.Logs[0].LeaderEpoch--
		w.ask(early)
		w.wantLeader(none, "after a report of an earlier leader epoch")
		w.failover()
		w.report(1, logWith(0, 10))
		w.wantLeader(none, "after a failover")
		w.report(2, logWith(0, 50))
		w.wantLeader(2, "after both have reported again")
	})
}

// The last leader shuts down cleanly, but returns with a new disk. The clean shutdown must not get
// it elected.
func TestCleanStopWithoutTheDirectory(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.configure(keyMinISR, "2")
		w.kill(1, 2, 3)
		w.register(3, restart{clean: true, newDisk: true})
		if w.m.hard.image.HasDirectories() {
			w.assignDir(3, dirID(103))
		} else {
			w.report(3, logIn(logreport.Lost))
		}
		w.unfence(3)
		w.wantLeader(none, "with only the new disk")
		w.report(3, logWith(-1, 0))
		w.start(1, restart{clean: true}, logWith(0, 90))
		w.start(2, restart{clean: true}, logWith(0, 100))
		w.wantLeader(2, "with all brokers")
	})
}

// All replicas crash, and the last leader returns with its log intact, because only its process
// died. The controller waits a grace period for the other brokers, and then elects the most
// complete live replica. This must also work across a controller failover.
func TestIntactLastLeaderEndsTheWait(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.kill(1, 2, 3)
		w.start(3, restart{intact: true}, logWith(0, 100))
		w.failover()
		w.report(3, logWith(0, 100))
		w.start(2, restart{}, logWith(0, 101))
		w.pass(sessionMs - 1)
		w.report(3, logWith(0, 100))
		w.wantLeader(none, "during the grace")
		w.pass(1)
		w.wantLeader(2, "after the grace")
	})
}

// The last leader restarts after a crash that may have lost records. A later, harmless restart must
// not make its log count as complete. Another replica has lost nothing, but was lagging. So the
// controller must wait for the third replica.
func TestSecondRestartDoesNotMakeALogIntact(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3)
		w.kill(1)
		w.tellProgress(0, 30)
		w.kill(2, 3)
		w.start(3, restart{intact: true}, logWith(0, 100))
		w.kill(3)
		w.start(3, restart{}, logWith(0, 40))
		w.kill(3)
		w.failover()
		w.start(3, restart{intact: true}, logWith(0, 40))
		w.start(1, restart{intact: true}, logWith(0, 30))
		w.pass(10 * sessionMs)
		w.wantLeader(none, "while broker 2 is down")
	})
}

// A leader that was elected uncleanly later shuts down cleanly. Its log counts as complete, so it
// leads again as soon as it restarts.
func TestCleanStopAfterAnUncleanElection(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.kill(1, 2)
		w.start(1, restart{}, logWith(0, 100))
		w.start(2, restart{}, logWith(0, 50))
		w.kill(2, 1)
		w.register(1, restart{clean: true})
		w.unfence(1)
		w.wantLeader(1, "without any report")
	})
}

// After a restart, a partition's only replica becomes leader at once, without reporting the state
// of its log. But if it reports that the log is lost, it is not elected until the log is back, even
// after a controller failover.
func TestSoleReplicaLeadsUnlessItsLogIsLost(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1)
		w.kill(1)
		w.register(1, restart{})
		w.unfence(1)
		w.wantLeader(1, "after a power failure")

		w.kill(1)
		w.register(1, restart{clean: true})
		w.report(1, logIn(logreport.Lost))
		w.failover()
		w.unfence(1)
		w.wantLeader(none, "without its log")
		w.report(1, logIn(logreport.Lost))
		w.pass(400_000)
		w.wantLeader(none, "however long it waits")
		w.wantWarning("have lost their logs", "gregor recover --bootstrap-server", "brokers [1]")

		w.kill(1)
		w.start(1, restart{clean: true}, logWith(0, 100))
		w.wantLeader(1, "with the log back")
	})
}

// If all replicas of a partition have lost their logs, the operator can accept the loss and force
// an election. The new leader may use a different log directory than before.
func TestOperatorCanGiveUpLostLogs(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.kill(1, 2)
		if err := w.force(); err != kerr.EligibleLeadersNotAvailable {
			w.t.Fatalf("an election without a live broker: %v", err)
		}
		w.start(1, restart{newDisk: true}, logIn(logreport.Lost))
		w.start(2, restart{newDisk: true}, logIn(logreport.Lost))
		w.wantLeader(none, "before the operator decides")
		if err := w.force(); err != nil {
			w.t.Fatal(err)
		}
		w.wantLeader(1, "after the election")
		p := w.partition()
		if p.RecoveryState != metadata.LeaderRecovering || !w.m.hard.image.Broker(1).IsOnlineDir(p.Dir(1)) {
			w.t.Fatalf("the leader is not recovering, or its directory is offline: %+v", p)
		}
	})
}

// An unclean election waits until the live replicas have reported their logs, and picks the most
// complete one. This holds both for a requested election and for
// unclean.leader.election.enable=true.
func TestUncleanElectionTakesTheMostComplete(t *testing.T) {
	prepare := func(w *logsWorld) {
		w.create(1, 2, 3, 4)
		w.kill(1, 2, 3)
		for id := int32(1); id <= 3; id++ {
			w.register(id, restart{})
			w.unfence(id)
		}
	}
	t.Run("on request", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			prepare(w)
			w.kill(4)
			w.report(1, logIn(logreport.Lost))
			w.report(2, logWith(0, 10))
			w.e.mayPostpone = true
			if d := w.m.request(w.e, Caller{}, uncleanElection()); !d.awaitsReports || len(d.records) > 0 {
				w.t.Fatalf("the election does not wait for broker 3: %+v", d)
			}
			w.report(3, logWith(0, 20))
			w.wantLeader(none, "before the request")
			if err := w.force(); err != nil {
				w.t.Fatal(err)
			}
			w.wantLeader(3, "after the request")
		})
	})
	t.Run("by the topic's setting", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			prepare(w)
			w.configure(keyUnclean, "true")
			w.kill(4)
			w.report(1, logWith(0, 10))
			w.report(2, logWith(0, 20))
			w.wantLeader(none, "before broker 3 has reported")
			w.kill(3)
			w.pass(sessionMs)
			w.wantLeader(2, "after broker 3 has ended")
		})
	})
}

// One replica has lost its log, and the other has not finished its initial replication. The
// controller must not elect the incomplete replica unless the operator forces it.
func TestUnfinishedCopyDoesNotWin(t *testing.T) {
	filling := logWith(0, 10)
	filling.State = logreport.Filling
	t.Run("after a loss", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			w.create(1, 2)
			w.kill(1, 2)
			w.start(1, restart{}, filling)
			w.start(2, restart{}, logIn(logreport.Lost))
			w.pass(sessionMs)
			w.wantLeader(none, "with only the unfinished copy")
			w.wantWarning("wait for replicas", "brokers [2]")
			if err := w.force(); err != nil {
				w.t.Fatal(err)
			}
			w.wantLeader(1, "after the operator has decided")
		})
	})
	t.Run("in a reassignment", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			w.create(1)
			w.register(2, restart{})
			w.unfence(2)
			w.ask(&kmsg.AlterPartitionAssignmentsRequest{Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{
				Topic: "t", Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2}}},
			}}})
			w.kill(1)
			w.start(1, restart{newDisk: true}, logIn(logreport.Lost))
			w.report(2, logWith(0, 10))
			w.wantLeader(none, "without the disk")
			w.kill(1)
			w.start(1, restart{}, logWith(0, 100))
			w.wantLeader(1, "with the disk back")
		})
	})
}

// Some brokers cannot report the state of their logs. If the last leader is such a broker, it is
// re-elected as in Kafka, unless its log directory was replaced.
func TestLastLeaderIsElectedWithoutReports(t *testing.T) {
	t.Run("the last leader", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			w.silent = []int32{2}
			w.create(1, 2)
			w.kill(1, 2)
			w.start(2, restart{}, logreport.Log{})
			w.wantLeader(2, "at once")
		})
	})
	t.Run("a follower", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			w.silent = []int32{1}
			w.create(1, 2, 3)
			w.kill(1, 2, 3)
			w.start(3, restart{}, logWith(0, 50))
			w.start(2, restart{}, logWith(0, 100))
			w.wantLeader(2, "after the reports of the other two")
		})
	})
	t.Run("a follower, and the last leader's log is lost", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			w.silent = []int32{1}
			w.create(1, 2, 3)
			w.kill(1, 2, 3)
			w.start(1, restart{}, logreport.Log{})
			w.start(2, restart{}, logWith(-1, 0))
			w.start(3, restart{}, logIn(logreport.Lost))
			w.wantLeader(none, "while the log of broker 1 is unknown")
			if err := w.force(); err != nil {
				w.t.Fatal(err)
			}
			w.wantLeader(1, "after the operator has decided")
		})
	})
	t.Run("a replaced directory", func(t *testing.T) {
		inEachCluster(t, func(w *logsWorld) {
			w.silent = []int32{1, 2}
			w.create(1, 2)
			w.kill(1, 2)
			w.start(2, restart{clean: true, newDisk: true}, logreport.Log{})
			if !w.m.hard.image.HasDirectories() {
				w.wantLeader(2, "where the metadata has no directories")
				return
			}
			w.assignDir(2, dirID(102))
			w.kill(2)
			w.start(2, restart{clean: true, newDisk: true}, logreport.Log{})
			w.wantLeader(none, "with a new disk")
		})
	})
}

// A broker reports a log with a higher leader epoch than the metadata, so the metadata must be
// stale. The controller removes the partition's leader until all replicas have reported, and raises
// the epoch above the log's. It also skips producer ids that may already be in use.
func TestMetadataOlderThanALog(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.report(2, logWith(7, 100))
		w.wantLeader(none, "after the report")
		w.wantWarning("metadata is older", "t-0")
		if epoch := w.partition().LeaderEpoch; epoch < 7+leaderEpochMargin {
			w.t.Fatalf("leader epoch %d", epoch)
		}
		if next := w.m.hard.image.NextProducerID(); next != metadata.ProducerIDMargin {
			w.t.Fatalf("next producer id %d, want %d", next, metadata.ProducerIDMargin)
		}
		w.report(1, logWith(0, 20))
		w.report(2, logWith(7, 100))
		w.wantLeader(2, "after all reports")
	})
}

// When a broker reports producer ids in use, the controller skips past them. Repeating the report
// skips no more. Implausibly high values must not exhaust the producer ids or leader epochs. A
// report about a partition that the broker does not host is ignored.
func TestReportedNumbersAreBounded(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1)
		for range 2 {
			w.ask(&logreport.Request{BrokerID: 1, BrokerEpoch: w.epoch(1), NextProducerID: 5000})
			if next := w.m.hard.image.NextProducerID(); next != 5000+metadata.ProducerIDMargin {
				w.t.Fatalf("next producer id %d, want %d", next, 5000+metadata.ProducerIDMargin)
			}
		}
		w.ask(&logreport.Request{BrokerID: 1, BrokerEpoch: w.epoch(1), NextProducerID: math.MaxInt64})
		if next := w.m.hard.image.NextProducerID(); next != maxReportedProducerID+metadata.ProducerIDMargin {
			w.t.Fatalf("next producer id %d after an absurd report", next)
		}
		w.register(2, restart{})
		before := w.m.hard.image.Offset()
		w.report(1, logWith(math.MaxInt32, 1))
		w.report(2, logWith(7, 1))
		unknown := w.reportOf(1, logWith(7, 1))
		unknown.Logs[0].Partition = -1
		unknown.Logs = append(unknown.Logs, logreport.Log{HighestEpoch: 7})
		w.ask(unknown)
		if after := w.m.hard.image.Offset(); after != before {
			w.t.Fatalf("%d records were written: %+v", after-before, w.partition())
		}
	})
}

// When a topic is deleted, the controller must forget what brokers have reported about its logs.
func TestReportsOfADeletedTopic(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.kill(1, 2)
		w.start(1, restart{}, logWith(0, 10))
		w.ask(&kmsg.DeleteTopicsRequest{TopicNames: []string{"t"}})
		w.pass(sessionMs)
		if r := w.m.soft.reports; len(r.logs)+len(r.partitions)+len(w.warnings) > 0 {
			w.t.Fatalf("reports %+v, warnings %q", r, w.warnings)
		}
	})
}

// A second process registers with the id and the directory ids of a broker, as if its disks were
// cloned. It is refused while the original broker is still connected.
func TestCloneIsNotRegistered(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1)
		w.from.IDInUse = true
		if err := w.tryRegister(1, restart{}); err != kerr.DuplicateBrokerRegistration {
			w.t.Fatalf("the clone's registration: %v", err)
		}
		w.wantLeader(1, "after the clone's attempt")
		delete(w.running, 1) // the machine has failed, and its connection is still open
		w.pass(2 * sessionMs)
		w.register(1, restart{})
	})
}
