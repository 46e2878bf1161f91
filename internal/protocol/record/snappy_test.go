package record

import (
	"errors"
	"testing"
)

func TestS2IsRefusedFromProducersButReadFromLogs(t *testing.T) {
	// S2 is an extension of Snappy. This block holds one record with the value "abcdabcdabcd",
	// encoded as:
	//   - ten literal bytes
	//   - a copy from four bytes back
	//   - a repeat of that copy, which only S2 allows
	//   - one literal byte
	block := []byte{19, 9 << 2, 36, 0, 0, 0, 1, 24, 'a', 'b', 'c', 'd', 1, 4, 1, 0, 0, 0}
	stored := forge(block, Snappy, nil)
	if err := ValidateProduced(stored, lenient); !errors.Is(err, ErrInvalidRecord) {
		t.Errorf("got %v for a produced batch, want %v", err, ErrInvalidRecord)
	}
	if got := collect(t, stored.Records()); string(got[0].Value) != "abcdabcdabcd" {
		t.Errorf("got %q from a stored batch, want abcd three times", got[0].Value)
	}
}
