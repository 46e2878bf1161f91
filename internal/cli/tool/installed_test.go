package tool_test

import (
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

// Commands that gregor suggests to the user must exist. The test binary acts as a gregor binary
// that was installed without the shell scripts, so suggestions must use its subcommands.
func TestAdviceNamesOnlyExistingCommands(t *testing.T) {
	t.Setenv("PATH", "")
	program, err := tool.ThisProgram()
	if err != nil {
		t.Fatal(err)
	}
	if got, want := tool.ScriptPath("kafka-topics.sh"), program+" kafka-topics"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := tool.NoSuchFile("x.properties", "server.properties"); got != "x.properties: no such file" {
		t.Error(got)
	}
	t.Chdir(filepath.Dir(program))
	if got, want := tool.ScriptPath("kafka-topics.sh"), "."+string(filepath.Separator)+filepath.Base(program)+" kafka-topics"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	dir := tooltest.WriteFiles(t, map[string]string{"bin/x.sh": ""})
	t.Chdir(dir)
	if got := filepath.ToSlash(tool.FromHere(filepath.Join(dir, "bin", "x.sh"))); got != "bin/x.sh" {
		t.Error(got)
	}
	if got := tool.FromHere(program); got != program || !strings.Contains(got, "test") {
		t.Error(got)
	}
}
