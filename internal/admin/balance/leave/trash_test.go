package leave

import (
	"testing"

	"gregor/internal/metadata/trash"
)

func TestOnlyTheLastCopyInTheTrashHoldsANodeBack(t *testing.T) {
	topics := []trash.Topic{{Name: "t", Keepers: [][]int32{{}, {1, 2}, {2, 3}}}}
	if err := checkKeepers(topics, []int32{1, 3}); err != nil {
		t.Errorf("got %v, although broker 2 keeps all that is left", err)
	}
	if err := checkKeepers(topics, []int32{2, 3}); !isRefused(err) {
		t.Errorf("got %v, want a refusal for both copies of a partition", err)
	}
}

func TestAnUnconfirmedCopyInTheTrashIsNoSubstitute(t *testing.T) {
	topics := []trash.Topic{{Name: "t", Keepers: [][]int32{{1, 2}, {3, 4}}, Unconfirmed: map[int32][]int32{0: {2, 5}, 1: {3, 4, 6}}}}
	for node, want := range map[int32]bool{1: true, 2: false, 3: true, 5: false, 6: true} {
		if err := checkKeepers(topics, []int32{node}); isRefused(err) != want {
			t.Errorf("node %d: got %v, want refused=%t", node, err, want)
		}
	}
}
