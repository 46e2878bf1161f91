package framing

import (
	"slices"
	"testing"
)

func TestIDsAndGUIDsRoundTripThroughBytesAndText(t *testing.T) {
	for text, bytes := range map[string]string{
		"258":                                  "\x00\x00\x00\x01\x02",
		"30313233-3435-3637-3839-616263646566": "\x010123456789abcdef",
	} {
		name, rest, ok := Cut([]byte(bytes + "data"))
		if !ok || name.String() != text || string(rest) != "data" {
			t.Errorf("%q gives %v, %q, %v; want %s", bytes, name, rest, ok, text)
		}
		parsed, err := ParseName(text)
		if got := Append(nil, parsed); err != nil || string(got) != bytes {
			t.Errorf("%s gives %q, %v; want %q", text, got, err, bytes)
		}
		if _, _, ok := Cut([]byte(bytes[:len(bytes)-1])); ok {
			t.Errorf("%s is accepted without its last byte", text)
		}
	}
}

func TestIndexesAreZigzagVarints(t *testing.T) {
	for bytes, want := range map[string][]int{"\x00": {0}, "\x02\x02": {1}, "\x04\x00\x00": {0, 0}, "\x04\x02\x80\x01": {1, 64}} {
		got, rest, err := CutIndexes([]byte(bytes + "data"))
		if err != nil || !slices.Equal(got, want) || string(rest) != "data" {
			t.Errorf("%q gives %v, %q, %v; want %v", bytes, got, rest, err, want)
		}
		if got := AppendIndexes(nil, want); string(got) != bytes {
			t.Errorf("%v gives %q, want %q", want, got, bytes)
		}
	}
	for _, bad := range []string{"", "\x01", "\x02", "\x02\x01", "\x80", "\xfe\xff\xff\xff\x0f"} {
		if got, _, err := CutIndexes([]byte(bad)); err != ErrIndexes {
			t.Errorf("%q gives %v, %v; want ErrIndexes", bad, got, err)
		}
	}
}

func FuzzIndexes(f *testing.F) {
	f.Add([]byte("\x04\x02\x80\x01data"))
	f.Fuzz(func(t *testing.T, b []byte) {
		indexes, _, err := CutIndexes(b)
		if err != nil {
			return
		}
		again, rest, err := CutIndexes(AppendIndexes(nil, indexes))
		if err != nil || len(rest) > 0 || !slices.Equal(again, indexes) {
			t.Errorf("%v comes back as %v, %q, %v", indexes, again, rest, err)
		}
	})
}
