package docs

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"gregor/test/docs/page"
)

// isForUsers reports whether a page is for people who use gregor, and may not have its source.
func isForUsers(name string) bool {
	return !strings.HasPrefix(name, "docs/decisions/") && name != "docs/architecture.md" && name != "docs/testing.md"
}

func TestIndexListsEveryPage(t *testing.T) {
	const index = "docs/README.md"
	listed := map[string]bool{index: true, "README.md": true}
	for _, m := range link.FindAllStringSubmatch(page.Read(t, index), -1) {
		listed[path.Join("docs", m[1])] = true
	}
	for name := range manual(t) {
		if !listed[name] && !strings.HasPrefix(name, "docs/decisions/") {
			t.Errorf("%s does not list %s", index, name)
		}
	}
}

func TestUsersPagesDoNotSendReadersToTheSource(t *testing.T) {
	forbid(t, regexp.MustCompile("(?:^|[\\s`(]|\\.\\./)(?:internal|test|bench)/\\w+|\\bTest[A-Z]\\w+ *`"), isForUsers)
}

// The pages describe the present version. What differs in earlier ones is in one place.
func TestOnlyTheUpgradePageNamesVersions(t *testing.T) {
	const upgradePage = "docs/operate/upgrade.md"
	var versions []string
	row := regexp.MustCompile("(?m)^\\| (\\d+\\.\\d+\\.\\d+) \\|(?: `([0-9a-f]{7}))?")
	for _, m := range row.FindAllStringSubmatch(page.Read(t, upgradePage), -1) {
		versions = append(versions, `(?:^|[^\d.])`+regexp.QuoteMeta(m[1])+`\b`)
		if commit := m[2]; commit != "" {
			versions = append(versions, commit)
		}
	}
	if len(versions) < 4 {
		t.Fatalf("only %q found: the test does not read the table of releases", versions)
	}
	forbid(t, regexp.MustCompile(strings.Join(versions, "|")), func(name string) bool { return isForUsers(name) && name != upgradePage })
}

// forbid fails for each line of the chosen pages that matches an expression.
func forbid(t *testing.T, forbidden *regexp.Regexp, applies func(name string) bool) {
	t.Helper()
	for name := range manual(t) {
		for i, line := range strings.Split(page.Read(t, name), "\n") {
			if found := forbidden.FindString(line); found != "" && applies(name) {
				t.Errorf("%s:%d has %q", name, i+1, found)
			}
		}
	}
}
