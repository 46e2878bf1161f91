package charset

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

var marked = map[string]string{
	"":                                       "",
	"é\n\ufffd":                              "é\n\ufffd",
	"\ufeffé\n":                              "é\n",
	"\xff\xfe":                               "",
	"\xff\xfe\xe9\x00\n\x00":                 "é\n",
	"\xfe\xff\x00\xe9\x00\n\xd8\x3d\xde\x80": "é\n🚀",
}

func TestAMarkGivesTheEncoding(t *testing.T) {
	for data, want := range marked {
		if got, err := Decode([]byte(data)); got != want || err != nil {
			t.Errorf("%q gives %q, %v; want %q", data, got, err, want)
		}
	}
}

func TestWhatIsNotTextIsRefusedWithItsLine(t *testing.T) {
	for data, want := range map[string]string{
		"a\r\nb\r\ufffd\nK\xf6ln":       "line 4: byte 0xF6 is not valid UTF-8",
		"\ufeffa\n\xe9":                 "line 2: byte 0xE9",
		"a\x00\n\x00":                   "line 1: it has a zero byte",
		"\xe9\n\x00\x00":                "line 2: it has a zero byte",
		"\xff\xfe\x00\x00a\x00\x00\x00": "line 1: it has a zero byte",
		"\xff\xfea\x00\n\x00b":          "line 2: it has a zero byte or a damaged character",
	} {
		if got, err := Decode([]byte(data)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q gives %q, %v; want %q", data, got, err, want)
		}
	}
}

func TestADamagedCharacterOfUTF16InAStreamIsRefused(t *testing.T) {
	text, err := io.ReadAll(NewReader(strings.NewReader("\xff\xfea\x00\x00\xd8b\x00")))
	if err != nil || Check(text) == nil {
		t.Errorf("got %q and %v, want text that Check refuses", text, err)
	}
}

func TestAShortFirstLineIsNotHeldBack(t *testing.T) {
	in := io.MultiReader(strings.NewReader("a\n"), readerFunc(func([]byte) (int, error) {
		t.Error("the reader waits for more than the first line")
		return 0, io.EOF
	}))
	if n, err := NewReader(in).Read(make([]byte, 10)); n != 2 || err != nil {
		t.Errorf("got %d bytes and %v, want the line", n, err)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// FuzzDecode checks that a stream gives the same text as a file.
func FuzzDecode(f *testing.F) {
	for data := range marked {
		f.Add([]byte(data))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		text, err := Decode(data)
		if err != nil {
			return
		}
		streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(data))))
		if err != nil || string(streamed) != text || Check(streamed) != nil {
			t.Errorf("%q gives %q as a file, and %q, %v as a stream", data, text, streamed, err)
		}
	})
}
