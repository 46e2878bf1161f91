package cli

import (
	"strings"
	"testing"

	"gregor/internal/cli/runclass"
)

// Each Kafka script must have a Java class name that gregor run-class accepts, and each such name
// must map to a command. The stop scripts are exempt, because they run no class. So are Confluent's
// scripts, which have no .sh suffix.
func TestEachScriptHasAClassAndEachClassACommand(t *testing.T) {
	hasClass := map[string]bool{}
	for _, word := range runclass.Command().Words() {
		hasClass[runclass.Rewrite([]string{"gregor", "run-class", word})[1]] = true
	}
	for _, c := range append(ServerCommands(nil), Commands()...) {
		if c.Script != "" && !c.NoSuffix && !strings.HasSuffix(c.Name, "-stop") && !hasClass[c.Name] {
			t.Errorf("%s has no class", c.Script)
		}
		delete(hasClass, c.Name)
	}
	if len(hasClass) > 0 {
		t.Errorf("classes name commands that do not exist: %v", hasClass)
	}
}
