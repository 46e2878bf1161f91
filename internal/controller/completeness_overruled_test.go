package controller

import (
	"testing"

	"gregor/internal/protocol/logreport"
)

// logOfEpochs returns what a broker reports to the controller about a log with the given end offset
// and leader epochs. List the newest epoch first.
func logOfEpochs(end int64, epochs ...logreport.EpochStart) logreport.Log {
	l := logWith(epochs[0].Epoch, end)
	l.Epochs = logreport.NoEpochs()
	copy(l.Epochs[:], epochs)
	return l
}

// Broker 4 is the last leader, in epoch 3. It wrote nothing in that epoch, but may have committed
// its 13 records from epoch 0. Broker 2 has records from an epoch after 0. Broker 2 must be elected
// only if its log may contain those 13 records too.
func TestLastLeaderOverrulesUncommittedRecordsOfALaterEpoch(t *testing.T) {
	from := func(epoch int32, offset int64) logreport.EpochStart {
		return logreport.EpochStart{Epoch: epoch, Offset: offset}
	}
	for name, c := range map[string]struct {
		other logreport.Log
		want  int32
	}{
		"shorter":                 {logOfEpochs(12, from(1, 10)), 4},
		"as long":                 {logWith(1, 13), 4},
		"longer":                  {logOfEpochs(20, from(1, 12)), 4},
		"longer by two epochs":    {logOfEpochs(20, from(2, 15), from(1, 10)), 4},
		"a continuation":          {logOfEpochs(20, from(2, 15), from(1, 13)), 2},
		"newer than the metadata": {logOfEpochs(12, from(4, 10)), 2},
	} {
		for way, elect := range map[string]func(*logsWorld){
			"all have reported": func(w *logsWorld) {
				w.start(1, restart{}, logWith(0, 10))
				w.start(3, restart{}, logWith(0, 10))
			},
			"after the grace": func(w *logsWorld) { w.pass(sessionMs) },
			"unclean election": func(w *logsWorld) {
				err := w.force()
				if err != nil {
					w.t.Fatal(err)
				}
			},
		} {
			t.Run(name+"/"+way, func(t *testing.T) {
				inEachCluster(t, func(w *logsWorld) {
					w.create(1, 2, 3, 4)
					w.kill(1, 2, 3, 4)
					w.start(4, restart{intact: true}, logWith(0, 13))
					w.start(2, restart{}, c.other)
					elect(w)
					w.wantLeader(c.want, way)
				})
			})
		}
	}
}

// Broker 4, the last leader, ends at offset 13 in epoch 1. Broker 3's log looks like a
// continuation, because it starts epoch 2 at offset 15. But it has epoch 0 where broker 4 has epoch
// 1, so it has diverged. Broker 4 must be elected.
func TestLastLeaderOverrulesALogThatDiffersInAnEarlierEpoch(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2, 3, 4)
		w.kill(1, 2, 3, 4)
		w.start(4, restart{intact: true}, logOfEpochs(13, logreport.EpochStart{Epoch: 1, Offset: 10}))
		w.start(3, restart{}, logOfEpochs(16, logreport.EpochStart{Epoch: 2, Offset: 15}, logreport.EpochStart{}))
		w.pass(sessionMs)
		w.wantLeader(4, "it has the committed records")
	})
}

// Broker 4 was the last leader, and has lost the end of its log. The metadata still names it as the
// last leader, because broker 1 does not report its log to the controller. Broker 3's log starts
// after the end of broker 4's log and has the committed records, so broker 3 must be elected.
func TestLastLeaderDoesNotOverruleALogThatStartsAfterItsEnd(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.silent = []int32{1}
		w.create(1, 2, 3, 4)
		w.kill(1, 2, 3, 4)
		w.start(4, restart{}, logOfEpochs(13, logreport.EpochStart{Epoch: 1, Offset: 10}))
		w.start(3, restart{}, logOfEpochs(30, logreport.EpochStart{Epoch: 2, Offset: 15}))
		w.start(2, restart{}, logOfEpochs(29, logreport.EpochStart{Epoch: 2, Offset: 15}))
		w.wantLeader(3, "it has the committed records")
	})
}
