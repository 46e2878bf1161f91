// Package storetest helps to test object stores and their users. [Run] is the conformance test that
// every objstore.Store must pass, and [Memory] is a Store with fault injection.
package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"gregor/internal/storage/objstore"
)

// Run runs the conformance tests on a store, each under its own key prefix. largeBytes should be an
// object size for which the store needs several upload parts or buffers.
func Run(t *testing.T, store objstore.Store, largeBytes int) {
	cases := []struct {
		name string
		test func(suite)
	}{
		{"ObjectsOfAllSizesAreReadAsWritten", suite.sizes},
		{"RangesEndWithTheObject", suite.ranges},
		{"MissingObjectsAreNotFound", suite.missing},
		{"ABodyThatFailsOrHasAnotherSizeStoresNothing", suite.badBodies},
		{"ListingsHaveTheKeysOfTheirPrefixInOrder", suite.listings},
		{"DeletionsRemoveOnlyTheirKeys", suite.deletions},
		{"SwapNeedsTheCurrentVersion", suite.swaps},
		{"OneOfManySwapsWins", suite.rivals},
		{"KeysThatLeaveTheirPrefixAreRefused", suite.badKeys},
		{"AnEndedContextFailsEveryCall", suite.endedContext},
	}
	for i, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			c.test(suite{t: t, ctx: t.Context(), store: store, prefix: fmt.Sprintf("case%d/", i), largeBytes: largeBytes})
		})
	}
}

// Content returns random bytes, which are the same for the same size.
func Content(size int) []byte {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size)}).Read(content)
	return content
}

// Read returns a range of an object.
func Read(ctx context.Context, store objstore.Store, key string, offset, length int64) ([]byte, error) {
	body, err := store.Get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	return io.ReadAll(body)
}

// Keys returns the keys of a listing.
func Keys(ctx context.Context, store objstore.Store, prefix string) ([]string, error) {
	var keys []string
	for object, err := range store.ListAfter(ctx, prefix, "") {
		if err != nil {
			return keys, err
		}
		keys = append(keys, object.Key)
	}
	return keys, nil
}

// suite runs one test case. Its methods prepend the case's prefix to every key.
type suite struct {
	t          *testing.T
	ctx        context.Context
	store      objstore.Store
	prefix     string
	largeBytes int
}

func (s suite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s suite) wantError(what string, got, want error) {
	s.t.Helper()
	if !errors.Is(got, want) {
		s.t.Errorf("%s: got the error %v, want %v", what, got, want)
	}
}

func (s suite) put(key string, content []byte) {
	s.t.Helper()
	s.must(s.store.Put(s.ctx, s.prefix+key, bytes.NewReader(content), int64(len(content))))
}

func (s suite) wantRange(key string, offset, length int64, want []byte) {
	s.t.Helper()
	got, err := Read(s.ctx, s.store, s.prefix+key, offset, length)
	if err != nil || !bytes.Equal(got, want) {
		s.t.Errorf("%d bytes of %s from %d on: got %d bytes %.20q and the error %v, want %d bytes %.20q",
			length, key, offset, len(got), got, err, len(want), want)
	}
}

func (s suite) wantKeys(prefix string, want ...string) {
	s.t.Helper()
	got, err := Keys(s.ctx, s.store, s.prefix+prefix)
	for i := range got {
		got[i] = strings.TrimPrefix(got[i], s.prefix)
	}
	if err != nil || !slices.Equal(got, want) {
		s.t.Errorf("the keys below %q: got %q and the error %v, want %q", prefix, got, err, want)
	}
}

func (s suite) sizes() {
	for _, size := range []int{0, 1, 256<<10 - 1, 256 << 10, s.largeBytes} {
		content := Content(size)
		s.put("known", content)
		s.wantRange("known", 0, -1, content)
		s.must(s.store.Put(s.ctx, s.prefix+"unknown", iotest.DataErrReader(bytes.NewReader(content)), -1))
		s.wantRange("unknown", 0, -1, content)
	}
}

func (s suite) ranges() {
	s.put("digits", []byte("0123456789"))
	for _, c := range []struct {
		offset, length int64
		want           string
	}{
		{0, 1, "0"}, {0, 10, "0123456789"}, {3, 4, "3456"}, {7, -1, "789"}, {9, 1, "9"}, {8, 100, "89"},
		{0, 0, ""}, {4, 0, ""}, {10, 1, ""}, {10, -1, ""}, {99, 5, ""},
	} {
		s.wantRange("digits", c.offset, c.length, []byte(c.want))
	}
	s.put("empty", nil)
	s.wantRange("empty", 0, 5, nil)
	_, err := s.store.Get(s.ctx, s.prefix+"digits", -1, 2)
	s.wantError("a negative offset", err, objstore.ErrRefused)
}

func (s suite) missing() {
	s.put("dir/file", []byte("x"))
	for _, key := range []string{"nothing", "no/thing", "dir/file/below"} {
		_, err := s.store.Get(s.ctx, s.prefix+key, 0, -1)
		s.wantError("Get of "+key, err, objstore.ErrNotFound)
		_, err = s.store.Get(s.ctx, s.prefix+key, 5, 0)
		s.wantError("Get of no bytes of "+key, err, objstore.ErrNotFound)
		_, _, err = s.store.Load(s.ctx, s.prefix+key)
		s.wantError("Load of "+key, err, objstore.ErrNotFound)
	}
}

func (s suite) badBodies() {
	s.put("old", []byte("old"))
	for _, size := range []int{10, s.largeBytes} {
		content := Content(size)
		failing := func(err error) io.Reader { return io.MultiReader(bytes.NewReader(content), iotest.ErrReader(err)) }
		for _, c := range []struct {
			what, key string
			body      io.Reader
			size      int
		}{
			{"is too short", "new", bytes.NewReader(content), size + 1},
			{"is too long", "old", bytes.NewReader(content), size - 1},
			{"fails after its last byte", "new", failing(io.ErrClosedPipe), size},
			{"is cut short", "old", failing(io.ErrUnexpectedEOF), -1},
		} {
			if s.store.Put(s.ctx, s.prefix+c.key, c.body, int64(c.size)) == nil {
				s.t.Errorf("a body of %d bytes that %s was stored", size, c.what)
			}
		}
	}
	s.wantKeys("", "old")
	s.wantRange("old", 0, -1, []byte("old"))
}

func (s suite) listings() {
	keys := []string{"a/0/x.indexes", "a/0/x.log", "a/1/x", "a/10/x", "ab", "b +%&ü=/y", "c"}
	start := time.Now()
	for _, key := range slices.Backward(keys) {
		s.put(key, []byte(key))
	}
	s.wantKeys("", keys...)
	s.wantKeys("a", keys[:5]...)
	s.wantKeys("a/", keys[:4]...)
	s.wantKeys("a/1", keys[2:4]...)
	s.wantKeys("a/0/x.l", keys[1])
	s.wantKeys("b +", keys[5])
	s.wantKeys("c/")
	s.wantKeys("d")
	for i, after := range keys {
		var rest []string
		for object, err := range s.store.ListAfter(s.ctx, s.prefix, s.prefix+after) {
			s.must(err)
			rest = append(rest, object.Key[len(s.prefix):])
		}
		if !slices.Equal(rest, keys[i+1:]) {
			s.t.Errorf("the keys after %q are %q, want %q", after, rest, keys[i+1:])
		}
	}
	for object, err := range objstore.List(s.ctx, s.store, s.prefix) {
		s.must(err)
		if object.Size != int64(len(keys[0])) || object.Modified.Sub(start).Abs() > time.Hour {
			s.t.Errorf("got %+v, want %d bytes from about %v", object, len(keys[0]), start)
		}
		break
	}
}

func (s suite) deletions() {
	markup := "p/3 <&>"
	if runtime.GOOS == "windows" { // file names cannot contain < or >
		markup = "p/3 &"
	}
	for _, key := range []string{"p/1", "p/2", markup, "q/1", "r"} {
		s.put(key, []byte(key))
	}
	s.must(s.store.Delete(s.ctx))
	s.must(s.store.Delete(s.ctx, s.prefix+"never"))
	s.must(s.store.Delete(s.ctx, s.prefix+"r"))
	s.must(s.store.Delete(s.ctx, s.prefix+"p/1", s.prefix+"no/thing", s.prefix+markup, s.prefix+"q/1", s.prefix+"q/1"))
	s.wantKeys("", "p/2")
	s.put("q/1", nil)
	s.wantKeys("", "p/2", "q/1")
}

func (s suite) swaps() {
	key := s.prefix + "claim"
	s.wantError("a version of an object that never existed", s.store.Swap(s.ctx, key, []byte("0"), "abc"), objstore.ErrChanged)
	s.must(s.store.Swap(s.ctx, key, []byte("1"), ""))
	s.wantError("a second creation", s.store.Swap(s.ctx, key, []byte("2"), ""), objstore.ErrChanged)
	_, first, err := s.store.Load(s.ctx, key)
	s.must(err)
	s.must(s.store.Swap(s.ctx, key, []byte("3"), first))
	s.wantError("an old version", s.store.Swap(s.ctx, key, []byte("4"), first), objstore.ErrChanged)
	content, second, err := s.store.Load(s.ctx, key)
	if err != nil || string(content) != "3" {
		s.t.Fatalf("got %q and the error %v, want 3", content, err)
	}
	s.must(s.store.Delete(s.ctx, key))
	s.wantError("the version of a deleted object", s.store.Swap(s.ctx, key, []byte("5"), second), objstore.ErrChanged)
	s.wantKeys("")
}

func (s suite) rivals() {
	key := s.prefix + "claim"
	version := ""
	for round := range 2 {
		var wins atomic.Int32
		var rivals sync.WaitGroup
		for rival := range 3 {
			rivals.Go(func() {
				err := s.store.Swap(s.ctx, key, fmt.Append(nil, round, rival), version)
				if err == nil {
					wins.Add(1)
				} else {
					s.wantError("a swap that loses", err, objstore.ErrChanged)
				}
			})
		}
		rivals.Wait()
		if wins.Load() != 1 {
			s.t.Fatalf("%d swaps have won round %d, want 1", wins.Load(), round)
		}
		var err error
		_, version, err = s.store.Load(s.ctx, key)
		s.must(err)
	}
}

// each calls every Store method that takes a key, and expects the given error.
func (s suite) each(ctx context.Context, key string, want error) {
	s.t.Helper()
	_, err := s.store.Get(ctx, key, 0, -1)
	s.wantError("Get of "+key, err, want)
	_, _, err = s.store.Load(ctx, key)
	s.wantError("Load of "+key, err, want)
	s.wantError("Put of "+key, s.store.Put(ctx, key, strings.NewReader("new"), 3), want)
	s.wantError("Swap of "+key, s.store.Swap(ctx, key, []byte("new"), ""), want)
	s.wantError("Delete of "+key, s.store.Delete(ctx, key), want)
}

func (s suite) badKeys() {
	for _, key := range []string{"", "..", "../x", s.prefix + "../x", s.prefix + "./x", "a\x00b", "\xff", strings.Repeat("k", 1025)} {
		s.each(s.ctx, key, objstore.ErrRefused)
	}
}

func (s suite) endedContext() {
	s.put("old", []byte("old"))
	ctx, cancel := context.WithCancel(s.ctx)
	cancel()
	s.each(ctx, s.prefix+"old", context.Canceled)
	_, err := Keys(ctx, s.store, s.prefix)
	s.wantError("List", err, context.Canceled)
	_, err = s.store.AbortUploads(ctx, s.prefix, time.Now())
	s.wantError("AbortUploads", err, context.Canceled)
	s.wantRange("old", 0, -1, []byte("old"))
}
