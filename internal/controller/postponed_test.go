package controller

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/controller/journal"
	"gregor/internal/metadata"
	"gregor/internal/protocol/logreport"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Before an unclean election, the controller waits for the running brokers to report where their
// logs end. It answers ElectLeaders when the reports arrive, when the wait times out, or when it
// stops being the active controller.
func TestUncleanElectionWaitsForReports(t *testing.T) {
	for _, ending := range []string{"report", "timeout", "failover"} {
		t.Run(ending, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, j := shellOn(t, nil, journalInRecovery())
				answer := make(chan kmsg.Response, 1)
				c.Do(t.Context(), Caller{}, uncleanElection(), func(r kmsg.Response) { answer <- r })
				synctest.Wait()
				if len(answer) > 0 {
					t.Fatal("the election did not wait")
				}
				began := time.Now()
				var want error
				switch ending {
				case "report":
					c.Do(t.Context(), Caller{},
						&logreport.Request{BrokerID: 1, Logs: []logreport.Log{{TopicID: metadata.OneUUID}}}, func(kmsg.Response) {})
				case "failover":
					j.depose()
					want = kerr.NotController
				}
				if err := electionError(<-answer); err != want {
					t.Errorf("the answer is %v, want %v", err, want)
				}
				if waited := time.Since(began); (waited > 0) != (ending == "timeout") || waited > 2*maxPostponeMs*time.Millisecond {
					t.Errorf("the answer took %v", waited)
				}
			})
		})
	}
}

// A controller resigns and becomes active again in the same epoch. It has then forgotten the log
// states that the brokers reported. Its responses must carry a new Tenure value, which makes the
// brokers report again.
func TestTenureChangesWithinAnEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, j := shellOn(t, nil, journalInRecovery())
		tenure := func() int64 {
			answer := make(chan kmsg.Response, 1)
			c.Do(t.Context(), Caller{}, &logreport.Request{BrokerID: 1}, func(r kmsg.Response) { answer <- r })
			return (<-answer).(*logreport.Response).Tenure
		}
		first := tenure()
		if again := tenure(); again != first {
			t.Fatalf("the tenure went from %d to %d under one controller", first, again)
		}
		j.h.Follow(j.epoch, -1)
		j.h.Lead(j.epoch, j.next)
		synctest.Wait()
		if next := tenure(); next == first || next == 0 {
			t.Errorf("the tenure is %d after %d", next, first)
		}
	})
}

// journalInRecovery returns a metadata log with one partition that has no leader and an empty ISR.
// The replicas are on brokers 1 and 2, but only broker 1 is registered.
func journalInRecovery() *memJournal {
	records := append(recordsOf(BootstrapRecords()),
		&metadata.RegisterBrokerRecord{BrokerID: 1, Features: []metadata.RecordFeature{{Name: logreport.Feature, MaxSupportedVersion: 1}}},
		&metadata.TopicRecord{Name: "t", TopicID: metadata.OneUUID},
		&metadata.PartitionRecord{TopicID: metadata.OneUUID, Replicas: []int32{1, 2}, Leader: metadata.NoLeader})
	next := int64(len(records))
	return &memJournal{next: next, batches: []journal.Batch{{LastOffset: next - 1, Values: encode(metadata.NewImage("test"), records)}}}
}
