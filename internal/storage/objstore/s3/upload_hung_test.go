package s3

import (
	"bufio"
	"context"
	"io"
	"testing"
	"testing/synctest"
)

func TestBodyThatHangsGivesItsPlaceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &store{parts: make(chan struct{}, 1)}
		body, disk := io.Pipe()
		ctx, cancel := context.WithCancel(t.Context())
		failed := make(chan error)
		go func() {
			_, _, err := s.readPart(ctx, &partReader{body: bufio.NewReader(body), left: 10, partBytes: 10})
			failed <- err
		}()
		synctest.Wait()
		cancel()
		synctest.Wait()
		if len(s.parts) > 0 {
			t.Error("the cancelled upload still has its place")
		}
		disk.Close()
		if err := <-failed; err == nil {
			t.Error("the upload goes on without a place")
		}
	})
}
