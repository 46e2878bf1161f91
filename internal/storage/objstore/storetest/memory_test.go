package storetest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/test/kit"
)

func TestMemoryIsAStore(t *testing.T) {
	store := storetest.NewMemory()
	store.SetPageSize(2)
	storetest.Run(t, store, 1<<20)
}

func put(ctx context.Context, store objstore.Store, key, content string) error {
	return store.Put(ctx, key, strings.NewReader(content), int64(len(content)))
}

func TestTheFaultsOfMemoryHaveTheirEffectOnWrites(t *testing.T) {
	for _, c := range []struct {
		fault              storetest.Fault
		want               error
		stored, storedLate bool
		unfinished         int
	}{
		{fault: storetest.Fault{Delay: time.Second}, stored: true, storedLate: true},
		{fault: storetest.Fault{Err: storetest.ErrThrottled}, want: storetest.ErrThrottled},
		{fault: storetest.Fault{Hang: true}, want: context.DeadlineExceeded},
		{fault: storetest.Fault{Cut: true}, want: storetest.ErrCut, unfinished: 1},
		{fault: storetest.Fault{LoseAnswer: true}, want: storetest.ErrAnswerLost, stored: true, storedLate: true},
		{fault: storetest.Fault{LoseAnswer: true, Late: time.Second}, want: storetest.ErrAnswerLost, storedLate: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			store := storetest.NewMemory()
			client := store.Client()
			client.SetFaults(func(storetest.Request) storetest.Fault { return c.fault })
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
	store := storetest.NewMemory()
	store.SetBytes("k", []byte("abcd"))
	for _, c := range []struct {
		fault storetest.Fault
		want  string
		err   error
	}{
		{storetest.Fault{Cut: true}, "ab", storetest.ErrCut},
		{storetest.Fault{Corrupt: true, CorruptAt: 5}, "a\x9dcd", nil},
		{storetest.Fault{}, "abcd", nil},
	} {
		store.SetFaults(func(storetest.Request) storetest.Fault { return c.fault })
		got, err := storetest.Read(t.Context(), store, "k", 0, -1)
		if string(got) != c.want || !errors.Is(err, c.err) {
			t.Errorf("with %+v: got %q and %v, want %q and %v", c.fault, got, err, c.want, c.err)
		}
	}
}

func TestEachPageOfMemoryIsARequestThatMayFail(t *testing.T) {
	store := storetest.NewMemory()
	store.SetPageSize(2)
	for _, key := range []string{"a", "b", "c"} {
		store.SetBytes(key, nil)
	}
	store.SetFaults(func(storetest.Request) storetest.Fault {
		store.SetDown(storetest.ErrDown)
		return storetest.Fault{}
	})
	keys, err := storetest.Keys(t.Context(), store, "")
	if !slices.Equal(keys, []string{"a", "b"}) || !errors.Is(err, storetest.ErrDown) || store.Count(storetest.OpList) != 2 {
		t.Errorf("got %q and %v after %d requests, want the first page and an error after 2", keys, err, store.Count())
	}
}
