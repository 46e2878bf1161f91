package log

import (
	"testing"

	"gregor/internal/storage/log/logfile"
)

func TestInspectFindsOpenTransactions(t *testing.T) {
	x := newTxnLog(t)
	expect := func(when string, want bool) {
		got, err := logfile.Inspect(x.fs, x.opts.Dir)
		if err != nil || got.HasOpenTxn() != want {
			t.Errorf("%s: got %+v, %v; want an open transaction: %t", when, got, err, want)
		}
	}
	x.write(1, 9000)
	x.write(2, 9000)
	x.write(2, 9000)
	x.end(2, true)
	expect("in a segment", true)
	x.restart(true)
	expect("in a snapshot", true)
	x.end(1, false)
	expect("after its marker", false)
}
