package install

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Only administrators may create symbolic links on Windows, so a link is a batch file that runs the
// program.

// linkName returns the file name of the link for a script.
func linkName(script string) string { return strings.TrimSuffix(script, ".sh") + ".bat" }

func createLink(program, link string) error {
	text, err := batchFile(program, link)
	if err != nil {
		return err
	}
	return os.WriteFile(link, text, 0o755)
}

func isLink(program, link string) bool {
	want, err := batchFile(program, link)
	if err != nil {
		return false
	}
	text, err := os.ReadFile(link)
	return err == nil && bytes.Equal(text, want)
}

func batchFile(program, link string) ([]byte, error) {
	target := strings.ReplaceAll(targetOf(program, link), "%", "%%")
	if !filepath.IsAbs(target) {
		target = "%~dp0" + target
	}
	text, ok := inOEMCodePage(fmt.Sprintf("@\"%s\" %s %%*\r\n", target, strings.TrimSuffix(filepath.Base(link), ".bat")))
	if !ok {
		return nil, fmt.Errorf("%s: %w; move the program, or create the links beside it", program, ErrCodePage)
	}
	return text, nil
}

// inOEMCodePage encodes text in the OEM code page, which cmd.exe uses for batch files. It reports
// whether all characters could be encoded.
func inOEMCodePage(text string) ([]byte, bool) {
	const oemCodePage = 1
	wide := utf16.Encode([]rune(text))
	encoded, decoded := make([]byte, 4*len(wide)), make([]uint16, len(wide))
	size, _, _ := windows.NewLazySystemDLL("kernel32.dll").NewProc("WideCharToMultiByte").Call(oemCodePage, 0,
		uintptr(unsafe.Pointer(&wide[0])), uintptr(len(wide)), uintptr(unsafe.Pointer(&encoded[0])), uintptr(len(encoded)), 0, 0)
	_, err := windows.MultiByteToWideChar(oemCodePage, 0, &encoded[0], int32(size), &decoded[0], int32(len(decoded)))
	return encoded[:int32(size)], err == nil && slices.Equal(decoded, wide)
}
