package zkshell

import (
	"bytes"
	"io"
)

const (
	ctrlC = 0x03
	// maxTypedAhead is how many reads of the terminal are kept while a command runs.
	maxTypedAhead = 1024
)

// keyboard reads a terminal in raw mode, where Ctrl-C arrives as a character rather than a signal.
// It reads ahead, so it notices Ctrl-C even while a command waits for the server.
type keyboard struct {
	typed  chan []byte
	unread []byte
}

// newKeyboard starts a goroutine that reads the terminal until its input ends. On Ctrl-C, the
// goroutine calls interrupt and exits.
func newKeyboard(terminal io.Reader, interrupt func()) *keyboard {
	k := &keyboard{typed: make(chan []byte, maxTypedAhead)}
	go func() {
		defer close(k.typed)
		for {
			keys := make([]byte, 256)
			n, err := terminal.Read(keys)
			if bytes.IndexByte(keys[:n], ctrlC) >= 0 {
				interrupt()
				return
			}
			k.typed <- keys[:n]
			if err != nil {
				return
			}
		}
	}()
	return k
}

func (k *keyboard) Read(p []byte) (int, error) {
	for len(k.unread) == 0 {
		keys, more := <-k.typed
		if !more {
			return 0, io.EOF
		}
		k.unread = keys
	}
	n := copy(p, k.unread)
	k.unread = k.unread[n:]
	return n, nil
}
