package raft

import (
	"log/slog"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/controller/journal"
	"gregor/internal/controller/journal/raft/metalog"
)

func TestChangedVoterConfigurationCausesAWarning(t *testing.T) {
	for _, test := range []struct {
		name   string
		before []metalog.StateVoter
		now    []journal.Voter
		want   string // "": no warning
	}{
		{"first start", nil, []journal.Voter{{ID: 1}, {ID: 2}}, ""},
		{"the same in Kafka's order", []metalog.StateVoter{{VoterID: 2}, {VoterID: 1}}, []journal.Voter{{ID: 1}, {ID: 2}}, ""},
		{"still alone", []metalog.StateVoter{{VoterID: 1}}, nil, ""},
		{"now alone", []metalog.StateVoter{{VoterID: 1}, {VoterID: 2}, {VoterID: 3}}, nil, `before="[1 2 3]" now=[1]`},
		{"another one", []metalog.StateVoter{{VoterID: 1}, {VoterID: 2}}, []journal.Voter{{ID: 1}, {ID: 3}}, `before="[1 2]" now="[1 3]"`},
	} {
		t.Run(test.name, func(t *testing.T) {
			var text strings.Builder
			o := Options{Dir: t.TempDir(), NodeID: 1, Voters: test.now, Logger: slog.New(slog.NewTextHandler(&text, nil))}
			open := func() (dir string) {
				e, err := Open(o)
				if err != nil {
					t.Fatal(err)
				}
				defer e.Close()
				return e.dir
			}
			if err := (metalog.QuorumState{LeaderID: -1, VotedID: -1, CurrentVoters: test.before}).Write(vfs.OS{}, open()); err != nil {
				t.Fatal(err)
			}
			open()
			if _, rest, warned := strings.Cut(text.String(), "controller.quorum.voters has changed"); warned != (test.want != "") ||
				!strings.Contains(rest, test.want) {
				t.Errorf("want %q in the log:\n%s", test.want, text.String())
			}
		})
	}
}
