package replica

import (
	"errors"
	"testing"

	"gregor/internal/storage/log"
)

func TestOnlyReplicaServesRecordsThatAreIntactAgain(t *testing.T) {
	w := newWorld(t, 1)
	w.topic("t", 1)
	for range 50 {
		w.produce(1, "t", -1, nil, "value")
	}
	w.canRepair(1)
	b := w.brokers[1]
	file, err := b.fs.Reopen("/d/t-0/00000000000000000000.log")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	readWithMagic := func(magic byte) error {
		const magicPosition = 16
		if _, err := file.WriteAt([]byte{magic}, magicPosition); err != nil {
			t.Fatal(err)
		}
		b.manager.repairStep(t.Context())
		slice, err := w.partition(1, "t").Log().Read(0, 1, 1, true)
		slice.Close()
		return err
	}
	if err := readWithMagic(9); !errors.Is(err, log.ErrDamaged) {
		t.Fatalf("a read of a damaged batch returns %v", err)
	}
	if err := readWithMagic(2); err != nil {
		t.Errorf("the batch is intact again, but a read returns %v", err)
	}
}
