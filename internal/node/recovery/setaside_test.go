package recovery

import (
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/base/vfs/vfstest"
	"gregor/internal/storage/log/logfile"
)

func TestARemovalDoesNotCallADamagedLogEmpty(t *testing.T) {
	for want, segment := range map[string]string{"t-0, no records": "", "t-0, damaged records": strings.Repeat("x", 100)} {
		disk := vfstest.NewMem(time.Now)
		dir := "/data/t-0." + strings.Repeat("0", 32) + "-stray"
		if err := disk.MkdirAll(dir); err != nil {
			t.Fatal(err)
		}
		if err := vfs.WriteFile(disk, dir+"/00000000000000000000.log", []byte(segment), vfs.Unsynced); err != nil {
			t.Fatal(err)
		}
		list, err := logfile.ListSetAside(disk, "/data")
		if err != nil || len(list) != 1 {
			t.Fatalf("set aside are %+v, with the error %v; want one log", list, err)
		}
		if got := contentOf(aside{SetAside: list[0]}); got != want {
			t.Errorf("the plan says %q, want %q", got, want)
		}
	}
}
