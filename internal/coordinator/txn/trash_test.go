package txn

import (
	"testing"

	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
)

type fakeTrash struct {
	noTrash
	present [16]byte
	wait    bool
}

func (f *fakeTrash) StoreEnd(int32, *Markers, ident.TopicPartition) ([16]byte, bool) {
	return f.present, f.wait
}

func TestAMarkerThatHasWaitedIsForTheTopicThatWasDeletedMeanwhile(t *testing.T) {
	send(t, func(s *senderTest) {
		deleted := [16]byte{1}
		trash := &fakeTrash{present: deleted}
		s.trash = trash
		s.send(0, 5, markersOf("slow", 10, 1, true, t0))
		slow := s.expect("1: commit 10/1 by 5( t[0] )")
		s.send(0, 5, markersOf("late", 20, 1, true, t0, t1))
		trash.present, trash.wait = [16]byte{2}, true
		slow[0].answer(allWritten)
		late := s.expect("1: commit 20/1 by 5( t[0 1] )")[0]
		if got := MarkedTopicID(&late.req.Markers[0].Topics[0]); got != deleted {
			s.t.Fatalf("the marker is for the topic %v, want %v", got, deleted)
		}
		late.answer(with(kerr.UnknownTopicOrPartition))
		s.retryNow()
		s.expect("")
		trash.wait = false
		s.retryNow()
		s.expect("1: commit 20/1 by 5( t[0 1] )")[0].answer(allWritten)
		s.expectWritten("slow", "late")
	})
}
