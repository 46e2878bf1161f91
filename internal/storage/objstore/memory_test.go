package objstore_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
)

func TestMemoryIsAStore(t *testing.T) {
	store := objstore.NewMemory()
	store.SetPageSize(2)
	storetest.Run(t, store, 1<<20)
}

func put(ctx context.Context, store objstore.Store, key, content string) error {
	return store.Put(ctx, key, strings.NewReader(content), int64(len(content)))
}

func TestTheFaultsOfMemoryHaveTheirEffectOnWrites(t *testing.T) {
	for _, c := range []struct {
		fault              objstore.Fault
		want               error
		stored, storedLate bool
		unfinished         int
	}{
		{fault: objstore.Fault{Delay: time.Second}, stored: true, storedLate: true},
		{fault: objstore.Fault{Err: objstore.ErrThrottled}, want: objstore.ErrThrottled},
		{fault: objstore.Fault{Hang: true}, want: context.DeadlineExceeded},
		{fault: objstore.Fault{Cut: true}, want: objstore.ErrCut, unfinished: 1},
		{fault: objstore.Fault{LoseAnswer: true}, want: objstore.ErrAnswerLost, stored: true, storedLate: true},
		{fault: objstore.Fault{LoseAnswer: true, Late: time.Second}, want: objstore.ErrAnswerLost, storedLate: true},
	} {
		kit.Bubble(t, func(t *testing.T) {
			store := objstore.NewMemory()
			client := store.Client()
			client.SetFaults(func(objstore.Request) objstore.Fault { return c.fault })
			err := put(kit.Context(t), client, "k", "v")
			_, stored := store.Bytes("k")
			time.Sleep(time.Minute)
			_, storedLate := store.Bytes("k")
			unfinished, _ := store.AbortUploads(t.Context(), "", time.Now())
			if !errors.Is(err, c.want) || stored != c.stored || storedLate != c.storedLate || unfinished != c.unfinished {
				t.Errorf("got the error %v, stored %v, later %v, %d unfinished; want %+v", err, stored, storedLate, unfinished, c)
			}
		})
	}
}

func TestTheFaultsOfMemoryDamageBodiesAndNotObjects(t *testing.T) {
	store := objstore.NewMemory()
	store.SetBytes("k", []byte("abcd"))
	for _, c := range []struct {
		fault objstore.Fault
		want  string
		err   error
	}{
		{objstore.Fault{Cut: true}, "ab", objstore.ErrCut},
		{objstore.Fault{Corrupt: true, CorruptAt: 5}, "a\x9dcd", nil},
		{objstore.Fault{}, "abcd", nil},
	} {
		store.SetFaults(func(objstore.Request) objstore.Fault { return c.fault })
		got, err := storetest.Read(t.Context(), store, "k", 0, -1)
		if string(got) != c.want || !errors.Is(err, c.err) {
			t.Errorf("with %+v: got %q and %v, want %q and %v", c.fault, got, err, c.want, c.err)
		}
	}
}

func TestEachPageOfMemoryIsARequestThatMayFail(t *testing.T) {
	store := objstore.NewMemory()
	store.SetPageSize(2)
	for _, key := range []string{"a", "b", "c"} {
		store.SetBytes(key, nil)
	}
	store.SetFaults(func(objstore.Request) objstore.Fault {
		store.SetDown(objstore.ErrDown)
		return objstore.Fault{}
	})
	keys, err := storetest.Keys(t.Context(), store, "")
	if !slices.Equal(keys, []string{"a", "b"}) || !errors.Is(err, objstore.ErrDown) || store.Count(objstore.OpList) != 2 {
		t.Errorf("got %q and %v after %d requests, want the first page and an error after 2", keys, err, store.Count())
	}
}
