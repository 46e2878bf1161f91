package objstore_test

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"testing"

	"gregor/internal/storage/objstore"
)

func TestALoanCannotBeReadAfterItsEnd(t *testing.T) {
	loan, ok := objstore.Lend(bytes.NewReader([]byte("body")), 4)
	if !ok {
		t.Fatal("a body in memory is not lent")
	}
	late := loan.Reader()
	if got, err := io.ReadAll(loan.Reader()); err != nil || string(got) != "body" {
		t.Errorf("got %q and the error %v", got, err)
	}
	loan.End()
	if got, err := io.ReadAll(late); len(got) > 0 || !errors.Is(err, fs.ErrClosed) {
		t.Errorf("after the end, got %q and the error %v", got, err)
	}
}

func TestABodyOfAnotherSizeIsNotLent(t *testing.T) {
	body := bytes.NewReader([]byte("body"))
	_, _ = body.ReadByte()
	for _, size := range []int64{-1, 3, 4, 5} {
		if _, ok := objstore.Lend(body, size); ok {
			t.Errorf("the last 3 of 4 bytes are lent as %d bytes", size)
		}
	}
}
