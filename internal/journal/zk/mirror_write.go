package zk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"

	gozk "github.com/go-zookeeper/zk"
)

const (
	mirrorOps     = 500       // operations in a multi, approximately
	mirrorBytes   = 256 << 10 // maximum size of a multi
	mirrorReaders = 4         // requests in flight; requests of the journal are sent in between
)

// mirrorWrite writes the topics or the settings once. It groups operations into multis.
type mirrorWrite struct {
	m     *Mirror
	f     *fence
	s     *session
	ctx   context.Context
	ops   ops
	bytes int
	root  ownedRoot // above the znodes
	wrote bool      // a multi may have had an effect

	versions map[string]int32 // of the znodes below configsPath that were read
}

func (m *Mirror) newWrite(f *fence, root ownedRoot) *mirrorWrite {
	return &mirrorWrite{m: m, f: f, s: f.s, ctx: m.ctx, root: root, versions: map[string]int32{}}
}

// version keeps a correction from erasing what a tool has written since the znode was read.
func (w *mirrorWrite) version(p string) int32 {
	if version, read := w.versions[p]; read {
		return version
	}
	return anyVersion
}

func (w *mirrorWrite) add(op any, size int) error {
	w.ops = append(w.ops, op)
	w.bytes += size + 100
	if len(w.ops) < mirrorOps && w.bytes < mirrorBytes {
		return nil
	}
	return w.flush()
}

// flush writes the collected operations. If the result is unknown it does not retry: the next step reads the existing
// znodes.
func (w *mirrorWrite) flush() error {
	if len(w.ops) == 0 {
		return nil
	}
	if err := w.root.verify(w.ctx, w.s); err != nil { // the users' keys must not go into a stranger's znodes
		return err
	}
	_, err := w.s.try(w.ctx, append(ops{w.f.check()}, w.ops...))
	w.ops, w.bytes = nil, 0
	if err == nil || !answered(err) {
		w.wrote = true
	}
	if errors.Is(err, gozk.ErrBadVersion) {
		if err := w.f.verify(w.ctx); err != nil {
			return err
		}
		w.m.signal()
		return errChangesWaiting
	}
	return err
}

func (w *mirrorWrite) create(p string, data []byte) error {
	return w.add(w.s.create(p, data, 0), len(p)+len(data))
}

func (w *mirrorWrite) set(p string, data []byte) error {
	return w.add(w.s.set(p, data, w.version(p)), len(p)+len(data))
}

func (w *mirrorWrite) delete(p string) error { return w.add(w.s.delete(p, w.version(p)), len(p)) }

// sameJSON reports whether two JSON texts have the same value.
func sameJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y any
	if json.Unmarshal(a, &x) != nil || json.Unmarshal(b, &y) != nil {
		return false
	}
	p, _ := json.Marshal(x)
	q, _ := json.Marshal(y)
	return bytes.Equal(p, q)
}

// deleteTree deletes a znode and everything below it.
func (w *mirrorWrite) deleteTree(p string) error {
	names, err := w.s.children(w.ctx, p)
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := w.deleteTree(path.Join(p, name)); err != nil {
			return fmt.Errorf("znode %s: %w", p, err)
		}
	}
	return w.delete(p)
}
