package raft

import (
	"strings"
	"testing"

	"gregor/internal/base/vfs/vfstest"
)

func TestQuorumStateWithoutVotersHasAnEmptyListForApacheKafka(t *testing.T) {
	disk := vfstest.NewMem(nil)
	if err := (quorumState{}).write(disk, "/"); err != nil {
		t.Fatal(err)
	}
	text, err := readFile(disk, "/"+quorumStateFile)
	if !strings.Contains(string(text), `"currentVoters":[]`) {
		t.Fatalf("the file is %s, %v", text, err)
	}
}
