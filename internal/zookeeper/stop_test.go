package zookeeper

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/zookeeper/proto"
)

// A stop does not save the tree, which takes seconds for a large one. The log has it.
func TestStopIsShort(t *testing.T) {
	ts := newServer(t)
	p := ts.session(60000)
	const nodes = 3000
	for from := 0; from < nodes; from += 100 {
		var b []byte
		for i := range 100 {
			b = p.encode(b, create(fmt.Sprintf("/n%d", from+i), "x"))
		}
		if _, err := p.Write(b); err != nil {
			t.Fatal(err)
		}
		for range 100 {
			if _, err := p.read(); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := ts.stop(); err != nil {
		t.Fatal(err)
	}
	files, err := ts.disk.ReadDir("/zk/version-2")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), "snapshot.") && f.Name() != "snapshot.0" {
			t.Errorf("the stop saved %s", f.Name())
		}
	}
	ts.start()
	ts.session(60000).must(&proto.ExistsRequest{Path: fmt.Sprintf("/n%d", nodes-1)})
}
