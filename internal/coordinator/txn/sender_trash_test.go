package txn

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

type fakeTrash struct {
	trace Trace
	noted [][]int32
}

func (f *fakeTrash) Trace(*Markers, TopicPartition) Trace { return f.trace }

func (f *fakeTrash) NoteEnd(_ *Markers, _ [16]byte, partitions []int32, done func(error)) {
	f.noted = append(f.noted, partitions)
	done(nil)
}

func TestAMarkerThatHasWaitedIsForTheTopicThatWasDeletedMeanwhile(t *testing.T) {
	send(t, func(s *senderTest) {
		deleted := [16]byte{1}
		trash := &fakeTrash{trace: Trace{Present: deleted}}
		s.trash = trash
		s.send(0, 5, markersOf("slow", 10, 1, true, t0))
		slow := s.expect("1: commit 10/1 by 5( t[0] )")
		s.send(0, 5, markersOf("late", 20, 1, true, t0, t1))
		trash.trace = Trace{Present: [16]byte{2}, Trashed: [][16]byte{deleted}}
		slow[0].answer(allWritten)
		late := s.expect("1: commit 20/1 by 5( t[0 1] )")[0]
		if got := MarkedTopicID(&late.req.Markers[0].Topics[0]); got != deleted {
			s.t.Fatalf("the marker is for the topic %v, want %v", got, deleted)
		}
		late.answer(with(kerr.UnknownTopicOrPartition))
		s.retryNow()
		s.expect("1: commit 20/1 by 5( t[0 1] )")[0].answer(allWritten)
		s.expectWritten("slow", "late")
		if len(trash.noted) != 1 || !slices.Equal(trash.noted[0], []int32{0, 1}) {
			s.t.Errorf("the controller was told of the partitions %v, want both in one request", trash.noted)
		}
	})
}
