//go:build linux || darwin

package process

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/cli/tool"
)

func TestListDescribesThisProcess(t *testing.T) {
	all, err := List()
	i := slices.IndexFunc(all, func(p Running) bool { return p.Pid == os.Getpid() })
	if i < 0 {
		t.Fatalf("this process is not listed (%v)", err)
	}
	program, err := tool.ThisProgram()
	if p := all[i]; p.Program != program || !slices.Equal(p.Args, os.Args) || !tool.SameFile(p.Dir, ".") {
		t.Errorf("got %+v, want %s (%v) with %q in this directory", p, program, err, os.Args)
	}
}

// readProcArgs parses the process arguments that macOS reports. It must preserve spaces, resolve a
// relative symbolic link to the executable, and ignore truncated data.
func TestProcArgsKeepSpacesAndResolveLinks(t *testing.T) {
	dir := t.TempDir()
	program, err := tool.ThisProgram()
	if err == nil {
		err = os.Symlink(program, filepath.Join(dir, "my start.sh"))
	}
	if err != nil {
		t.Fatal(err)
	}
	data := []byte("\x03\x00\x00\x00./my start.sh\x00\x00\x00start\x00\x00my files/s.properties\x00")
	p := Running{Dir: dir}
	for size := range data {
		p.readProcArgs(data[:size])
	}
	if p.Args != nil {
		t.Errorf("incomplete data is read as %q", p.Args)
	}
	p.readProcArgs(append(data, "HOME=/\x00"...))
	if want := []string{"start", "", "my files/s.properties"}; !slices.Equal(p.Args, want) || p.Program != program {
		t.Errorf("got %+v, want %s with %q", p, program, want)
	}
}
