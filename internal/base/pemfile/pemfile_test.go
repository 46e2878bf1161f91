package pemfile

import (
	"fmt"
	"strings"
	"testing"
)

const twoBlocks = "K\xf6ln\n-----BEGIN A KEY-----\nYWJj\n-----END A KEY-----\n-----BEGIN B-----\nZA==\n-----END B-----\n"

func inUTF16(ascii string) string { return strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }

func TestAFileIsReadAsPeopleSaveIt(t *testing.T) {
	for _, text := range []string{
		twoBlocks, twoBlocks + "\x00", "\ufeff" + strings.ReplaceAll(twoBlocks[5:], "\n", "\r\n"), "\xff\xfe" + inUTF16(twoBlocks),
		strings.ReplaceAll(twoBlocks, "\n", "\r"), "#-----BEGIN A KEY-----\n#ZA==\n#-----END A KEY-----\n" + twoBlocks,
	} {
		if got, err := Contents([]byte(text), "KEY"); err != nil || fmt.Sprintf("%s", got) != "[abc]" {
			t.Errorf("%q gives %q and %v, want abc", text, got, err)
		}
	}
}

func TestNoBlockIsSkippedInSilence(t *testing.T) {
	for text, want := range map[string]string{
		strings.Replace(twoBlocks, "YW", "Y?", 1): "the block A KEY in line 2 is damaged",
		twoBlocks + inUTF16(twoBlocks):            "line 8: it has a zero byte",
	} {
		if got, err := Contents([]byte(text), "KEY"); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q gives %q and %v, want %q", text, got, err, want)
		}
	}
	if _, err := Authorities([]byte(strings.ReplaceAll(twoBlocks, "A KEY", "CERTIFICATE"))); err == nil {
		t.Error("a file without a valid certificate is taken for authorities")
	}
}
