package metalog

import (
	"math"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
)

func TestQuorumStateWithoutVotersHasAnEmptyListForApacheKafka(t *testing.T) {
	disk := vfstest.NewMem(nil)
	if err := (QuorumState{}).Write(disk, "/"); err != nil {
		t.Fatal(err)
	}
	text, err := vfs.ReadFile(disk, "/"+QuorumStateFile, math.MaxInt64)
	if !strings.Contains(string(text), `"currentVoters":[]`) {
		t.Fatalf("the file is %s, %v", text, err)
	}
}
