package properties

import (
	"encoding/binary"
	"errors"
	"maps"
	"strings"
	"testing"
	"unicode/utf16"

	"gregor/internal/base/charset"
)

const sample = "# Größe\nlog.dirs=/data/Übung,\\\r\n  /data/b\nnode.id=7"

func utf16Of(text string, order binary.AppendByteOrder, mark bool) []byte {
	var b []byte
	if mark {
		b = order.AppendUint16(b, 0xfeff)
	}
	for _, u := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, u)
	}
	return b
}

func latin1Of(text string) []byte {
	var b []byte
	for _, r := range text {
		b = append(b, byte(r))
	}
	return b
}

// The same text has the same properties in all supported encodings.
func TestAllEncodingsYieldTheSameProperties(t *testing.T) {
	want := map[string]string{"log.dirs": "/data/Übung,/data/b", "node.id": "7"}
	for name, data := range map[string][]byte{
		"UTF-8":                    []byte(sample),
		"UTF-8 with a mark":        []byte("\ufeff" + sample),
		"ISO 8859-1":               latin1Of(sample),
		"UTF-16LE with a mark":     utf16Of(sample, binary.LittleEndian, true),
		"UTF-16BE with a mark":     utf16Of(sample, binary.BigEndian, true),
		"ISO 8859-1 and only CRs":  latin1Of(strings.ReplaceAll(strings.ReplaceAll(sample, "\r\n", "\n"), "\n", "\r")),
		"an escape of the old way": []byte(strings.ReplaceAll(sample, "Ü", `\u00dc`)),
	} {
		got, err := Parse(data)
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestMalformedFilesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		data []byte
		err  error
		want string
	}{
		"a backslash before u":  {[]byte("a=1\n\n# x\nlog.dirs=C:\\\n  \\users"), ErrSyntax, "line 4: "},
		"zeros at the end":      {[]byte("a=1\nb=2\n\x00\x00\x00\x00"), charset.ErrZeroByte, "line 3: "},
		"UTF-16 without a mark": {utf16Of(sample, binary.LittleEndian, false), charset.ErrZeroByte, "line 1: "},
		"UTF-32":                {[]byte("\xff\xfe\x00\x00a\x00\x00\x00"), charset.ErrZeroByte, "line 1: "},
		"zeros only":            {make([]byte, 40), charset.ErrZeroByte, "line 1: "},
	} {
		props, err := Parse(c.data)
		if !errors.Is(err, c.err) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %q, %v", name, props, err)
		}
	}
}

// FuzzParse checks that Parse never panics, and that its result survives a round trip through \u
// escapes.
func FuzzParse(f *testing.F) {
	f.Add([]byte(sample))
	f.Add(utf16Of(sample, binary.BigEndian, false))
	f.Add([]byte("a=\\u00e4\\\n b\n=c\n\\"))
	f.Fuzz(func(t *testing.T, data []byte) {
		props, err := Parse(data)
		if err != nil {
			return
		}
		var text strings.Builder
		escape := func(s string) {
			for _, u := range utf16.Encode([]rune(s)) {
				text.WriteString(`\u` + string("0123456789abcdef"[u>>12]) + string("0123456789abcdef"[u>>8&15]) +
					string("0123456789abcdef"[u>>4&15]) + string("0123456789abcdef"[u&15]))
			}
		}
		for k, v := range props {
			escape(k)
			text.WriteByte('=')
			escape(v)
			text.WriteByte('\n')
		}
		again, err := Parse([]byte(text.String()))
		if err != nil || !maps.Equal(props, again) {
			t.Errorf("%q became %q, %v", props, again, err)
		}
	})
}
