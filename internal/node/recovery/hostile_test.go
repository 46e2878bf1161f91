package recovery

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/controller/journal/raft/metalog"
	"gregor/internal/metadata"
	"gregor/internal/node/recovery/rebuild"
	"gregor/test/kit"
)

func TestAnExportWithAChangedByteIsRefused(t *testing.T) {
	source := newDisk(t)
	source.node("/1", ownCluster, 1)
	data, err := Export(source.options())
	kit.Must(t, err)
	for i := range data {
		changed := bytes.Clone(data)
		changed[i] ^= 1
		if err := new(sources).readExport("/file", changed); err == nil {
			t.Fatalf("the export was read although byte %d has changed: %s", i, changed[max(0, i-30):i+1])
		}
	}
}

func TestAFewDirectoriesDoNotMakeMillionsOfPartitions(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.partition("/1/orders-202612")
	_, err := Prepare(t.Context(), d.options())
	expectText(t, fmt.Sprint(err), "orders-202612 in /1", "move it out")
}

func TestNamesCannotForgeLinesOfThePlan(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.node("/2", ownCluster, 2)
	user := &metadata.UserScramCredentialRecord{Name: "x\x1b[2J\nDone.", Mechanism: 1}
	d.metadataLog("/2/"+metalog.TopicDir, append(orders(1, 1, 2), user)...)
	o := d.options("/2")
	o.Prefer = filepath.Join("/1", metalog.TopicDir)
	p, err := Prepare(t.Context(), o)
	kit.Must(t, err)
	expectText(t, textOf(p), `user x\x1b[2J\nDone.`)
}

func TestDamagedFilesOfASourceCauseNoPanic(t *testing.T) {
	d := newDisk(t)
	d.node("/1", ownCluster, 1)
	d.node("/2", ownCluster, 2)
	own := d.ownLog()
	kit.Must(t, metalog.WriteSnapshotFile(d, "/2/gregor-metadata.checkpoint",
		rebuild.SnapshotOf(own.LastData(), rebuild.Records(own.Image))))
	refused := 0
	for name, content := range d.files("/2") {
		if content == "directory" {
			continue
		}
		for i := 0; i < len(content); i += 3 {
			for _, damaged := range []string{content[:i], content[:i] + "\x7f\xff" + content[min(i+2, len(content)):]} {
				d.write(name, []byte(damaged))
				p, err := Prepare(t.Context(), d.options("/2"))
				p.Print(io.Discard)
				if err != nil {
					refused++
				} else if text := textOf(p); !strings.Contains(text, "1 topic, 1 partition") &&
					!strings.Contains(text, "Add topic orders") {
					t.Fatalf("damage at byte %d of %s has hidden the topic:\n%s", i, name, text)
				}
			}
		}
		d.write(name, []byte(content))
	}
	if refused == 0 {
		t.Errorf("no damage was refused")
	}
}
