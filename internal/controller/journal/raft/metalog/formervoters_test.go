package metalog

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/test/kit"
)

func TestFormerVotersAreReadOnlyFromAKnownVersion(t *testing.T) {
	// Releases up to 0.3.0 wrote this content, with version 1.
	const rest = `"voters":[{"id":2,"endpoints":[{"Name":"C","Host":"h","Port":9093}]}]}`
	for start, known := range map[string]bool{`{"version":1,`: true, `{"version":2,`: false, `{`: false} {
		disk := vfstest.NewMem(nil)
		kit.Must(t, vfs.WriteFile(disk, "/"+FormerVotersFile, []byte(start+rest), vfs.Synced))
		voters, err := ReadFormerVoters(disk, "/")
		if known && (err != nil || len(voters) != 1 || voters[0].ID != 2 || voters[0].Addr("C") != "h:9093") {
			t.Errorf("%s: got %v and %v, want voter 2 at h:9093", start, voters, err)
		}
		if !known && (err == nil || voters != nil) {
			t.Errorf("%s: got %v and %v, want an error", start, voters, err)
		}
	}
}
