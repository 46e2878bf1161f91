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
