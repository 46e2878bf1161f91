package zk

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestAnswersWaitForTheWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		c := newRewatching(near, nil)
		defer c.Close()
		go io.Copy(io.Discard, far)
		go far.Write([]byte("\x00\x00\x00\x02hi" + "answer"))
		var read atomic.Int64
		go func() {
			for _, size := range []int{4, 2, 6} {
				n, _ := io.ReadFull(c, make([]byte, size))
				read.Add(int64(n))
			}
		}()
		for _, step := range []struct {
			op   byte
			want int64
		}{{4, 6}, {opSetWatches, 12}} {
			if _, err := c.Write([]byte{0, 0, 0, 8, 0, 0, 0, 1, 0, 0, 0, step.op}); err != nil {
				t.Fatal(err)
			}
			if synctest.Wait(); read.Load() != step.want {
				t.Errorf("after operation %d the library has read %d bytes, want %d", step.op, read.Load(), step.want)
			}
		}
	})
}
