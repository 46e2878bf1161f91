package doctor

import (
	"slices"
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/mirror"
	"gregor/internal/protocol/lag"
)

// withMirroredTopic returns a healthy cluster whose topic "t" is in the mirror "dr".
func withMirroredTopic(state metadata.MirrorState, p mirror.Partition) *facts {
	f := healthy()
	f.Brokers[0].Mirrors = []mirror.Mirror{{
		Mirror: metadata.Mirror{Name: "dr"}, Topics: []mirror.Topic{{Name: "t", State: state, Partitions: []mirror.Partition{p}}},
	}}
	return f
}

func TestOnlyALongLagWithoutAKnownCauseIsAFindingOfMirrors(t *testing.T) {
	for _, test := range []struct {
		name      string
		state     metadata.MirrorState
		partition mirror.Partition
		want      []string
	}{
		{"a short lag", metadata.MirrorFollowing, mirror.Partition{Lag: 7, LagSeconds: 299}, nil},
		{"a long lag", metadata.MirrorFollowing, mirror.Partition{Lag: 7, LagSeconds: 600},
			[]string{"t-0 (mirror dr, 10 minutes, 7 offsets)"}},
		{"an error", metadata.MirrorFollowing, mirror.Partition{Lag: 7, LagSeconds: 600, Error: "refused"}, nil},
		{"a pause", metadata.MirrorPaused, mirror.Partition{Lag: 7, LagSeconds: 600}, nil},
	} {
		var got []string
		for _, finding := range judgeMirrors(withMirroredTopic(test.state, test.partition)) {
			got = append(got, finding.Affected...)
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", test.name, got, test.want)
		}
	}
}

func TestTheSourcesTransactionsAndGroupsAreJudgedOnlyOnceTheTopicIsOpen(t *testing.T) {
	for state, want := range map[metadata.MirrorState]int{metadata.MirrorFollowing: 0, metadata.MirrorPaused: 0, metadata.MirrorOpen: 1} {
		f := withMirroredTopic(state, mirror.Partition{})
		for i := range f.Brokers[0].Samples {
			s := &f.Brokers[0].Samples[i]
			s.Open = []openTransaction{{at("t", 0), 7, 4, nowMs - 2*defaultMaxTimeoutMs}}
			s.Groups = map[string]*group{"g": {
				State: "Empty", Positions: []lag.Position{{TopicPartition: at("t", 0), Offset: 3}}, lags: []lag.Lag{{Records: 7}},
			}}
		}
		if transactions, groups := judgeTransactions(f), judgeGroups(f); len(transactions) != want || len(groups) != want {
			t.Errorf("%s: got %v and %v, want %d findings of each", state, transactions, groups, want)
		}
	}
}
