package controller

import (
	"fmt"
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// tellProgress sends the AlterPartition request in which a leader reports its log end. If isr is
// empty, the ISR stays unchanged.
func (w *logsWorld) tellProgress(lastEpoch int32, end int64, isr ...int32) {
	w.t.Helper()
	topic, p := w.m.hard.image.Topic("t"), w.partition()
	if isr == nil {
		isr = p.ISR
	}
	change := kmsg.AlterPartitionRequestTopicPartition{LeaderEpoch: p.LeaderEpoch, PartitionEpoch: p.PartitionEpoch, NewISR: isr}
	logreport.Progress{EndOffset: end, LastEpoch: lastEpoch, Commits: len(isr) >= w.m.rules(w.e, topic).minISR}.AddTo(&change)
	resp := w.ask(&kmsg.AlterPartitionRequest{
		Version: 2, BrokerID: p.Leader, BrokerEpoch: w.epoch(p.Leader), Topics: []kmsg.AlterPartitionRequestTopic{{
			TopicID: topic.ID, Partitions: []kmsg.AlterPartitionRequestTopicPartition{change},
		}},
	})
	if code := resp.(*kmsg.AlterPartitionResponse).Topics[0].Partitions[0].ErrorCode; code != 0 {
		w.t.Fatalf("the leader's progress got error %d", code)
	}
}

// shutDown stops a broker in a controlled shutdown.
func (w *logsWorld) shutDown(id int32) {
	w.ask(&kmsg.BrokerHeartbeatRequest{BrokerID: id, BrokerEpoch: w.epoch(id), WantShutdown: true})
	w.kill(id)
}

func (w *logsWorld) unregister(id int32) { w.ask(&kmsg.UnregisterBrokerRequest{BrokerID: id}) }

// followOlderController simulates a failover from a controller of an older release. Such a
// controller does not record where a log ended when its replica left the ISR.
func (w *logsWorld) followOlderController() {
	w.ask(&kmsg.ControllerRegistrationRequest{ControllerID: 101})
	w.failover()
	w.apply(decision{records: w.m.markMissedDepartures(w.e)})
}

// permutations returns all orders of some steps.
func permutations(steps []string) (all [][]string) {
	if len(steps) == 0 {
		return [][]string{nil}
	}
	for i, step := range steps {
		for _, rest := range permutations(slices.Concat(steps[:i], steps[i+1:])) {
			all = append(all, append(rest, step))
		}
	}
	return all
}

// All three brokers are killed. Brokers 1 and 2 restart with intact logs, and broker 3 never
// returns. The partition must become available for every order of the two restarts, the fencing of
// broker 3, and a controller failover.
func TestIntactReplicasServeWithoutTheSilentOne(t *testing.T) {
	for i, order := range permutations([]string{"start 1", "start 2", "fence 3", "failover"}) {
		for _, minISR := range []string{"1", "2"} {
			t.Run(fmt.Sprint(order, " min ", minISR), func(t *testing.T) {
				inEachCluster(t, func(w *logsWorld) {
					w.create([][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}}[i%3]...)
					w.configure(keyMinISR, minISR)
					restartIntact := func(id int32) {
						if i%2 == 0 || !w.m.hard.image.HasDirectories() {
							w.kill(id)
						}
						w.register(id, restart{intact: true})
						w.unfence(id)
					}
					steps := map[string]func(){
						"start 1":  func() { restartIntact(1) },
						"start 2":  func() { restartIntact(2) },
						"fence 3":  func() { w.kill(3) },
						"failover": w.failover,
					}
					for _, step := range order {
						steps[step]()
					}
					w.report(1, logWith(0, 100))
					w.report(2, logWith(0, 101))
					w.wantLeader(none, "during the grace")
					w.pass(sessionMs)
					w.wantLeader(2, "after the grace")
				})
			})
		}
	}
}

// Both replicas go down. Broker 1 restarts, but the last leader, broker 2, does not. Broker 1 is
// elected only if it provably has all committed records.
func TestOnlyAProvenReplicaLeadsWithoutTheLastLeader(t *testing.T) {
	intact := restart{intact: true}
	for name, c := range map[string]struct {
		minISR  string
		between func(*logsWorld) // while broker 2 leads alone
		how     restart
		log     logreport.Log
		want    int32
	}{
		"the leader was dead already":  {"1", func(*logsWorld) {}, intact, logWith(0, 50), 1},
		"after a power failure":        {"1", func(*logsWorld) {}, restart{}, logWith(0, 50), none},
		"with a hole":                  {"1", func(*logsWorld) {}, intact, logWithHole(50, 10), none},
		"killed after a power failure": {"1", func(w *logsWorld) { w.register(1, restart{}) }, intact, logWith(0, 50), none},
		"killed twice":                 {"1", func(w *logsWorld) { w.register(1, intact) }, intact, logWith(0, 50), 1},
		"the leader went on":           {"1", func(w *logsWorld) { w.tellProgress(0, 50) }, intact, logWith(0, 50), none},
		"the leader could not go on":   {"2", func(w *logsWorld) { w.tellProgress(0, 50) }, restart{}, logWith(0, 50), 1},
		"committed records are gone":   {"2", func(w *logsWorld) { w.tellProgress(0, 50) }, restart{}, logWith(0, 49), none},
		"min.insync.replicas was lowered": {"2", func(w *logsWorld) {
			w.tellProgress(0, 50)
			w.configure(keyMinISR, "1")
		}, intact, logWith(0, 50), none},
		"an older controller may have let the leader go on": {"1", (*logsWorld).followOlderController, intact, logWith(0, 50), none},
		"an older controller could not let it go on":        {"2", (*logsWorld).followOlderController, intact, logWith(0, 50), 1},
		"an older controller changed the partition": {"1", func(w *logsWorld) {
			r := metadata.NewPartitionChangeRecord()
			r.TopicID, r.PartitionID = w.m.hard.image.Topic("t").ID, 0
			w.apply(decision{records: []metadata.Record{r}})
		}, intact, logWith(0, 50), none},
		"an older controller registered it": {"1", func(w *logsWorld) {
			r := w.m.hard.image.Broker(1).Record()
			r.IncarnationID = metadata.UUID{7}
			w.apply(decision{records: []metadata.Record{r}})
		}, intact, logWith(0, 50), none},
	} {
		t.Run(name, func(t *testing.T) {
			inEachCluster(t, func(w *logsWorld) {
				w.create(1, 2)
				w.configure(keyMinISR, c.minISR)
				w.kill(1)
				c.between(w)
				w.kill(2)
				w.start(1, c.how, c.log)
				w.pass(sessionMs)
				w.wantLeader(c.want, "after the grace")
			})
		})
	}
}

// A follower has left the ISR. Normally the leader tells the controller before it commits records
// that this follower lacks. There are two exceptions: the follower left in a controlled shutdown,
// or the leader runs Apache Kafka. The controller must then assume that the follower is behind, and
// must not elect it.
func TestReplicaIsBehindIfTheLeaderNeedNotAsk(t *testing.T) {
	for _, apache := range []bool{false, true} {
		inEachCluster(t, func(w *logsWorld) {
			end := w.shutDown
			if apache {
				w.silent = []int32{2}
				end = func(id int32) { w.kill(id) }
			}
			w.create(2, 1)
			end(1)
			w.kill(2)
			w.start(1, restart{clean: true}, logWith(0, 50))
			w.pass(sessionMs)
			w.wantLeader(none, "while broker 2 is down")
		})
	}
}

// Broker 2 has left the ISR at offset 50, and the leader has lost power. The election waits for
// broker 2 only if it may have more records than the leader.
func TestReplicaThatLeftLongAgoBlocksNothing(t *testing.T) {
	for _, minISR := range []string{"1", "2"} {
		for end, want := range map[int64]int32{49: none, 50: 1, 100: 1} {
			t.Run(fmt.Sprint("min ", minISR, " end ", end), func(t *testing.T) {
				inEachCluster(t, func(w *logsWorld) {
					w.create(1, 2)
					w.configure(keyMinISR, minISR)
					w.kill(2)
					w.tellProgress(0, 50)
					w.kill(1)
					w.failover()
					w.start(1, restart{}, logWith(0, end))
					w.pass(sessionMs)
					w.wantLeader(want, "after the grace")
					w.unregister(2)
					w.pass(1)
					w.wantLeader(1, "after broker 2 was unregistered")
				})
			})
		}
	}
}

// A leader's request to remove a follower from the ISR includes the leader's log end offset. The
// controller must not record that offset as the end of the follower's log. The follower may still
// fetch later records, and these may be committed before the leader learns of the removal.
func TestRemovalFromTheISRNamesNoEnd(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.tellProgress(0, 50, 1)
		w.kill(2, 1)
		w.start(1, restart{}, logWith(0, 50))
		w.pass(sessionMs)
		w.wantLeader(none, "while broker 2 is down")
	})
}

// The only replica with the latest records restarts without its log, perhaps only because a disk is
// not mounted. The controller must wait for that disk, and must not elect an out-of-sync replica.
func TestOnlyCopyOfCommittedRecordsIsAwaited(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.kill(2)
		w.tellProgress(0, 50)
		w.kill(1)
		w.start(2, restart{intact: true}, logWith(0, 50))
		w.start(1, restart{newDisk: true}, logIn(logreport.Lost))
		w.pass(10 * sessionMs)
		w.wantLeader(none, "without the disk")
		w.wantWarning("start these brokers with their disks", "brokers [1]")
		w.kill(1)
		w.unregister(1)
		w.pass(sessionMs)
		w.wantLeader(none, "after broker 1 was unregistered")
		w.start(1, restart{}, logWith(0, 100))
		w.wantLeader(1, "with the disk back")
	})
}

// The last leader reports its log end offset when it shuts down, and then loses its disk. Another
// replica is elected only if its log reaches that offset.
func TestReplicaWithAllOfALostLogLeads(t *testing.T) {
	for end, want := range map[int64]int32{50: 2, 51: none} {
		inEachCluster(t, func(w *logsWorld) {
			w.create(1, 2)
			w.shutDown(2)
			w.shutDown(1)
			w.report(1, logWith(0, end))
			w.start(2, restart{clean: true}, logWith(0, 50))
			w.start(1, restart{newDisk: true}, logIn(logreport.Lost))
			w.wantLeader(want, fmt.Sprint("after a stop at offset ", end))
		})
	}
}

// Broker 2 leads in epoch 1, writes records that are never committed, and fails. Broker 3 has
// records of epoch 0 at the same offsets, and commits them. Then all brokers lose power. Broker 2
// must not win the election just because its log has the later epoch.
func TestLaterEpochDoesNotBeatCommittedRecords(t *testing.T) {
	for name, c := range map[string]struct {
		leaderHad int32 // the latest epoch in broker 3's log when broker 2 left the ISR
		third     logreport.Log
		want      int32
	}{
		"the last leader has its log": {0, logWith(0, 13), 3},
		"the last leader has lost it": {0, logIn(logreport.Lost), 4},
		// Broker 3 once had epoch 1, but now reports epoch 0. So it must have been restored from a
		// backup.
		"the later epoch was committed": {1, logWith(0, 13), 2},
	} {
		t.Run(name, func(t *testing.T) {
			inEachCluster(t, func(w *logsWorld) {
				w.create(1, 2, 3, 4)
				w.kill(1, 2)
				w.tellProgress(c.leaderHad, 13)
				w.kill(4, 3)
				w.start(2, restart{}, logOfEpochs(20, logreport.EpochStart{Epoch: 1, Offset: 10}))
				w.start(3, restart{}, c.third)
				w.start(4, restart{}, logWith(0, 13))
				w.start(1, restart{}, logWith(0, 10))
				w.wantLeader(c.want, "after all reports")
			})
		})
	}
}

// All replicas of a partition have lost their logs. With unclean.leader.election.enable, the
// partition gets a leader with an empty log. The config may be set on the topic or cluster-wide,
// before or after the loss.
func TestUncleanSettingGivesUpLostLogs(t *testing.T) {
	value := "True"
	for name, set := range map[string]func(*logsWorld){
		"topic": func(w *logsWorld) { w.configure(keyUnclean, value) },
		"cluster": func(w *logsWorld) {
			w.apply(decision{
				records: []metadata.Record{
					&metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), Name: keyUnclean, Value: &value},
				},
			})
		},
	} {
		t.Run(name+" before", func(t *testing.T) {
			inEachCluster(t, func(w *logsWorld) {
				w.create(1)
				set(w)
				w.kill(1)
				w.start(1, restart{newDisk: true}, logIn(logreport.Lost))
				w.wantLeader(1, "as soon as it is unfenced")
			})
		})
		t.Run(name+" later, with a broker that stays down", func(t *testing.T) {
			inEachCluster(t, func(w *logsWorld) {
				w.create(1, 2)
				w.kill(1, 2)
				w.start(1, restart{newDisk: true}, logIn(logreport.Lost))
				set(w)
				w.pass(sessionMs - 1)
				w.wantLeader(none, "while broker 2 may be starting with its log")
				w.pass(1)
				w.wantLeader(1, "after the grace")
			})
		})
	}
}

// An Apache Kafka broker with two log directories has never told the controller which of them holds
// a replica. The replica can still join the ISR and become leader.
func TestUnassignedReplicaOfApacheKafkaLeads(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.silent = []int32{2}
		w.create(1, 2)
		twoDisks := w.m.hard.image.Broker(2).Record()
		twoDisks.LogDirs = []metadata.UUID{dirID(2), dirID(102)}
		added := metadata.NewPartitionChangeRecord()
		added.TopicID, added.PartitionID = w.m.hard.image.Topic("t").ID, 0
		added.ISR, added.Directories = []int32{1}, []metadata.UUID{dirID(1), {15: 1}}
		w.apply(decision{records: []metadata.Record{twoDisks, added}})
		w.tellProgress(0, 10, 1, 2)
		w.kill(1)
		w.wantLeader(2, "after broker 1 has failed")
	})
}
