package monitoring

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestSetAsideDataIsCounted(t *testing.T) {
	t.Parallel()
	n := []node{{kit.Start(t, kit.Options{Ours: true, Extra: []string{anyPort}}), t}}
	await("/metrics", n, `^gregor_set_aside_directories 0$`)
	dir := filepath.Join(n[0].Dir, "t-0."+strings.Repeat("0", 32)+"-stray")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "00000000000000000000.log"), make([]byte, 123), 0o644); err != nil {
		t.Fatal(err)
	}
	await("/metrics", n, `^gregor_set_aside_directories 1$`, `^gregor_set_aside_bytes 123$`)
}
