package cli

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

var updateScripts = flag.Bool("update-scripts", false, "write the scripts of bin/ and bin/windows/ from the command table")

// shellScript is the template of a tool's wrapper script. To find its real directory, the script
// resolves symlinks in a loop, because older versions of macOS lack `readlink -f`.
const shellScript = `#!/bin/sh
self=$0
while target=$(readlink -- "$self"); do
	case $target in /*) self=$target ;; *) self=$(dirname -- "$self")/$target ;; esac
done
exec "$(dirname -- "$self")/gregor" %s "$@"
`

// batchScript is the template of a tool's Windows batch file. It avoids the "call" command, which
// would expand % and ^ in the arguments a second time.
const batchScript = "@\"%%~dp0gregor.bat\" %s %%*\r\n"

// Each of Kafka's tools needs two scripts in bin/, with and without .sh, and a batch file in
// bin/windows/. There must be no leftover batch files.
func TestScriptsAreCurrent(t *testing.T) {
	tools := 0
	for _, c := range append(ServerCommands(nil), Commands()...) {
		if c.Script != "" {
			tools++
			expectScript(t, c.ScriptFile(), fmt.Sprintf(shellScript, c.Name), 0o755)
			expectScript(t, c.Script, fmt.Sprintf(shellScript, c.Name), 0o755)
			expectScript(t, "windows/"+c.Script+".bat", fmt.Sprintf(batchScript, c.Name), 0o644)
		}
	}
	if files, err := filepath.Glob("../../bin/windows/*-*"); len(files) != tools {
		t.Errorf("bin/windows has %d files for %d tools (%v)", len(files), tools, err)
	}
}

func expectScript(t *testing.T, name, want string, mode os.FileMode) {
	t.Helper()
	path := filepath.Join("..", "..", "bin", name)
	if *updateScripts {
		if err := os.WriteFile(path, []byte(want), mode); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("bin/%s is not current (%v); run go test ./internal/cli -run TestScriptsAreCurrent -update-scripts", name, err)
	}
}
